package clock

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/env"
)

// AheadMetric is what Clock.Off gives, in seconds; NaN while that is not known.
const AheadMetric = "arion_clock_ahead_seconds"

// Open makes the clock of the node that lives in dir. reg may be nil.
func Open(dir string, log *logrus.Entry, reg prometheus.Registerer) (*Clock, error) {
	return OpenIn(env.Env{}, dir, log, reg)
}

// OpenIn is Open with the clock of e.
func OpenIn(e env.Env, dir string, log *logrus.Entry, reg prometheus.Registerer) (*Clock, error) {
	o := Options{Env: e, Log: log, Skew: FaultIn(dir)}
	if e.Clock != nil { // a simulated machine is never suspended
		o.Skew, o.uptime = e.Clock.WallOffset, func() time.Duration { return 0 }
	}
	c := New(o)
	if reg == nil {
		return c, nil
	}
	return c, reg.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: AheadMetric,
		Help: "How far this server's wall clock is ahead of the cluster time, which is the median of all nodes' clocks.",
	}, func() float64 {
		if off, known := c.Off(); known {
			return off.Seconds()
		}
		return math.NaN()
	}))
}
