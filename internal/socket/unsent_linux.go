package socket

import (
	"net"
	"syscall"
	"time"
)

// TCP_USER_TIMEOUT and TCP_NOTSENT_LOWAT of linux/tcp.h, which package syscall lacks.
const (
	tcpUserTimeout  = 18
	tcpNotsentLowat = 25
)

// LimitUnsent bounds the bytes that the system takes for nc before they can be sent.
// Without it a peer that does not read costs 4 MB of the system's memory.
func LimitUnsent(nc net.Conn, bytes int) { setTCPOption(nc, tcpNotsentLowat, bytes) }

func setUserTimeout(nc net.Conn, d time.Duration) {
	setTCPOption(nc, tcpUserTimeout, int(d.Milliseconds()))
}

func setTCPOption(nc net.Conn, option, value int) {
	sc, ok := Raw(nc).(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := sc.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, option, value) // an old system does without
		})
	}
}
