package track

import (
	"maps"
	"time"
)

// wrongCertShown is how long a server is listed after it has last shown a wrong certificate. One that
// still runs tries again well within that.
const wrongCertShown = 15 * time.Second

type wrongCert struct {
	why string
	at  time.Time
}

// WrongCertificate notes that the server at an address was turned away for its certificate. The server
// has not proven who it is, so this is only shown to operators, and changes nothing about any node.
func (t *Tracker) WrongCertificate(addr, why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expireWrongCertsLocked()
	if len(t.wrongCerts) < maxNodes {
		t.wrongCerts[addr] = wrongCert{why, t.now()}
	}
}

// WrongCertificates returns why servers are being turned away for their certificates, by address.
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
