package admission

import (
	"fmt"
	"net"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

// visit is a connection from an address.
type visit struct {
	net.Conn
	from string
}

func (v visit) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(v.from), 1234))
}

// fill enters until the gate says why not.
func fill(g *ConnLimit, from string) (n int, err error) {
	for ; ; n++ {
		if err = g.Enter(visit{from: from}); err != nil {
			return n, err
		}
	}
}

func TestSharesOfAddresses(t *testing.T) {
	nodes := new(Nodes)
	nodes.Add(netip.MustParseAddr("10.0.0.9"))
	g := NewConnLimit(1600, nodes)
	for _, tc := range []struct {
		from string
		want int
	}{{"10.0.0.1", 750}, {"10.0.0.2", 375}, {"::ffff:10.0.0.2", 0}, {"10.0.0.3", 188}} {
		n, err := fill(g, tc.from)
		require.Equal(t, tc.want, n, tc.from)
		require.ErrorIs(t, err, ErrAddress)
	}
	for last := 1; last > 0; {
		last = 0
		for i := range 250 {
			n, _ := fill(g, netip.AddrFrom4([4]byte{10, 1, 0, byte(i)}).String())
			last += n
		}
	}
	n, err := fill(g, "10.0.0.4")
	require.Zero(t, n)
	require.ErrorIs(t, err, ErrFull)
	for _, trusted := range []string{"10.0.0.9", "127.0.0.1", "::1"} {
		n, _ := fill(g, trusted)
		require.Greater(t, n, 10, trusted)
	}
	before := g.Open()
	for range 750 {
		g.Leave(visit{from: "10.0.0.1"})
	}
	require.Equal(t, before-750, g.Open())
	require.Zero(t, g.From(netip.MustParseAddr("10.0.0.1")))
	require.NoError(t, g.Enter(visit{from: "10.0.0.4"}))
}

// The descriptors with the highest numbers are not for connections.
func TestDescriptorsAreKept(t *testing.T) {
	client, server := net.Pipe()
	defer client.Close()
	defer server.Close()
	require.True(t, spareFile(server, false), "no descriptor")

	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	nc, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer nc.Close()
	files := Files
	defer func() { Files = files }()
	for limit, want := range map[int]bool{4: false, 1 << 20: true} {
		Files = func() int { return limit }
		require.Equal(t, want, spareFile(nc, true))
		require.Equal(t, want, spareFile(nc, false))
	}

	raw, err := nc.(*net.TCPConn).SyscallConn()
	require.NoError(t, err)
	number := 0
	require.NoError(t, raw.Control(func(fd uintptr) { number = int(fd) }))
	for limit := number; limit < 4*number; limit++ {
		Files = func() int { return limit }
		if spareFile(nc, true) {
			require.Greater(t, limit-number, limit/filesFraction, "nobody takes what is for files")
		} else {
			require.False(t, spareFile(nc, false), "strangers get no more than nodes")
		}
	}
}

type unixVisit struct{ net.Conn }

func (unixVisit) RemoteAddr() net.Addr { return &net.UnixAddr{Name: "@", Net: "unix"} }

func TestLocalSocketMayUseTheReserve(t *testing.T) {
	g := NewConnLimit(16, nil)
	for i := range 15 {
		require.NoError(t, g.Enter(visit{from: fmt.Sprint("10.0.0.", i)}))
	}
	require.ErrorIs(t, g.Enter(visit{from: "10.0.1.1"}), ErrFull)
	require.NoError(t, g.Enter(unixVisit{}))
	require.ErrorIs(t, g.Enter(unixVisit{}), ErrFull)
}
