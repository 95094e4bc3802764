package config

import (
	"fmt"
	"net"
	"strings"
)

// CheckAccess returns an error if the server would serve other machines without a login, although its operator has not
// asked for that. It is separate from Validate, because commands that only read a server's settings open no port.
func (c *Config) CheckAccess() error {
	key, address := c.openListener()
	if key == "" || c.TLS.Certs != "" || c.TLS.Mode == TLSAccept {
		return nil
	}
	return Problems{{Key: key, Text: fmt.Sprintf("is %s, which other machines can reach, but without certificates "+
		"the server cannot ask for a login: set tls.certs to require logins (see docs/operating/security.md), or set "+
		`tls.mode = "accept" (ARION_TLS_MODE=accept) to give everybody full access`, address)}}
}

func (c *Config) openWarning() []Problem {
	key, address := c.openListener()
	if key == "" {
		return nil
	}
	return []Problem{{Key: "tls.mode", Text: fmt.Sprintf("is %q, so this server asks for no login: anyone who can "+
		"reach %s can read, change and delete every record; see docs/operating/security.md", c.TLS.Mode, address)}}
}

// openListener returns the setting and address of a port that other machines can use without a login, if there is one.
func (c *Config) openListener() (key, address string) {
	if c.TLS.Certs != "" && (c.TLS.Mode == TLSRequire || c.TLS.Mode == TLSOnly) {
		return "", ""
	}
	// The other two ports are on the host of rpc.listen unless they are set.
	for _, l := range [][2]string{
		{"rpc.listen", c.RPC.Listen}, {"raft.listen", c.Raft.Listen}, {"gossip.listen", c.Gossip.Listen},
	} {
		host, _, _ := net.SplitHostPort(l[1]) // Validate has checked the address
		if l[1] != "" && !strings.EqualFold(host, "localhost") && !net.ParseIP(host).IsLoopback() {
			return l[0], l[1]
		}
	}
	return "", ""
}
