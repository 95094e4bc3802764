package redis

import (
	"math"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/obs"
)

// incident is a type of failure that is caused by one of Arion's limits and would not occur in Redis. Client
// libraries often hide these errors, so they are reported to the operator through the log, metrics and
// doctor.
type incident struct{ kind, message string }

var (
	rejectedTransaction = incident{"transaction", "rejected a Redis client's transaction"}
	endedScript         = incident{"script", "aborted a Redis client's script because it exceeded a limit"}
)

// incidentLife is how long a table continues to be reported after its last incident of a given kind.
const incidentLife = time.Hour

// incidents counts the incidents and unsupported commands on this server.
type incidents struct {
	total        *prometheus.CounterVec
	recent       recentCounts // by table and kind
	totalUnknown prometheus.Counter
	unknown      recentCounts // by table and command
}

func (n *incidents) init(reg prometheus.Registerer) {
	n.total = obs.Counters(reg, "arion_redis_limit_failures_total",
		"Requests from Redis clients that failed because of a limit, by kind: transaction or script.", "kind")
	n.recent.init(reg, prometheus.GaugeOpts{
		Name: "arion_redis_recent_limit_failures", Help: "Transactions and scripts from Redis clients that failed " +
			"because of a limit. Resets after an hour without failures on the table.",
	}, "kind")
	n.totalUnknown = obs.Registered(reg, prometheus.NewCounter(prometheus.CounterOpts{
		Name: "arion_redis_unknown_commands_total",
		Help: "Unsupported commands from Redis clients and their scripts, excluding feature probes during connection setup.",
	}))
	n.unknown.init(reg, prometheus.GaugeOpts{
		Name: "arion_redis_recent_unknown_commands",
		Help: "Unsupported commands from Redis clients, by name. A series is removed after an hour without that command.",
	}, "command")
}

func (n *incidents) count(table, kind string) {
	n.total.WithLabelValues(kind).Inc()
	n.recent.add(table, kind, math.MaxInt)
}

// countUnknown counts an unsupported command, and returns the label that it used. The label is otherCommands
// if too many distinct names are already being tracked.
func (n *incidents) countUnknown(table, name string) string {
	n.totalUnknown.Inc()
	counted := n.unknown.add(table, name, maxUnknownNames)
	if counted {
		return name
	}
	n.unknown.add(table, otherCommands, math.MaxInt)
	return otherCommands
}

// recentCounts is a gauge with a table label and one other label. Each series is deleted incidentLife after
// its last increment.
type recentCounts struct {
	*prometheus.GaugeVec

	mu     sync.Mutex
	timers map[[2]string]*time.Timer
}

func (r *recentCounts) init(reg prometheus.Registerer, opts prometheus.GaugeOpts, label string) {
	r.GaugeVec = obs.Registered(reg, prometheus.NewGaugeVec(opts, []string{"table", label}))
	r.timers = map[[2]string]*time.Timer{}
}

// add increments a series and reports whether it did. It does not create a new series if there are already
// maxSeries.
func (r *recentCounts) add(table, label string, maxSeries int) (counted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	series := [2]string{table, label}
	switch timer := r.timers[series]; {
	case timer != nil:
		timer.Reset(incidentLife)
	case len(r.timers) >= maxSeries:
		return false
	default:
		r.timers[series] = time.AfterFunc(incidentLife, func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.DeleteLabelValues(table, label)
			delete(r.timers, series)
		})
	}
	r.WithLabelValues(table, label).Inc()
	return true
}

// noteLimit counts and logs an incident on this session.
func (s *session) noteLimit(i incident, reason string) {
	if t, err := s.selectedTable(); err == nil {
		s.front.incidents.count(t.Name, i.kind)
	}
	log := s.front.o.Log.WithFields(logrus.Fields{"remote": s.peer, "database": s.database, "reason": reason})
	s.front.throttle.Log(log, logrus.WarnLevel, i.kind+s.database, i.message)
}
