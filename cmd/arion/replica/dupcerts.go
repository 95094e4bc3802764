package replica

import (
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/replica/host"
)

var duplicationCertEnd = prometheus.NewDesc("arion_replica_duplication_certificate_end_timestamp_seconds",
	"Expiry time, in Unix time, of a certificate that a duplication uses (role own), of the first CA in its chain to "+
		"expire (role issuer), and of the first other CA in its ca.crt to expire (role trusted).",
	[]string{"certs", "role", "name"}, nil)

// duplicationCertCollector exports when the certificates of duplications expire. It includes paused duplications and
// the shards that this server only follows, because each server has its own copy of the files and may have to send
// at any time.
type duplicationCertCollector struct{ *Server }

func (duplicationCertCollector) Describe(out chan<- *prometheus.Desc) { out <- duplicationCertEnd }

func (c duplicationCertCollector) Collect(out chan<- prometheus.Metric) {
	used := map[string]bool{}
	c.host.Each(func(_, _ int32, r *host.Replica) {
		t := r.Table()
		if t == nil || t.Dropped {
			return
		}
		for _, d := range t.Settings.Duplicates {
			if filepath.IsLocal(d.Certs) { // false for a duplication without a certificate
				used[d.Certs] = true
			}
		}
	})
	for name := range used {
		store, err := cert.Open(filepath.Join(c.cfg.Node.Dir, "certs", name))
		if err != nil {
			continue // the duplication reports this error when it connects
		}
		for _, e := range store.Expiries(time.Now()) {
			end := float64(e.End.Unix())
			out <- prometheus.MustNewConstMetric(duplicationCertEnd, prometheus.GaugeValue, end, name, e.Role, e.Name)
		}
	}
}
