package ops

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

var (
	codeAuthorityExpiring = newCode("authority-expiring",
		"A CA in the chain of a server's certificate expires within 30 days.")
	codeAuthorityExpired = newCode("authority-expired",
		"A CA in the chain of a server's certificate has expired.")
	codeTrustedAuthorityExpiring = newCode("trusted-authority-expiring",
		"A CA that is in ca.crt, but outside the chain of the certificate beside it, expires within 30 days.")
	codeDuplicationCertificateExpiring = newCode("duplication-certificate-expiring",
		"A duplication's certificate, or a CA in its chain, expires within 30 days.")
	codeDuplicationCertificateExpired = newCode("duplication-certificate-expired",
		"A duplication's certificate, or a CA in its chain, has expired.")
)

const (
	authorityEndMetric       = "arion_certificate_authority_end_timestamp_seconds"
	duplicationCertEndMetric = "arion_replica_duplication_certificate_end_timestamp_seconds"

	replaceAuthority = "replace the CA, see docs/operating/security.md#replacing-the-ca"
)

// expiry is a sample of authorityEndMetric or duplicationCertEndMetric.
type expiry struct {
	certs string // the directory of a duplication's certificate, or "" for the server's own
	role  string // own, issuer or trusted, as in package auth/cert
	name  string
	unix  int64
}

func (e expiry) end() time.Time { return time.Unix(e.unix, 0).UTC() }

func expiriesOf(s *Server) (all []expiry) {
	for _, x := range slices.Concat(s.Metrics.Samples[authorityEndMetric], s.Metrics.Samples[duplicationCertEndMetric]) {
		all = append(all, expiry{x.Labels["certs"], x.Labels["role"], x.Labels["name"], int64(x.Value)})
	}
	return all
}

// issuerEndsBy reports whether a CA in the chain of a certificate expires no later than end. Renewing the certificate
// under that CA does not extend its use.
func issuerEndsBy(s *Server, certs string, end time.Time) bool {
	return slices.ContainsFunc(expiriesOf(s), func(e expiry) bool {
		return e.certs == certs && e.role == "issuer" && !e.end().After(end)
	})
}

// certChains reports the CAs and the certificates of duplications that expire soon or have expired. Many servers
// share these, so each gets one finding that lists the servers.
func (d *doctor) certChains() {
	holders := map[expiry][]string{}
	for _, s := range d.now.servers() {
		for _, e := range expiriesOf(s) {
			explainedByIssuer := e.role == "own" && issuerEndsBy(s, e.certs, e.end())
			if e.end().Sub(d.now.At) < renewWithin && !explainedByIssuer {
				holders[e] = append(holders[e], s.Addr)
			}
		}
	}
	for _, e := range slices.SortedFunc(maps.Keys(holders), func(a, b expiry) int {
		return cmp.Or(cmp.Compare(a.unix, b.unix), cmp.Compare(a.certs+a.role+a.name, b.certs+b.role+b.name))
	}) {
		d.reportExpiry(e, "the expiry time is "+e.end().Format(time.RFC3339)+"; it is used on "+some(holders[e]))
	}
}

func (d *doctor) reportExpiry(e expiry, evidence string) {
	expired := !e.end().After(d.now.At)
	what := fmt.Sprintf("the CA %q of the servers' certificates", e.name)
	switch {
	case e.role == "trusted":
		file := "ca.crt"
		if e.certs != "" {
			file = "certs/" + e.certs + "/ca.crt"
		}
		d.find(codeTrustedAuthorityExpiring, Warning, "cluster",
			fmt.Sprintf("the trusted CA %q expires soon, after which the certificates that it signed are rejected", e.name),
			evidence, "replace any certificates that it signed, and then remove it from "+file)
	case e.certs != "":
		d.reportDuplicationExpiry(e, expired, evidence)
	case expired:
		d.find(codeAuthorityExpired, Critical, "cluster", what+" has expired", evidence, replaceAuthority)
	default:
		d.find(codeAuthorityExpiring, Warning, "cluster", what+" expires soon, after which all new connections will fail",
			evidence, replaceAuthority)
	}
}

func (d *doctor) reportDuplicationExpiry(e expiry, expired bool, evidence string) {
	what := fmt.Sprintf("the certificate %q of a duplication", e.certs)
	next := "renew it with the CA of the destination cluster (arion cert client " + e.name + ")"
	if e.role == "issuer" {
		what = fmt.Sprintf("the CA %q of %s", e.name, what)
		next = "replace the CA of the destination cluster, renew the certificate"
	}
	next += ", and copy its directory over certs/" + e.certs + " in node.dir on every replica server"
	if expired {
		d.find(codeDuplicationCertificateExpired, Critical, "cluster", what+" has expired", evidence, next)
		return
	}
	d.find(codeDuplicationCertificateExpiring, Warning, "cluster",
		what+" expires soon, after which the duplication will stop", evidence, next)
}
