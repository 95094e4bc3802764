package socket

import "net"

// Raw returns the connection beneath TLS and any other layer that has a NetConn method.
//
// Close the result where waiting is not allowed. Closing a tls.Conn first writes an alert, and
// waits up to five seconds if the peer has stopped reading. Protocols whose messages state their
// length do not need that alert to notice a truncated stream.
func Raw(nc net.Conn) net.Conn {
	if layer, ok := nc.(interface{ NetConn() net.Conn }); ok {
		return Raw(layer.NetConn())
	}
	return nc
}
