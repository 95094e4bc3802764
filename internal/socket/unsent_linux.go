package socket

import (
	"net"
	"syscall"
)

// tcpNotsentLowat is TCP_NOTSENT_LOWAT of linux/tcp.h, which package syscall lacks.
const tcpNotsentLowat = 25

// LimitUnsent bounds the bytes that the system takes for nc before they can be sent.
// Without it a peer that does not read costs 4 MB of the system's memory.
func LimitUnsent(nc net.Conn, bytes int) {
	sc, ok := Raw(nc).(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := sc.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpNotsentLowat, bytes) // an old system does without
		})
	}
}
