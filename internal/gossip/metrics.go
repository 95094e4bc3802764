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
		members:     obs.Gauge(r, "arion_gossip_members", "Nodes that gossip holds alive, this one included."),
		malformed:   obs.Counter(r, "arion_gossip_malformed_total", "Messages dropped because their bytes made no sense."),
		sentDeltas:  obs.Counter(r, "arion_gossip_deltas_total", "Replica reports sent to the others because they changed."),
		failedSends: obs.Counter(r, "arion_gossip_failed_sends_total", "Packets to meta servers that could not be sent."),
		failedJoins: obs.Counter(r, "arion_gossip_failed_joins_total", "Attempts to join through a seed that failed."),
	}
}
