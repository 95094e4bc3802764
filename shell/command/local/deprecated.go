package local

import (
	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/profile"
)

var formerTLSFlagNames = []string{"tls_ca", "tls_cert", "tls_key"}

func formerTLSFlags(f *pflag.FlagSet) {
	for _, name := range formerTLSFlagNames {
		f.String(name, "", "replaced by --client_cert")
		f.Lookup(name).Hidden = true
	}
}

// rejectFormerTLS rejects the removed TLS flags. Ignoring them would let a script save a profile that is less
// secure than it intended.
func rejectFormerTLS(c *cli.Run) error {
	for _, name := range formerTLSFlagNames {
		if c.Flags.Changed(name) {
			return &cli.UsageError{
				Text: "--" + name + " is no longer supported, and nothing was saved",
				Try:  "use --client_cert with a certificate directory, or with a CA certificate file",
			}
		}
	}
	return nil
}

// formerTLSCells returns the values of the legacy tls and tls_key columns of ctx list.
func formerTLSCells(p *profile.Profile) (tls string, key any) {
	switch {
	case p.TLS != nil:
		return "yes", cli.OrNil(p.TLS.Key)
	case p.Cert != "":
		return "yes", nil
	}
	return "no", nil
}
