package oxia

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
)

// Caller reaches other servers. rpc.Pool is one.
type Caller interface {
	Call(ctx context.Context, addr, name string, arg, result frame.Message) error
	CallPartition(ctx context.Context, addr string, h frame.Header, arg, result frame.Message) error
}

const (
	// routeLife is how long a cached route counts as current.
	routeLife = 250 * time.Millisecond
	// metaTimeout bounds one question to one meta server.
	metaTimeout = time.Second
)

// namespace is a table as clients must know it.
type namespace struct {
	name    string
	order   setting.KeyOrder
	python  setting.PythonShards
	table   int32      // 0: there is no such table
	leaders []string   // of each partition; "" = none known
	others  [][]string // servers with a further replica of it, that live
}

// listed is what is known of a table before its routes are.
type listed struct {
	ID       int32
	Name     string
	settings setting.Values // only those that are fixed at creation are current
}

var (
	errNoNamespace = errors.New("there is no such namespace")
	errNoMeta      = errors.New("no meta server answers")
)

// routes caches the routing information of namespaces, which it fetches from the meta servers.
// While none of them answers, their last answer stays in use. It is safe for concurrent use.
type routes struct {
	pool  Caller
	metas func() []string
	self  string              // address of this server
	local func() []gate.Table // the ordered tables with a replica here
	// replicated returns one of those by its id, or nil.
	replicated func(id int32) *gate.Description

	answering atomic.Int32 // the meta server that answered last

	names cached[map[int32]listed] // all ordered tables

	mu     sync.Mutex
	tables map[int32]*cached[namespace]
}

func newRoutes(o Options) *routes {
	r := &routes{pool: o.Pool, metas: o.KnownMetas, self: o.Self, tables: map[int32]*cached[namespace]{}}
	r.local = func() []gate.Table { return o.Gate.Tables(setting.ModelOrdered) }
	r.replicated = o.Gate.Replicated
	r.names.fetch = r.fetchNames
	return r
}

// byName returns a namespace as of now, give or take maxAge. Errors wrap errNoNamespace or
// errNoMeta, or are those of ctx.
func (r *routes) byName(ctx context.Context, name string, maxAge time.Duration) (namespace, error) {
	for range 2 { // the name may have passed to another table, which the first try finds out
		t, err := r.lookup(ctx, func(_ int32, n string) bool { return n == name })
		if err != nil {
			return namespace{}, err
		}
		route := r.route(t.ID)
		n, err := route.fresh(ctx, maxAge)
		if failed := route.failure(); err == nil && failed != nil && r.renamed(t.ID, name) {
			return namespace{}, failed
		}
		if err != nil || n.name == name {
			return n, err
		}
		maxAge = 0
	}
	return namespace{}, errNoNamespace
}

// renamed reports whether this node has the table under another name. While no meta server answers,
// it still hears of renames from other replica servers, and the cached routes do not.
func (r *routes) renamed(table int32, name string) bool {
	return slices.ContainsFunc(r.local(), func(t gate.Table) bool { return t.ID == table && t.Name != name })
}

// byShard returns the namespace of a shard, or errNoNamespace if the table or the partition does
// not exist. It is on the path of forwarded requests, so it accepts a cached route and refreshes it
// in the background; see cached.recent.
func (r *routes) byShard(ctx context.Context, shard shardID) (n namespace, err error) {
	n, ok := r.ofReplica(shard.table())
	if !ok {
		n, err = r.byTable(ctx, shard.table())
	}
	if err == nil && (n.table == 0 || !shard.whole() && int(shard.partition()) >= len(n.leaders)) {
		return namespace{}, errNoNamespace
	}
	return n, err
}

func (r *routes) byTable(ctx context.Context, id int32) (namespace, error) {
	r.mu.Lock()
	route := r.tables[id]
	r.mu.Unlock()
	if route == nil { // numbers that people make up must not fill the memory
		if _, err := r.tableOf(ctx, id); err != nil {
			return namespace{}, err
		}
		route = r.route(id)
	}
	return route.recent(ctx, routeLife)
}

// ofReplica returns a namespace that has a replica here, without waiting for the meta servers: clients
// turn to this server when another stops, whether those are up or not. Until they have answered, it names no servers.
func (r *routes) ofReplica(id int32) (namespace, bool) {
	t := r.replicated(id)
	if t == nil || t.Settings.Model != setting.ModelOrdered {
		return namespace{}, false
	}
	if names := r.names.last(); names != nil && names[id].ID == 0 && r.names.failure() == nil {
		return namespace{}, false // it has been dropped, or is newer than the list
	}
	n, known := r.route(id).peek(routeLife)
	if !known {
		n = namespace{
			order: t.Settings.KeyOrder, python: t.Settings.PythonShards, table: id,
			leaders: make([]string, t.PartitionCount), others: make([][]string, t.PartitionCount),
		}
	}
	n.name = t.Name
	return n, true
}

// route returns the cache entry of a table, creating it if needed. Callers must first check that
// the table exists, or arbitrary ids from clients would grow the map.
func (r *routes) route(table int32) *cached[namespace] {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tables[table] == nil {
		r.tables[table] = &cached[namespace]{fetch: func() (namespace, error) { return r.fetchNamespace(table) }}
	}
	return r.tables[table]
}

