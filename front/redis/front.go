// Package redis serves tables of model records to Redis's clients. A key is a hash key, a string is
// the record with the empty sort key, and the fields of a hash are the other records.
//
//	link ─► session ─► command ─► request ─► batch ─► gate
//	bytes   parses     checks     is steps   has one kv.Edit or kv.Inspect for each key
//
// One goroutine serves a connection. The commands on keys (strings.go, hashes.go, keys.go) only
// translate arguments into operations of package kv/object, and their results into replies; what the
// operations do is decided at the shard's leader. batch.go says which commands run together, and
// multi.go has the transactions. The other commands are answered by the session itself.
package redis

import (
	"bytes"
	"context"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/replica/gate"
)

// Options of a Front.
type Options struct {
	Gate *gate.Gate
	// MaxBytes bounds the memory that the commands and replies of all connections take.
	MaxBytes   int64
	Now        func() time.Time // the cluster's time
	Log        *logrus.Entry
	Registerer prometheus.Registerer // nil keeps metrics unregistered
}

// Front is the listen.Front for Redis's clients. It should be the last of a port, so that the methods
// of HTTP are not taken for inline commands.
type Front struct {
	o        Options
	budget   *admission.Budget
	throttle *obs.Throttle
	cursors  cursors
	started  time.Time

	lastID, connected atomic.Int64
	calls             []prometheus.Counter // by command.index
	closed            *prometheus.CounterVec
}

// New makes the front.
func New(o Options) *Front {
	f := &Front{
		o: o, budget: admission.NewBudget(o.MaxBytes), throttle: obs.NewThrottle(10 * time.Second), started: time.Now(),
		closed: obs.Counters(o.Registerer, "arion_redis_connections_closed_total", "Connections of Redis's clients that the server has closed, by reason.", "reason"),
	}
	calls := obs.Counters(o.Registerer, "arion_redis_commands_total", "Commands received from Redis's clients, by name.", "command")
	for _, c := range commands {
		f.calls = append(f.calls, calls.WithLabelValues(c.name))
	}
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

// Close implements listen.Front. Nothing runs beside the sessions.
func (*Front) Close(context.Context) error { return nil }
