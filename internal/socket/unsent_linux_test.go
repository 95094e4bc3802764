package socket

import (
	"crypto/tls"
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestUnsentBytesAreLimitedWithAndWithoutTLS(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	nc, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer nc.Close()
	raw, err := nc.(*net.TCPConn).SyscallConn()
	require.NoError(t, err)
	for want, outer := range map[int]net.Conn{1000: nc, 2000: tls.Server(nc, nil)} {
		LimitUnsent(outer, want)
		got := 0
		require.NoError(t, raw.Control(func(fd uintptr) {
			got, err = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
		}))
		if errors.Is(err, syscall.ENOPROTOOPT) {
			t.Skip("this kernel has no TCP_NOTSENT_LOWAT")
		}
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}
