package track

import (
	"maps"
	"time"
)

// wrongCertShown is how long a server stays listed after it last presented a wrong certificate. A server that
// is still running retries well within this time.
const wrongCertShown = 15 * time.Second

type wrongCert struct {
	why string
	at  time.Time
}

// WrongCertificate records that the server at addr was rejected because of its certificate. The server has
// not proved its identity, so the record is only shown to operators and does not affect any node's state.
func (t *Tracker) WrongCertificate(addr, why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expireWrongCertsLocked()
	if len(t.wrongCerts) < maxNodes {
		t.wrongCerts[addr] = wrongCert{why, t.now()}
	}
}

// WrongCertificates returns the reasons why servers were recently rejected because of their certificates,
// keyed by address.
func (t *Tracker) WrongCertificates() map[string]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expireWrongCertsLocked()
	reasons := map[string]string{}
	for addr, c := range t.wrongCerts {
		reasons[addr] = c.why
	}
	return reasons
}

func (t *Tracker) expireWrongCertsLocked() {
	maps.DeleteFunc(t.wrongCerts, func(_ string, c wrongCert) bool { return t.now().Sub(c.at) > wrongCertShown })
}
