// Package kerberos is the server's side of the SASL mechanism GSSAPI (RFC 4752) over Kerberos 5
// (RFC 4121), by which Pegasus's clients for Java and C++ prove who they are. It needs only a keytab,
// and never calls a KDC. It offers no security layer, so what follows the exchange is not encrypted.
//
// The library gokrb5 decodes, decrypts and checks the messages. This package orders the steps
// (exchange.go), decides which tickets count (ticket.go) and remembers those it has seen (replay.go).
package kerberos

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"github.com/jcmturner/gokrb5/v8/keytab"
)

// Mechanism is the name of the mechanism in SASL.
const Mechanism = "GSSAPI"

// maxSkew is by how much the clocks of client, KDC and server may differ: the default of every KDC.
const maxSkew = 5 * time.Minute

// Acceptor checks tickets for the services of a keytab. It is safe for concurrent use.
type Acceptor struct {
	keytabFile string
	now        func() time.Time
	seen       replayCache
}

// NewAcceptor fails unless the file is a keytab with a key. The file is read again for each
// ticket, so that keys can be rotated without a restart.
func NewAcceptor(keytabFile string) (*Acceptor, error) {
	a := &Acceptor{keytabFile: keytabFile, now: time.Now}
	if _, err := a.keys(); err != nil {
		return nil, err
	}
	return a, nil
}

// Begin starts the exchange with a client at an address.
func (a *Acceptor) Begin(from netip.Addr) *Exchange { return &Exchange{acceptor: a, from: from} }

func (a *Acceptor) keys() (*keytab.Keytab, error) {
	raw, err := os.ReadFile(a.keytabFile)
	if err != nil {
		return nil, fmt.Errorf("read the keytab: %w", err)
	}
	keys := keytab.New()
	// The library's error is dropped, since it quotes the file.
	if guarded(func() error { return keys.Unmarshal(raw) }) != nil || len(keys.Entries) == 0 {
		return nil, fmt.Errorf("%s is not a keytab, or contains no keys", a.keytabFile)
	}
	return keys, nil
}

// errMalformed stands for a panic of the library, which trusts some of the lengths that it reads.
var errMalformed = errors.New("the message is malformed")

// guarded runs f and returns a panic as errMalformed.
func guarded(f func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errMalformed
		}
	}()
	return f()
}
