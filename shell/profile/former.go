package profile

import (
	"errors"
	"fmt"
)

// FormerTLS holds the obsolete TLS settings that commit 849759f stored in profiles: separate CA and
// certificate files, and a reference to the key.
type FormerTLS struct {
	CA   string `json:"ca,omitempty"`
	Cert string `json:"cert,omitempty"`
	Key  string `json:"key,omitempty"`
}

// ErrFormerTLS means that a profile uses TLS settings that are no longer supported.
var ErrFormerTLS = errors.New("it was saved with --tls_ca, --tls_cert or --tls_key, which are no longer supported")

// Check returns an error that wraps ErrFormerTLS if p has only obsolete TLS settings, so that a connection
// would be less secure than p specifies.
func (p *Profile) Check() error {
	if p.TLS == nil || p.Cert != "" {
		return nil
	}
	return fmt.Errorf("cannot use context %q: %w; connect with --cert, or save it again with ctx add --client_cert, "+
		"giving a certificate directory or a CA certificate file", p.Name, ErrFormerTLS)
}
