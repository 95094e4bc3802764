// Package route takes a request to the leader of its shard, where the gate admits it:
//
//	Call ─► find the table ─► leads here? ─┬─► yes ─────────────────────► gate.Pass
//	              ▲                        └─► no ─► Link ─► leader ────► gate.Pass
//	              └────────────── pause, if nothing was applied ◄─────────────┘
//
// There is one entrance, the Call (call.go). A front whose clients know neither tables nor leaders fills one in.
// A front whose clients route their own requests tries a gate.Pass first, and has CallFor make a Call of what
// that rejects (caller.go, replay.go).
//
// catalog.go and routes.go find tables, leaders.go finds leaders, and retry.go decides on further attempts.
// remote.go and wire.go carry a Call to another server, and execution.go takes it through the gate there or here.
// Fronts exchange questions of their own over the same links (ask.go). A transaction across hash keys is a
// series of Calls (transact.go). See docs/design/0038-forwarding.md.
package route

import (
	"cmp"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/internal/workers"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/host"
)

// Options of a Router. All fields are needed.
type Options struct {
	Gate       *gate.Gate
	Host       *host.Host
	Node       int64  // id of this node
	Address    string // of this node
	Cluster    Cluster
	Peers      Peers
	Registerer prometheus.Registerer
	// Patience is for how long a transaction without a deadline is tried, and a leader's answer is awaited at
	// least. 0 stands for the constant of that name.
	Patience time.Duration
}

// Router runs the calls of all fronts of a replica server, and those that other servers forward to it. It is safe
// for concurrent use.
type Router struct {
	gate      *gate.Gate
	host      *host.Host
	retries   [retryBudgets]retry.Budget
	directory directory
	peers     Peers
	tables    *catalog
	delegates auth.Delegates
	remotes   sync.Pool // of *remote
	calls     sync.Pool // of *Call, for CallFor
	topics    sync.Map  // see Answer
	closing   chan struct{}
	closeOnce sync.Once
	forwarded prometheus.Counter
	patience  time.Duration
	ids       *kv.IDSource

	coordinator *coordinator
	workers     workers.Pool
}

// New makes a router. Close it after the fronts and before the gate.
func New(o Options) *Router {
	rt := &Router{
		gate: o.Gate, host: o.Host, peers: o.Peers, closing: make(chan struct{}), patience: cmp.Or(o.Patience, Patience),
		directory: directory{self: o.Node, cluster: o.Cluster, local: o.Host.Each},
		forwarded: obs.Counter(o.Registerer, "arion_replica_forwarded_total",
			"Attempts to forward a request to another server, across all protocols."),
	}
	rt.ids = kv.NewIDSource()
	rt.Answer(appliedTopic, rt.answerApplied)
	rt.Answer(numberTopic, rt.answerNumber)
	rt.tables = rt.newCatalog(o.Address)
	rt.calls.New = func() any {
		c := new(Call)
		c.bind(rt)
		return c
	}
	startCoordinator(rt, o.Registerer)
	o.Gate.SetIndexSource(rt.leadersIndex)
	return rt
}

// Patience returns for how long a transaction without a deadline is tried.
func (rt *Router) Patience() time.Duration { return rt.patience }

// Go runs a task that coordinates a transaction, on a goroutine whose stack has grown to that size already.
func (rt *Router) Go(task func()) { rt.workers.Go(task) }

// Close ends the retries of calls. It does not wait for them.
func (rt *Router) Close() {
	rt.coordinator.cancel()
	rt.workers.Close()
	rt.closeOnce.Do(func() { close(rt.closing) })
}
