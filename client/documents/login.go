package documents

import (
	"os"

	"github.com/arionkv/arion/client"
)

// Login returns the client options that authenticate an IKV client. If cert is the file of the cluster's CA
// certificate, account and passkey are used as the user name and password. If cert is the directory of a
// client certificate, only that certificate is used. If cert is empty, the connection does not use TLS and
// the passkey is not sent.
func Login(cert, account, passkey string) []client.Option {
	if cert == "" {
		return nil
	}
	if at, err := os.Stat(cert); err == nil && !at.IsDir() && account != "" {
		return []client.Option{client.WithAuthority(cert), client.WithPassword(account, passkey)}
	}
	return []client.Option{client.WithCertificate(cert)}
}
