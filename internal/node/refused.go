package node

import (
	"maps"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

const (
	// refusalMemory is how long a refused server is reported. It tries again every few seconds.
	refusalMemory = time.Minute
	// maxRefused bounds the series of the metric, since anybody can cause a refusal.
	maxRefused = 64
)

var refusedServer = prometheus.NewDesc("arion_refused_servers",
	"1 for each machine from which a replica server without a server certificate tried to contact this server in the "+
		"last minute.", []string{"address"}, nil)

// refusedServers remembers the machines whose replica servers were refused for lack of a certificate.
// Such a server never becomes a node, so the doctor would otherwise not know of it. It is a
// prometheus.Collector.
type refusedServers struct {
	mu   sync.Mutex
	last map[string]time.Time // by IP address
}

// observe notes the event if it is the refusal of a replica server's periodic report.
func (s *refusedServers) observe(e auth.Event) {
	if e.Call != frame.RPCArionSync || !e.Refused() {
		return
	}
	host, _, err := net.SplitHostPort(e.Remote)
	if err != nil {
		return // a Unix socket
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expireLocked()
	if _, known := s.last[host]; known || len(s.last) < maxRefused {
		s.last[host] = time.Now()
	}
}

func (s *refusedServers) expireLocked() {
	maps.DeleteFunc(s.last, func(_ string, at time.Time) bool { return time.Since(at) > refusalMemory })
}

func (s *refusedServers) Describe(out chan<- *prometheus.Desc) { out <- refusedServer }

func (s *refusedServers) Collect(out chan<- prometheus.Metric) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expireLocked()
	for host := range s.last {
		out <- prometheus.MustNewConstMetric(refusedServer, prometheus.GaugeValue, 1, host)
	}
}
