// Package hostname validates the Host header of HTTP requests.
package hostname

import (
	"net"
	"net/netip"
	"strings"
)

// IsAddress reports whether host, which may include a port, is an IP address or localhost. Any other name
// could belong to a malicious web site whose DNS record points at this server (DNS rebinding).
func IsAddress(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil || host == "localhost"
}