// fetchNamespace fetches the routes of a table. The meta servers are queried by name, so if the
// answer has another table id, the names are refreshed and the query is repeated once. For a table
// that is gone it drops the cache entry and returns a zero namespace without an error.
func (r *routes) fetchNamespace(table int32) (namespace, error) {
	ctx := context.Background()
	for range 2 {
		t, err := r.tableOf(ctx, table)
		var n namespace
		if err == nil {
			n, err = r.query(t.Name)
			n.order, n.python = t.settings.KeyOrder, t.settings.PythonShards
		}
		if n.table == table || errors.Is(err, errNoMeta) {
			return n, err
		}
		if _, err := r.names.fresh(ctx, 0); err != nil {
			return namespace{}, err
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.tables, table)
	return namespace{}, nil
}

// query asks the meta servers for the leader and the followers of each partition of a table.
func (r *routes) query(name string) (n namespace, err error) {
	q, resp := admin.NewQueryCfgRequest(), admin.NewQueryCfgResponse()
	q.AppName = name
	if err := r.askMetas(frame.RPCQueryConfig, q, resp, func() code.Code { return resp.Err.Code() }); err != nil {
		return n, err
	}
	n = namespace{name: name, table: resp.AppID, leaders: make([]string, resp.PartitionCount), others: make([][]string, resp.PartitionCount)}
	for _, p := range resp.Partitions {
		if p.Pid == nil || p.Pid.PartitionIndex < 0 || int(p.Pid.PartitionIndex) >= len(n.leaders) {
			continue
		}
		i := p.Pid.PartitionIndex
		n.leaders[i] = addressOf(p.HpPrimary, p.Primary)
		for at, a := range p.Secondaries {
			var host *base.HostPort
			if at < len(p.HpSecondaries) {
				host = p.HpSecondaries[at]
			}
			n.others[i] = append(n.others[i], addressOf(host, a))
		}
	}
	return n, nil
}

// addressOf prefers a server's host name to its IP address. It returns "" if both are unset.
func addressOf(host *base.HostPort, addr *base.RPCAddress) string {
	switch {
	case !host.IsZero():
		return host.String()
	case !addr.IsZero():
		return addr.String()
	}
	return ""
}

// tableOf finds an ordered table.
func (r *routes) tableOf(ctx context.Context, table int32) (listed, error) {
	return r.lookup(ctx, func(id int32, _ string) bool { return id == table })
}

// lookup finds the ordered table for which is returns true. Clients treat errNoNamespace as final,
// so it is returned only after a successful fetch that began during this call, never from the
// cache.
func (r *routes) lookup(ctx context.Context, is func(id int32, name string) bool) (listed, error) {
	if t, ok := firstOf(r.names.last(), is); ok {
		return t, nil
	}
	names, err := r.names.fresh(ctx, 0)
	if t, ok := firstOf(names, is); ok {
		return t, nil
	}
	if err = cmp.Or(err, r.names.failure()); err == nil {
		return listed{}, errNoNamespace
	}
	for _, t := range r.local() { // meta servers without a majority list no tables, but name leaders
		if here := r.replicated(t.ID); here != nil && is(t.ID, t.Name) {
			return listed{t.ID, t.Name, here.Settings}, nil
		}
	}
	return listed{}, err
}

func firstOf(names map[int32]listed, is func(int32, string) bool) (listed, bool) {
	for id, t := range names {
		if is(id, t.Name) {
			return t, true
		}
	}
	return listed{}, false
}

// fetchNames asks for the names of all ordered tables.
func (r *routes) fetchNames() (map[int32]listed, error) {
	q, resp := admin.NewConfigurationListAppsRequest(), admin.NewConfigurationListAppsResponse()
	q.Status = admin.AppStatus_AS_AVAILABLE
	if err := r.askMetas(frame.RPCListApps, q, resp, func() code.Code { return resp.Err.Code() }); err != nil {
		return nil, err
	}
	out := map[int32]listed{}
	for _, t := range resp.Infos {
		if v, _ := setting.Parse(t.Envs); v.Model == setting.ModelOrdered { // what does not parse keeps its default
			out[t.AppID] = listed{t.AppID, t.AppName, v}
		}
	}
	return out, nil
}

// askMetas tries each meta server once, starting with the one that last succeeded. verdict extracts
// the error code from result after a call.
func (r *routes) askMetas(name string, arg, result frame.Message, verdict func() code.Code) error {
	var failures []error
	first, metas := int(r.answering.Load()), r.metas()
	for i := range metas {
		at := (first + i) % len(metas)
		addr := metas[at]
		bounded, cancel := context.WithTimeout(context.Background(), metaTimeout)
		err := r.pool.Call(bounded, addr, name, arg, result)
		cancel()
		if err == nil {
			switch c := verdict(); c {
			case code.OK:
				r.answering.Store(int32(at))
				return nil
			case code.ObjectNotFound:
				return errNoNamespace
			default:
				err = fmt.Errorf("%v", c)
			}
		}
		failures = append(failures, fmt.Errorf("meta server %s: %w", addr, err))
	}
	return fmt.Errorf("%w: %w", errNoMeta, errors.Join(failures...))
}
