package dispatch_test

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/test/metatest"
)

type leader struct{ *metatest.Fake }

func newLeader(t *testing.T, nodes int64) *leader { return &leader{metatest.New(t, nodes)} }

// After Close nothing begins, and no more than so many run at a time.
func TestPlaces(t *testing.T) {
	l := newLeader(t, 0)
	release := l.Overload()
	require.Equal(t, dispatch.MaxRunning, l.Running())
	release()
	require.True(t, l.Go(func(context.Context) {}))
	l.Close()
	require.False(t, l.Go(func(context.Context) {}))
}

func TestEveryCodeHasAStatus(t *testing.T) {
	for c := fault.Timeout; c <= fault.Unavailable; c++ {
		require.NotEqual(t, code.OK, dispatch.WireError(&fault.Error{Code: c}).Code, c)
	}
	require.Nil(t, dispatch.WireError(io.EOF))
}

// The port of a client says nothing about who it is, and a Unix socket has no host.
func TestActorIsUserAndHost(t *testing.T) {
	require.Equal(t, "ann@10.0.0.1", dispatch.Actor("ann", "10.0.0.1:50123"))
	require.Equal(t, "ann@::1", dispatch.Actor("ann", "[::1]:50123"))
	require.Equal(t, "root", dispatch.Actor("root", "@"))
}
