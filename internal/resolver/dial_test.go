package resolver

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

// listen returns the address "db1:PORT" of a listener on 127.0.0.1.
func listen(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return strings.Replace(l.Addr().String(), "127.0.0.1", "db1", 1)
}

func TestDialUsesTheLastAddressUntilTheNameMoves(t *testing.T) {
	skip.IfShort(t)
	address := listen(t)
	c, server := newCache(behaviour{ip: "127.0.0.1"})
	confirmed, err := c.Dial(t.Context(), "tcp", address, 0)
	require.NoError(t, err)
	defer func() { require.NoError(t, confirmed.Close()) }()

	server.set(faults["denying"])
	unconfirmed, err := c.Dial(t.Context(), "tcp", address, 0)
	require.NoError(t, err)

	server.set(behaviour{ip: "127.0.0.2"})
	_, err = unconfirmed.Read(make([]byte, 1))
	require.ErrorIs(t, err, net.ErrClosed)
}

func TestVerifyKeepsAConnectionToTheRightAddress(t *testing.T) {
	c, _ := newCache(behaviour{ip: "127.0.0.1"})
	conn, err := c.Dial(t.Context(), "tcp", listen(t), 0)
	require.NoError(t, err)
	c.verify(conn.(*net.TCPConn), "db1", ips("127.0.0.1")[0])
	require.NoError(t, conn.Close(), "it was still open")

	c, server := newCache(faults["denying"])
	c.verify(conn.(*net.TCPConn), "db1", ips("127.0.0.1")[0])
	require.Zero(t, server.set(behaviour{}), "a closed connection causes no lookups")
}

func TestDialOfAnUnknownNameFailsWithADNSError(t *testing.T) {
	forEachFault(t, func(t *testing.T, fault behaviour) {
		c, _ := newCache(fault)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := c.Dial(ctx, "tcp", "db1:1", 0)
		var dnsErr *net.DNSError
		require.ErrorAs(t, err, &dnsErr)
		require.Equal(t, fault.delay > time.Second, dnsErr.Timeout())
	})
}

func TestRaceTriesEveryAddress(t *testing.T) {
	connect := func(ctx context.Context, addr string) (net.Conn, error) {
		switch addr {
		case "refuses":
			return nil, syscall.ECONNREFUSED
		case "silent":
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return new(net.TCPConn), nil
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		for first, want := range []string{"a", "a", "a", "b", "a"} {
			_, addr, err := Race(ctx, []string{"silent", "refuses", "a", "b"}, uint(first), connect)
			require.NoError(t, err)
			require.Equal(t, want, addr)
		}
		_, _, err := Race(ctx, []string{"silent", "refuses", "silent"}, 0, connect)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
	})
}
