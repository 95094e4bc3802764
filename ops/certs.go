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
		severity, what := Warning, "its certificate expires soon, after which all connections to it will fail"
		kind := codeCertificateExpiring
		if left <= 0 {
			kind = codeCertificateExpired
			severity, what = Critical, "its certificate has expired"
		}
		next := "arion cert node NAME HOST...; copy the directory over the old one"
		if issuerEndsBy(s, "", end) {
			next = replaceAuthority
		}
		d.find(kind, severity, subject, what, "the expiry time is "+end.UTC().Format(time.RFC3339), next)
	}
}

// uncertified reports the machines whose replica servers the meta servers refuse for lack of a server's
// certificate. Such a server cannot say on which port it listens, and is in no list of nodes unless it
// once had a certificate.
func (d *doctor) uncertified() {
	machines := map[string]bool{}
	for _, m := range d.now.Metas {
		for _, x := range m.Metrics.Samples["arion_refused_servers"] {
			machines[x.Labels["address"]] = true
		}
	}
	for _, machine := range slices.Sorted(maps.Keys(machines)) {
		d.find(codeNodeWithoutCertificate, Warning, "machine "+machine,
			"its replica server is refused, because it does not present a server certificate",
			"it has tried to report to the meta servers in the last minute",
			"create a certificate with arion cert node NAME HOST...; on that machine, point tls.certs to it, "+
				"set tls.mode to a value other than accept, and restart the server")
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
		d.find(codeClientsUnauthenticated, Note, "cluster", "some clients are served without authentication",
			"in the last hour: "+strings.Join(slices.Sorted(maps.Keys(clients)), ", "),
			"give these clients certificates or tokens, then revoke the rights that they no longer need; user list")
	}
}
