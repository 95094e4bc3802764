// Package hostname judges the Host header of HTTP requests.
package hostname

import (
	"net"
	"net/netip"
	"strings"
)

// IsAddress reports whether a host, with or without a port, is an IP address or localhost. Any other name
// may be that of a web page whose owner has pointed it at this server (DNS rebinding).
func IsAddress(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil || host == "localhost"
}
