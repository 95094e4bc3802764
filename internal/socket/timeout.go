package socket

import (
	"net"
	"time"
)

// SetUserTimeout makes the kernel close nc if sent data remains unacknowledged for d. Without it, TCP
// retransmits for about 15 minutes, at intervals that grow to two minutes. The kernel also closes the
// connection if the peer's receive window stays closed for d, so use it only with peers that keep reading. A
// d of 0 removes the limit. It has no effect except on Linux.
func SetUserTimeout(nc net.Conn, d time.Duration) { setUserTimeout(nc, d) }

// Acknowledged returns the number of bytes sent on nc that the peer's TCP stack has acknowledged, or 0 if
// this is unknown.
func Acknowledged(nc net.Conn) int64 {
	if simulated, ok := Raw(nc).(interface{ Acknowledged() int64 }); ok {
		return simulated.Acknowledged()
	}
	return acknowledged(nc)
}

// Written returns the number of bytes that the kernel has accepted for sending on nc, or 0 if this is
// unknown. Like Acknowledged, it counts below the TLS layer and includes handshakes.
func Written(nc net.Conn) int64 {
	if simulated, ok := Raw(nc).(interface{ Written() int64 }); ok {
		return simulated.Written()
	}
	return unacknowledged(nc) + acknowledged(nc) // reading in this order ensures that no byte is missed
}

// Discard makes the next Close reset nc and drop any undelivered data. The kernel would otherwise keep
// retransmitting that data, and the peer would see the close only after receiving it.
func Discard(nc net.Conn) {
	if tcp, ok := Raw(nc).(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only if the connection is already closed
	}
}
