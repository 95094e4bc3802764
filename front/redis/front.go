// Package redis serves tables of model records to Redis's clients. A key is a hash key, a string is
// the record with the empty sort key, and the fields of a hash are the other records.
//
//	link ─► session ─► command ─► request ─► batch ─► gate
//	bytes   parses     checks     is steps   has one kv.Edit or kv.Inspect for each key
//
// One goroutine serves a connection. The commands on keys (strings.go, hashes.go, keys.go) only
// translate arguments into operations of package kv/object, and their results into replies; what the
// operations do is decided at the shard's leader. batch.go says which commands run together. Those on
// several keys, EXEC (multi.go) and pipelines (pipeline.go) run as a kv.Transaction (atomic.go). Scripts
// (scripts.go) and commands like RENAME (rename.go) run on copies of their keys (view.go).
// The other commands are answered by the session itself.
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

// Options of a Front.
type Options struct {
	Gate   *gate.Gate
	Router *route.Router
	// Self is the address of this server, and Peers returns those of the other replica servers that seem alive.
	// Without them, a cursor of HSCAN goes on at this server only, and a script is known only where it was loaded.
	Self  string
	Peers func() []string
	// MaxBytes bounds the memory that the commands and replies of all connections take.
	MaxBytes   int64
	Now        func() time.Time // the cluster's time
	Log        *logrus.Entry
	Registerer prometheus.Registerer // nil keeps metrics unregistered
}

// Front is the listen.Front for Redis's clients. It should be the last of a port, so that the methods
// of HTTP are not taken for inline commands.
type Front struct {
	o         Options
	budget    *admission.Budget
	throttle  *obs.Throttle
	spinners  socket.Spinners
	spares    sync.Pool // of *spares
	cursors   cursors
	scripts   scriptCache
	queues    jobQueues
	convoys   convoys
	incidents incidents
	relay     relay
	keyspace  cached.Value[keyspace]
	started   time.Time

	lastID, connected atomic.Int64
	calls             []callCounter // by command.index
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

// New makes the front.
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

// Match implements listen.Front. An inline command is recognised by the beginning of its name.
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

// Close implements listen.Front. An estimate of the keyspace ends by itself, once the gate is closed.
func (f *Front) Close(context.Context) error {
	f.queues.interpreters.close()
	return nil
}
