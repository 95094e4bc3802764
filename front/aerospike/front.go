// Package aerospike serves Aerospike's clients on the ports of replica servers. It
// translates between their protocol (idl/aerospike) and the language of the store (kv).
//
//	namespace             a table of model bins
//	partition, of 4096    16 slots: a range, whatever the shards of the table
//	record                one record, stored under slot and digest, see kv/bins/row
//	master of a partition the leader of its shard
//
// These clients learn who leads from each node itself, once a second (view.go, info.go),
// and no answer sends them elsewhere. A request for a partition that another node leads is
// passed on to that one, or held while nobody leads it (forward.go, relay.go).
//
// A connection has one request at a time. Its goroutine reads it (session.go), lets it or
// the commands that it is made of through the gate (command.go, batch.go, query.go), and
// writes the answer.
package aerospike

import (
	"context"
	"crypto/tls"
	"net"
	"sync"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
)

// Options of a Front. All fields are needed but TLS.
type Options struct {
	Gate    *gate.Gate
	Guard   *auth.Guard
	NodeID  int64
	Address string // for clients, host:port
	Cluster string
	// Peers are the other replica servers that seem alive.
	Peers func() []Peer
	// EditIndexes changes the secondary indexes of a table, which must not keep what it is given.
	EditIndexes func(table string, edit func([]setting.Index) ([]setting.Index, error)) error
	// Change changes the rules of who may do what, for whoever may do that.
	Change func(auth.Change) error
	// Modules are the sources of user-defined functions by file name, as this node knows them.
	Modules func() map[string]string
	// PutModule stores one for the whole cluster. An empty source removes it.
	PutModule func(file, source string) error
	// Refresh makes this node look for changes of the catalog now. It does not wait.
	Refresh func()
	// JobsDir is a directory of this front's own. It is made when it is needed.
	JobsDir string
	// Rules asks the metas for the latest ones, without hashes.
	Rules func() (*auth.Rules, error)
	// TLS is how connections to the others begin; nil: plain.
	TLS *tls.Config
	// MaxBytes bounds the memory of requests and answers.
	MaxBytes int64
	Log      *logrus.Entry
}

// Peer is another node.
type Peer struct {
	NodeID  int64
	Address string // for clients
}

// Front is a listen.Front.
type Front struct {
	o        Options
	budget   *admission.Budget
	throttle *obs.Throttle
	commands sync.Pool // of *command
	views    views
	relay    relay
	watches  watches
	jobs     jobs
	resolver *resolver

	plans     plans
	functions functions
}

// New makes a front.
func New(o Options) *Front {
	f := &Front{o: o, budget: admission.NewBudget(o.MaxBytes), throttle: obs.NewThrottle(logInterval)}
	f.views.node = nodeName(o.NodeID)
	f.relay = relay{tls: o.TLS, idle: map[string][]*link{}}
	f.jobs.dir, f.jobs.log = o.JobsDir, o.Log
	f.jobs.removeOldMarks()
	f.plans.texts = map[planID]string{}
	f.functions.init()
	f.watches = watches{relay: &f.relay, known: map[string]*watch{}}
	f.commands.New = func() any {
		c := new(command)
		c.pass.Bind(o.Gate, c)
		return c
	}
	f.resolver = startResolver(f)
	return f
}

// Match implements listen.Front.
func (f *Front) Match(first []byte) bool { return aerospike.Detect(first) }

// Open implements listen.Front.
func (f *Front) Open(nc net.Conn, first []byte) listen.Session { return newSession(f, nc, first) }

// Close implements listen.Front. Connections of clients end by themselves.
func (f *Front) Close(context.Context) error {
	f.resolver.close()
	f.jobs.close()
	f.watches.close()
	f.relay.close()
	return nil
}
