package node

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/auth/cert"
)

var authorityEnd = prometheus.NewDesc("arion_certificate_authority_end_timestamp_seconds",
	"With TLS, the earliest expiry time, in Unix time, among the CAs in the chain of this server's certificate (role "+
		"issuer), and among the other unexpired CAs in its ca.crt (role trusted).",
	[]string{"role", "name"}, nil)

// authorityMetrics exports when the CAs of a server expire. certs is nil without TLS.
type authorityMetrics struct{ certs *cert.Store }

func (authorityMetrics) Describe(out chan<- *prometheus.Desc) { out <- authorityEnd }

func (m authorityMetrics) Collect(out chan<- prometheus.Metric) {
	if m.certs == nil {
		return
	}
	for _, e := range m.certs.Expiries(time.Now()) {
		if e.Role != cert.RoleOwn {
			end := float64(e.End.Unix())
			out <- prometheus.MustNewConstMetric(authorityEnd, prometheus.GaugeValue, end, e.Role, e.Name)
		}
	}
}
