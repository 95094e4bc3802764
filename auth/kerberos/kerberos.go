// Package kerberos implements the server side of the SASL mechanism GSSAPI (RFC 4752) over Kerberos 5 (RFC
// 4121), which the Pegasus Java and C++ clients use to authenticate. It needs only a keytab, and never
// contacts a KDC. It offers no security layer, so traffic after the exchange is not encrypted.
//
// The gokrb5 library decodes, decrypts and verifies the messages. This package sequences the steps
// (exchange.go), decides which tickets are accepted (ticket.go) and detects replays (replay.go).
package kerberos

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"github.com/jcmturner/gokrb5/v8/keytab"
)

// Mechanism is the SASL mechanism name.
const Mechanism = "GSSAPI"

// maxSkew is the maximum allowed clock difference between the client, the Kerberos key distribution centre (KDC)
// and the server. Every KDC uses the same value by default.
const maxSkew = 5 * time.Minute

// Acceptor verifies tickets for the services in a keytab. It is safe for concurrent use.
type Acceptor struct {
	keytabFile string
	now        func() time.Time
	seen       replayCache
}

// NewAcceptor returns an Acceptor for a keytab file, which must contain at least one key. The file is read
// again for each ticket, so that keys can be rotated without a restart.
func NewAcceptor(keytabFile string) (*Acceptor, error) {
	a := &Acceptor{keytabFile: keytabFile, now: time.Now}
	if _, err := a.keys(); err != nil {
		return nil, err
	}
	return a, nil
}

// Begin starts an exchange with the client at the given address.
func (a *Acceptor) Begin(from netip.Addr) *Exchange { return &Exchange{acceptor: a, from: from} }

func (a *Acceptor) keys() (*keytab.Keytab, error) {
	raw, err := os.ReadFile(a.keytabFile)
	if err != nil {
		return nil, fmt.Errorf("read the keytab: %w", err)
	}
	keys := keytab.New()
	// Discard the library's error, because it quotes the contents of the keytab.
	if guarded(func() error { return keys.Unmarshal(raw) }) != nil || len(keys.Entries) == 0 {
		return nil, fmt.Errorf("%s is not a keytab, or contains no keys", a.keytabFile)
	}
	return keys, nil
}

// errMalformed is returned in place of a panic in gokrb5, which does not validate some of the lengths that it
// reads.
var errMalformed = errors.New("the message is malformed")

// guarded calls f, and returns errMalformed if f panics.
func guarded(f func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errMalformed
		}
	}()
	return f()
}
