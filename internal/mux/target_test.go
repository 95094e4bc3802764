package mux

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVerifyDialsTheSameAddressWithTheSameTLSName(t *testing.T) {
	var lookups atomic.Int32
	dialled, names := make(chan string, 8), make(chan string, 8)
	listener := &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		names <- hello.ServerName
		return nil, io.EOF
	}}
	p := testPool(t, admitFirstCluster)
	p.dialer.names.DNS = func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 1, byte(lookups.Add(1))})}, nil // a new one each time
	}
	p.dialer.names.Connect = func(_ context.Context, _, addr string) (net.Conn, error) {
		if addr == "10.0.0.1:1" {
			return nil, syscall.ECONNREFUSED
		}
		dialled <- addr
		near, far := net.Pipe()
		go func() { _ = tls.Server(far, listener).Handshake() }()
		return near, nil
	}
	p.SetName("10.0.0.1:1", "db1:1")
	nc, target, err := p.Dial(t.Context(), "10.0.0.1:1")
	require.NoError(t, err)
	defer nc.Close()
	require.True(t, target.IsFallback())

	p.opts.TLS = new(tls.Config) // only now, so that the test needs no certificate
	err = p.Verify(t.Context(), target)
	require.Error(t, err)
	require.NotErrorIs(t, err, ErrNoAnswer, "the check has not connected")
	require.Equal(t, []string{"10.0.1.1:1", "10.0.1.1:1"}, []string{<-dialled, <-dialled})
	require.Equal(t, "db1", <-names)
}

func TestVerifyReusesAConnectionOnlyIfItHasTheSameEndpoint(t *testing.T) {
	for name, c := range map[string]struct {
		addr          string
		pinned, wants int64
	}{
		"an IP address":                  {addr: "10.0.0.1:1", wants: 1},
		"a name and a custom dialer":     {addr: "db1:1", wants: 3},
		"an IP address of a pinned pool": {addr: "10.0.0.1:1", pinned: 1, wants: 3},
	} {
		m := new(member)
		m.cluster.Store(1)
		tunnel := server(t, m.serve)
		p := testPool(t, func(o *Options) {
			admitFirstCluster(o)
			o.VerifyAnew = c.pinned != 0
			o.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
				return DefaultDial(ctx, network, tunnel)
			}
		})
		for range 3 {
			nc, target, err := p.Dial(t.Context(), c.addr)
			require.NoError(t, err)
			require.NoError(t, p.Verify(t.Context(), target))
			nc.Close()
		}
		require.Equal(t, c.wants, m.questions.Load(), name)
	}
}
