package metatest

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
)

// Listen serves the RPCs of l on loopback.
func (l *Fake) Listen() string {
	mux := rpc.NewMux()
	l.Text.Register(mux)
	if l.Register != nil {
		l.Register(mux)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(l.T, err)
	port := rpc.NewPort(rpc.Options{Mux: mux, Log: l.Log, Guard: l.Guard})
	var served sync.WaitGroup
	served.Go(func() { _ = port.Serve(listener) })
	l.T.Cleanup(func() {
		require.NoError(l.T, port.Close(context.Background()))
		served.Wait()
	})
	return listener.Addr().String()
}

// Client returns a function that calls l over loopback. The frame of each reply must be without error.
func (l *Fake) Client() func(name string, arg, result frame.Message) {
	call := l.Dial()
	return func(name string, arg, result frame.Message) { require.NoError(l.T, call(name, arg, result), name) }
}

// Nothing stands for any request with no field set, and for a reply that is not looked at.
type Nothing = admin.ConfigurationClusterInfoRequest

// Dial is client for calls whose frame may carry an error.
func (l *Fake) Dial() func(name string, arg, result frame.Message) error {
	addr, pool := l.Listen(), rpc.NewPool(rpc.PoolOptions{})
	l.T.Cleanup(pool.Close)
	return func(name string, arg, result frame.Message) error {
		ctx, cancel := context.WithTimeout(l.T.Context(), time.Minute)
		defer cancel()
		return pool.Call(ctx, addr, name, arg, result)
	}
}
