package client_test

import (
	"context"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

func TestOnlyALateOpenIsATimeout(t *testing.T) {
	hangs := client.WithDialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	_, err := client.Open(ctx, []string{"meta:1"}, hangs)
	require.ErrorIs(t, err, client.ErrUnavailable)
	require.True(t, os.IsTimeout(err), err)

	refuses := client.WithDialer(func(context.Context, string, string) (net.Conn, error) {
		return nil, syscall.ECONNREFUSED
	})
	_, err = client.Open(t.Context(), []string{"meta:1"}, refuses)
	require.ErrorIs(t, err, syscall.ECONNREFUSED)
	require.False(t, os.IsTimeout(err), err)
}
