// Package redis serves tables of the records model over the Redis protocol. A Redis key maps to a hash key. A
// string is the record with the empty sort key, and the fields of a hash are the other records.
//
//	link ─► session ─► command ─► request ─► batch ─► gate
//	bytes   parses     checks     is steps   has one kv.Edit or kv.Inspect for each key
//
// Each connection is served by one goroutine. The commands on keys (strings.go, hashes.go, keys.go) only
// translate arguments to operations of package kv/object, and the results to replies. The shard's leader
// executes the operations. batch.go decides which commands run together. Multi-key commands, EXEC (multi.go)
// and pipelines (pipeline.go) run as a kv.Transaction (atomic.go). Scripts (scripts.go) and commands such as
// RENAME (rename.go) run on copies of their keys (view.go). The session answers all other commands itself.
package redis

import (
	"bytes"
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/cached"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/socket"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/route"
)

// Options configures a Front.
type Options struct {
	Gate   *gate.Gate
	Router *route.Router
	// Self is this server's address, and Peers returns the addresses of the other replica servers that appear
	// to be alive. If they are not set, an HSCAN cursor can only be continued on this server, and a script is
	// only available on the server that loaded it.
	Self  string
	Peers func() []string
	// MaxBytes limits the total memory used by the commands and replies of all connections.
	MaxBytes   int64
	Now        func() time.Time // returns the cluster time
	Log        *logrus.Entry
	Registerer prometheus.Registerer // if nil, metrics are not registered
}

// Front is the listen.Front for Redis clients. It should be the last front on a port, so that HTTP methods
// such as GET are not mistaken for inline commands.
type Front struct {
	o         Options
	budget    *admission.Budget
	throttle  *obs.Throttle
	spinners  socket.Spinners
	spares    sync.Pool // pool of *spares
	cursors   cursors
	scripts   scriptCache
	queues    jobQueues
	merger    txnMerger
	incidents incidents
	relay     relay
	keyspace  cached.Value[keyspace]
	started   time.Time

	lastID, connected atomic.Int64
	calls             []callCounter // indexed by command.index
	closed            *prometheus.CounterVec
}

// callCounter counts the calls of a command, for the metrics and for INFO.
type callCounter struct {
	metric prometheus.Counter
	total  atomic.Int64
}

func (c *callCounter) Inc() {
	c.metric.Inc()
	c.total.Add(1)
}

// New returns a Front with the given options.
func New(o Options) *Front {
	f := &Front{
		o: o, budget: admission.NewBudget(o.MaxBytes), throttle: obs.NewThrottle(10 * time.Second), started: time.Now(),
		closed: obs.Counters(o.Registerer, "arion_redis_connections_closed_total",
			"Redis client connections closed by the server, by reason.", "reason"),
	}
	calls := obs.Counters(o.Registerer, "arion_redis_commands_total", "Commands received from Redis clients, by name.",
		"command")
	f.calls = make([]callCounter, len(commands))
	for i, c := range commands {
		f.calls[i].metric = calls.WithLabelValues(c.name)
	}
	f.cursors.init(&f.o)
	f.keyspace.Fetch = f.estimateKeyspace
	o.Router.Answer(cursorTopic, f.cursors.answer)
	f.scripts.init(&f.o)
	f.queues.interpreters.init()
	f.incidents.init(o.Registerer)
	o.Router.Answer(runScriptTopic, f.runRelayed)
	return f
}

// Match implements listen.Front. It accepts a RESP array, or an inline command whose first bytes match a
// known command name.
func (f *Front) Match(first []byte) bool {
	if first[0] == '*' {
		return true
	}
	name, whole := bytes.ToLower(first), false
	if end := bytes.IndexAny(name, " \r\n"); end >= 0 {
		name, whole = name[:end], true
	}
	for _, c := range commands {
		if c.name == string(name) || !whole && strings.HasPrefix(c.name, string(name)) {
			return true
		}
	}
	return false
}

// Open implements listen.Front.
func (f *Front) Open(nc net.Conn, first []byte) listen.Session { return newSession(f, nc, first) }

// Close implements listen.Front. It does not wait for a running keyspace estimate, which stops on its own
// when the gate is closed.
func (f *Front) Close(context.Context) error {
	f.queues.interpreters.close()
	return nil
}
