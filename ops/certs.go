package ops

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// renewWithin is how long before its expiry a certificate is reported. It agrees with auth/cert.
const renewWithin = 30 * 24 * time.Hour

// certs reports certificates that expire soon or have expired, by the clock of whoever took the
// snapshot. Servers that do not report a certificate are skipped.
func (d *doctor) certs() {
	const metric = "arion_certificate_end_timestamp_seconds"
	for subject, s := range d.now.servers() {
		if !s.Metrics.Has(metric) {
			continue
		}
		end := time.Unix(int64(s.Metrics.Sum(metric)), 0)
		left := end.Sub(d.now.At)
		if left >= renewWithin {
			continue
		}
		severity, what := Warning, "its certificate ends soon, and nobody will speak to it then"
		if left <= 0 {
			severity, what = Critical, "its certificate has expired"
		}
		d.find(severity, subject, what,
			"it ends at "+end.UTC().Format(time.RFC3339), "arion cert node NAME, and copy the directory over the old one")
	}
}

// unproven reports the clients that a secured cluster serves without authentication.
func (d *doctor) unproven() {
	clients := map[string]bool{}
	for _, s := range d.now.servers() {
		for _, x := range s.Metrics.Samples["arion_unproven_connections"] {
			clients[x.Labels["address"]+" as "+x.Labels["user"]] = true
		}
	}
	if len(clients) > 0 {
		d.find(Note, "cluster", "clients are served that do not prove who they are",
			"in the last hour: "+strings.Join(slices.Sorted(maps.Keys(clients)), ", "), "give them certificates or tokens, then revoke; user list")
	}
}
