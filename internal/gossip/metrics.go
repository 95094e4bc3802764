package gossip

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/internal/obs"
)

type metrics struct {
	members     prometheus.Gauge
	malformed   prometheus.Counter
	sentDeltas  prometheus.Counter
	failedSends prometheus.Counter
	failedJoins prometheus.Counter
}

func newMetrics(r prometheus.Registerer) *metrics {
	return &metrics{
		members:     obs.Gauge(r, "arion_gossip_members", "Nodes that gossip considers alive, including this node."),
		malformed:   obs.Counter(r, "arion_gossip_malformed_total", "Gossip messages dropped because they were malformed."),
		sentDeltas:  obs.Counter(r, "arion_gossip_deltas_total", "Changed replica reports that were sent to other nodes."),
		failedSends: obs.Counter(r, "arion_gossip_failed_sends_total", "Packets to meta servers that could not be sent."),
		failedJoins: obs.Counter(r, "arion_gossip_failed_joins_total",
			"Failed attempts to join the gossip network through a seed."),
	}
}
