package mux

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

type connTo struct {
	net.Conn
	ip string
}

func connectByName(ctx context.Context, ip string) (net.Conn, error) {
	switch ip {
	case "refuses":
		return nil, syscall.ECONNREFUSED
	case "silent":
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return connTo{ip: ip}, nil
}

func TestEveryAddressOfANameIsTried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		var r rotation
		for _, want := range []string{"a", "a", "a", "b", "a"} {
			conn, err := r.race(ctx, []string{"silent", "refuses", "a", "b"}, connectByName)
			require.NoError(t, err)
			require.Equal(t, connTo{ip: want}, conn)
		}
		_, err := r.race(ctx, []string{"silent", "refuses", "silent"}, connectByName)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
	})
}
