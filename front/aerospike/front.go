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
// handed to the router, which forwards it or holds it while nobody leads (forward.go).
//
// A connection has one request at a time. Its goroutine reads it (session.go), lets it or
// the commands that it is made of through the gate (command.go, batch.go, query.go), and
// writes the answer.
//
// The type of a frame and the fields of its message decide where it is handled:
//
//	one record               command.go, form.go (validation), reply.go
//	batch                    batch.go, which makes a command of each row
//	scan, index query        query.go, find.go
//	expressions as text      text.go, explain.go and estimate.go (the plan of a query), package ael
//	Lua function             function.go, aggregate.go, package udf
//	background query         job.go, plan.go, jobwrite.go, jobresume.go, jobstatus.go
//	transaction              txn.go; resolver.go finishes abandoned ones
//	forms of older clients   oldforms.go
//	info (text) command      info.go, namespaces.go, index.go, module.go, truncate.go, config.go, stable.go, xdr.go
//	statistics               figures.go, sets.go, indexcounts.go, from census.go and traffic.go
//	login, users and roles   admin.go, users.go, roles.go
//
// Servers ask each other the info commands named "arion-...", through the gate (peers.go).
//
// Functions that return a uint8 return a result code for the client. An error from a request
// handler, in contrast, closes the connection.
package aerospike

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/cached"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/route"
)

// Options of a Front. All fields are needed but TLS and Env.
type Options struct {
	Gate      *gate.Gate
	Router    *route.Router
	Inventory *inventory.Inventory
	Guard     *auth.Guard
	NodeID    int64
	Address   string // for clients, host:port
	Cluster   string
	// Peers are the other replica servers that seem alive.
	Peers func() []Peer
	// EditIndexes replaces the secondary indexes of a table by the result of edit, which must not
	// retain its argument.
	EditIndexes func(who *auth.Caller, table string, edit Edit[setting.Index]) error
	// EditDuplications is the same for its duplications.
	EditDuplications func(who *auth.Caller, table string, edit Edit[setting.Duplication]) error
	// SetSetting changes one setting of a table of model bins.
	SetSetting func(who *auth.Caller, table, name, value string) error
	// Change applies a change to users or roles. The front has checked the caller's rights.
	Change func(acl.Change) error
	// Modules are the sources of user-defined functions by file name, as this node knows them.
	Modules func() map[string]string
	// PutModule stores one for the whole cluster. An empty source removes it.
	PutModule func(file, source string) error
	// Refresh makes this node look for changes of the catalog now. It does not wait.
	Refresh func()
	// JobsDir holds the files of background jobs, and is created on demand. It must survive
	// restarts and contain nothing else, because old files in it are deleted.
	JobsDir string
	// Rules fetches the current access rules, without password hashes, from the meta servers.
	Rules func() (*acl.Rules, error)
	// TLS is how connections to the others begin; nil: plain.
	TLS *tls.Config
	// Env supplies the network; the zero value is the real one.
	Env env.Env
	// MaxBytes bounds the memory of requests and answers.
	MaxBytes int64
	Log      *logrus.Entry
}

// Peer is another node.
type Peer struct {
	NodeID  int64
	Address string // for clients
}

// Front is the listen.Front of the Aerospike protocol. It holds the state that connections share.
type Front struct {
	o        Options
	budget   *admission.Budget
	throttle *obs.Throttle
	commands sync.Pool // of *command
	views    views
	catalog  cached.Value[[]*route.Description]       // all tables of the cluster
	forward  func(context.Context, *route.Call) error // Router.Do, but in tests
	// ask sends an info command to another server and returns its answer. It is askServer, but in tests.
	ask      func(address, command string, until time.Time) (string, error)
	watches  watches
	jobs     jobs
	resolver *resolver

	txnTables txnTables

	plans     plans
	functions functions
	texts     textCache
	built     perTable[builtIndexes]
	indexWait time.Duration // defaultIndexWait, except in tests

	started  time.Time
	clients  clients
	traffic  perTable[tally]
	censuses censuses
}

// perTable has a value for each table. The zero perTable is ready.
type perTable[T any] struct {
	mu      sync.Mutex
	byTable map[int32]*T
}

// of returns the value of a table. When it creates one, it forgets those of tables that have left the node.
func (p *perTable[T]) of(local *inventory.Inventory, table int32, create func() *T) *T {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byTable[table] == nil {
		kept := map[int32]*T{table: create()}
		for id, old := range p.byTable {
			if local.Replicated(id) != nil {
				kept[id] = old
			}
		}
		p.byTable = kept
	}
	return p.byTable[table]
}

// New returns a Front and starts its transaction resolver and its unfinished jobs, which run until Close.
func New(o Options) *Front {
	f := &Front{o: o, budget: admission.NewBudget(o.MaxBytes), throttle: obs.NewThrottle(logInterval), started: time.Now()}
	f.views.node = nodeName(o.NodeID)
	f.views.now.peersGeneration = firstPeersGeneration
	f.forward, f.ask = o.Router.Do, f.askServer
	f.catalog.Fetch = func() ([]*route.Description, error) { return o.Router.AllTables(context.Background()) }
	f.indexWait = defaultIndexWait
	f.jobs.dir, f.jobs.log = o.JobsDir, o.Log
	f.jobs.removeOldMarks()
	f.plans.texts = map[planID]string{}
	f.functions.init()
	f.watches = watches{tls: o.TLS, connect: o.Env.DialTimeout, known: map[string]*watch{}}
	f.commands.New = func() any {
		c := new(command)
		c.pass.Bind(o.Gate, c)
		return c
	}
	o.Router.Answer(infoTopic, f.answerServer)
	f.resolver = startResolver(f)
	f.jobs.resume(f.restoreJob)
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
	f.censuses.close()
	f.watches.close()
	return nil
}
