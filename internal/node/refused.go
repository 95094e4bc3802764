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
	// refusalRetention is how long a rejected server stays in the metric. Such a server retries every few seconds.
	refusalRetention = time.Minute
	// maxRefused limits the number of time series in the metric, because any client can trigger a rejection.
	maxRefused = 64
)

var refusedServer = prometheus.NewDesc("arion_refused_servers",
	"1 for each machine from which a replica server without a server certificate tried to contact this server in the "+
		"last minute.", []string{"address"}, nil)

// refusedServers tracks the machines whose replica servers were rejected because they had no certificate.
// Such a server never registers as a node, so the doctor command could not detect it otherwise. It implements
// prometheus.Collector.
type refusedServers struct {
	mu   sync.Mutex
	last map[string]time.Time // by IP address
}

// observe records e if it is the rejection of a replica server's periodic report.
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
	maps.DeleteFunc(s.last, func(_ string, at time.Time) bool { return time.Since(at) > refusalRetention })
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
