// Package route delivers a request to the leader of its shard, where the gate admits it:
//
//	Call ─► find the table ─► leads here? ─┬─► yes ─────────────────────► gate.Pass
//	              ▲                        └─► no ─► Link ─► leader ────► gate.Pass
//	              └────────────── pause, if nothing was applied ◄─────────────┘
//
// The only entry point is the Call (call.go). A front whose clients have no routing information fills one in
// directly. A front whose clients route their own requests tries a gate.Pass first, and uses CallFor to turn
// a rejected request into a Call (caller.go, replay.go).
//
// catalog.go and routes.go look up tables, leaders.go finds leaders, and retry.go decides when to retry.
// remote.go and wire.go forward a Call to another server, and execution.go runs it through the gate, locally
// or remotely. Fronts can send their own requests over the same links (ask.go). A transaction across hash
// keys is a series of Calls (transact.go). See docs/design/0038-forwarding.md.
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

// Options configures a Router. All fields except TxnTimeout are required.
type Options struct {
	Gate       *gate.Gate
	Host       *host.Host
	Node       int64  // this node's ID
	Address    string // this node's address
	Cluster    Cluster
	Peers      Peers
	Registerer prometheus.Registerer
	// TxnTimeout is how long a transaction without a deadline is retried. It is also a lower bound on how long a
	// leader's reply is awaited. 0 means RetryTimeout.
	TxnTimeout time.Duration
}

// A Router runs the calls of all fronts on a replica server, and the calls that other servers forward to it.
// It is safe for concurrent use.
type Router struct {
	gate       *gate.Gate
	host       *host.Host
	retries    [retryBudgets]retry.Budget
	directory  directory
	peers      Peers
	tables     *catalog
	delegates  auth.Delegates
	remotes    sync.Pool // of *remote
	calls      sync.Pool // of *Call, for CallFor
	topics     sync.Map  // see Answer
	closing    chan struct{}
	closeOnce  sync.Once
	forwarded  prometheus.Counter
	txnTimeout time.Duration
	ids        *kv.IDSource

	coordinator *coordinator
	workers     workers.Pool
}

// New returns a Router. Close it after the fronts and before the gate.
func New(o Options) *Router {
	rt := &Router{
		gate: o.Gate, host: o.Host, peers: o.Peers, closing: make(chan struct{}),
		txnTimeout: cmp.Or(o.TxnTimeout, RetryTimeout),
		directory:  directory{self: o.Node, cluster: o.Cluster, local: o.Host.Each},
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

// TxnTimeout returns how long a transaction without a deadline is retried.
func (rt *Router) TxnTimeout() time.Duration { return rt.txnTimeout }

// Go runs a task that coordinates a transaction. It uses a pooled goroutine, whose stack has already grown to
// the necessary size.
func (rt *Router) Go(task func()) { rt.workers.Go(task) }

// Close stops all calls from retrying. It does not wait for them to finish.
func (rt *Router) Close() {
	rt.coordinator.cancel()
	rt.workers.Close()
	rt.closeOnce.Do(func() { close(rt.closing) })
}
