package socket

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestUserTimeoutAndAcknowledgedBytes(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = l.Close() }()
	nc, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer nc.Close()
	peer, err := l.Accept()
	require.NoError(t, err)
	defer peer.Close()

	SetUserTimeout(nc, time.Minute)
	var milliseconds int
	control(nc, func(fd int) { milliseconds, err = unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT) })
	require.NoError(t, err)
	require.Equal(t, 60_000, milliseconds)

	before := Acknowledged(nc)
	if before == 0 { // Linux counts the SYN
		t.Skip("this kernel does not count acknowledged bytes")
	}
	_, err = nc.Write(make([]byte, 1000))
	require.NoError(t, err)
	_, err = io.CopyN(io.Discard, peer, 1000)
	require.NoError(t, err)
	require.Eventually(t, func() bool { return Acknowledged(nc) == before+1000 }, time.Minute, time.Millisecond)
}
