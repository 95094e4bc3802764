package config

// Warnings returns the settings in c that are accepted but have no effect.
func (c *Config) Warnings() []Problem {
	var all []Problem
	if c.TLS.Mode == TLSOnly && c.TLS.Certs == "" {
		all = append(all, Problem{Key: "tls.mode",
			Text: "has no effect without tls.certs: this server does not encrypt traffic or check rights"})
	}
	return append(all, c.replacedByBudget()...)
}
