package config

import "net"

// Warnings returns the settings in c that are accepted but have no effect.
func (c *Config) Warnings() []Problem { return c.replacedByBudget() }

// OpenToOthers reports whether other machines can reach this server's port, although it asks for no login.
func (c *Config) OpenToOthers() bool {
	host, _, _ := net.SplitHostPort(c.RPC.Listen) // Validate has checked the address
	checksRights := c.TLS.Certs != "" && (c.TLS.Mode == TLSRequire || c.TLS.Mode == TLSOnly)
	return !checksRights && host != "localhost" && !net.ParseIP(host).IsLoopback()
}
