package config

// Warnings returns the settings in c that are accepted, but have no effect or leave the server open.
func (c *Config) Warnings() []Problem { return append(c.replacedByBudget(), c.openWarning()...) }
