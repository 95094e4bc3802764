// Package gate is the one way to the records of a node, whatever protocol a request
// came by. A front says in the language of the store (kv) what is wanted and gets the
// outcome in it; what every request must pass is here and nowhere else:
//
//	find the replica ─► rights ─► ownership ─► table settings ─► disk, memory ─► decode ─► quota
//	    ─► throttle ─┬─► write: raft log
//	                 └─► read: lease or barrier ─► engine
//	    ─► statistics, audit log, slow log
//
// The gate admits requests to the replicas of this node and knows no other server. Package route, above it,
// finds tables and leaders, and forwards what a Pass has rejected.
//
// Point reads run on the goroutine that brought them, if the record is in memory. Reads of
// several records may take as long as their time limit, so they run on a bounded set of
// workers. Reads that need the disk move to workers of their own (package diskread). Writes wait for
// raft and are answered from its goroutines.
//
// A front or a router implements Caller, keeps a Pass in its own request object, and calls Pass.Enter. pass.go
// drives the request from there. allow.go holds the checks of the table, rights.go and parts.go
// those of the user, limits.go applies throttles and quotas,
// admit.go rejects what cannot be answered in time, read.go and many.go run reads,
// and split.go holds requests back during a split. The change feed and writes from other clusters
// (packages changefeed and inbound) use no Pass, and are admitted by shard.go.
package gate

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/tracing"
	"github.com/arionkv/arion/replica/diskread"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/querystats"
)

// slowLogInterval is the least time between two slow-request lines of one table; the
// rest are counted.
const slowLogInterval = time.Second

// Options of a Gate. All fields are needed but Tracer, and Guard, without which everybody may do everything.
type Options struct {
	Host       *host.Host
	Guard      *auth.Guard
	Tracer     *tracing.Tracer // nil = no traces
	Log        *logrus.Entry
	Registerer prometheus.Registerer
	// FeedPatience is for how long the read of a fingerprint waits for a feed; 0 = the default.
	FeedPatience time.Duration
}

// Gate admits the requests of all fronts of a replica server and dispatches them to the local
// replicas. It is safe for concurrent use.
type Gate struct {
	indexes   atomic.Pointer[IndexSource]
	host      *host.Host
	guard     *auth.Guard
	tracer    *tracing.Tracer
	log       *logrus.Entry
	reads     *diskread.Scheduler
	parked    parked
	windows   windows
	sessions  atomic.Pointer[Sessions]
	resolver  atomic.Pointer[Resolver]
	closing   chan struct{}
	closeOnce sync.Once
	failures  atomic.Uint64
	slow      *obs.Throttle
	slowLog   slowLog
	queries   querystats.Ranking
	indexUse  querystats.Indexes
	strangers *obs.Throttle // of their lines in the audit log

	// present are the attempts that have taken a lock on this server, and reading those that have read here.
	present, reading recentAttempts

	feedPatience time.Duration
}

// New makes a gate. Close it after the fronts.
func New(o Options) *Gate {
	g := &Gate{
		host: o.Host, guard: o.Guard, tracer: o.Tracer, log: o.Log, slow: obs.NewThrottle(slowLogInterval),
		reads:     diskread.New(o.Registerer),
		strangers: obs.NewThrottle(strangerInterval),
		closing:   make(chan struct{}),

		feedPatience: cmp.Or(o.FeedPatience, defaultFeedTimeout),
	}
	o.Registerer.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "arion_replica_failed_requests_total",
		Help: "Requests of all protocols that failed with an error other than a redirect.",
	}, func() float64 { return float64(g.Failures()) }))
	return g
}

// Close waits for reads that run, and for requests that wait for a split.
func (g *Gate) Close() {
	g.closeOnce.Do(func() { close(g.closing) })
	g.parked.close()
	g.reads.Close()
}

// Outdated reports whether a table id belongs to an earlier partition count. A table gets a further
// id when its partitions are doubled, and the old ones keep working. Fronts use this to prompt
// clients to fetch new routes.
func (g *Gate) Outdated(who *auth.Caller, table int32) bool {
	r := g.host.Route(table)
	return r != nil && r.Stale && g.guard.MayAnywhere(who, 0) // see Hidden
}

// Renamed reports whether a table has another name than the one that a client has found its id by,
// of which nameTag is the tag. The name may belong to another table by now. For a caller without any
// right it is false, so that the refusal which follows tells nothing about names. If the client sends no
// tag, only a swap is noticed.
func (g *Gate) Renamed(who *auth.Caller, table int32, nameTag uint32) bool {
	r := g.host.Route(table)
	return r != nil && (nameTag != 0 && r.Table.NameTag != nameTag || r.Table.Retired(table)) && g.guard.MayAnywhere(who, 0)
}

// ReleaseLevel is the level of the cluster, for fronts; see package version and host.Host.LevelForRequests.
func (g *Gate) ReleaseLevel() int32 { return g.host.LevelForRequests() }

// Failures counts the requests of all protocols that have ended with an error. Those that were only
// redirected or retried are left out.
func (g *Gate) Failures() uint64 { return g.failures.Load() }
