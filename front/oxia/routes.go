package oxia

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
)

// Caller reaches other servers. rpc.Pool is one.
type Caller interface {
	Call(ctx context.Context, addr, name string, arg, result frame.Message) error
	CallPartition(ctx context.Context, addr string, h frame.Header, arg, result frame.Message) error
}

const (
	// routeLife is for how long an answer of the meta servers serves all who ask.
	routeLife = 250 * time.Millisecond
	// doubtLife is the same while an answer has proved wrong.
	doubtLife = 25 * time.Millisecond
	// metaTimeout bounds one question to one meta server.
	metaTimeout = 2 * time.Second
)

// namespace is a table as clients must know it.
type namespace struct {
	table   int32
	leaders []string   // of each partition; "" = none known
	others  [][]string // servers with a further replica of it, that live
}

var (
	errNoNamespace = errors.New("there is no such namespace")
	errNoMeta      = errors.New("no meta server answers")
)

// routes knows who leads which shard, by asking the meta servers.
type routes struct {
	pool  Caller
	metas []string
	self  string // address of this server

	doubted atomic.Int64 // when an answer was last found wrong, in Unix nanoseconds

	mu     sync.Mutex
	known  map[string]*route
	tables map[int32]string // names of ordered tables

	looking sync.Mutex // held while somebody asks for all tables
	looked  time.Time
}

// route is the last answer about a namespace.
type route struct {
	mu sync.Mutex // held while somebody asks
	at time.Time
	namespace
	err error
}

func newRoutes(o Options) *routes {
	return &routes{pool: o.Pool, metas: o.Metas, self: o.Self, known: map[string]*route{}, tables: map[int32]string{}}
}

// find returns a namespace as of now, give or take routeLife. Errors wrap errNoNamespace
// or errNoMeta.
func (r *routes) find(ctx context.Context, name string) (namespace, error) {
	r.mu.Lock()
	found := r.known[name]
	if found == nil {
		found = &route{}
		r.known[name] = found
	}
	r.mu.Unlock()
	found.mu.Lock()
	defer found.mu.Unlock()
	if time.Since(found.at) < r.life() {
		return found.namespace, found.err
	}
	n, err := r.ask(ctx, name)
	if errors.Is(err, errNoMeta) && errors.Is(ctx.Err(), context.Canceled) { // this caller has left, which says nothing to the next
		return n, err
	}
	found.namespace, found.err, found.at = n, err, time.Now()
	if errors.Is(found.err, errNoNamespace) {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.known, name) // names that people make up must not fill the memory
	}
	return found.namespace, found.err
}

// doubt says that a leader did not answer, so that there may be another soon.
func (r *routes) doubt() { r.doubted.Store(time.Now().UnixNano()) }

func (r *routes) life() time.Duration {
	if time.Since(time.Unix(0, r.doubted.Load())) < patience {
		return doubtLife
	}
	return routeLife
}

// leader is the address of whoever leads a shard; "" if that is not known.
func (r *routes) leader(ctx context.Context, shard shardID) string {
	name, err := r.nameOf(ctx, shard.table())
	if err != nil {
		return ""
	}
	n, err := r.find(ctx, name)
	if err != nil || n.table != shard.table() || int(shard.partition()) >= len(n.leaders) {
		return ""
	}
	return n.leaders[shard.partition()]
}

func (r *routes) ask(ctx context.Context, name string) (n namespace, err error) {
	if ordered, err := r.lookup(ctx, func(_ int32, ordered string) bool { return ordered == name }); err != nil || !ordered {
		return n, cmp.Or(err, errNoNamespace)
	}
	q, resp := admin.NewQueryCfgRequest(), admin.NewQueryCfgResponse()
	q.AppName = name
	if err := r.call(ctx, frame.RPCQueryConfig, q, resp, func() code.Code { return resp.Err.Code() }); err != nil {
		return n, err
	}
	n = namespace{table: resp.AppID, leaders: make([]string, resp.PartitionCount), others: make([][]string, resp.PartitionCount)}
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

// addressOf is that of a server: its host if it is told; "" for none.
func addressOf(host *base.HostPort, addr *base.RPCAddress) string {
	switch {
	case !host.IsZero():
		return host.String()
	case !addr.IsZero():
		return addr.String()
	}
	return ""
}

// nameOf is the name of an ordered table.
func (r *routes) nameOf(ctx context.Context, table int32) (name string, err error) {
	known, err := r.lookup(ctx, func(id int32, of string) bool {
		if id == table {
			name = of
		}
		return id == table
	})
	if err == nil && !known {
		err = errNoNamespace
	}
	return name, err
}

// lookup looks for an ordered table, and for new ones if it is not known.
func (r *routes) lookup(ctx context.Context, is func(id int32, name string) bool) (bool, error) {
	if r.has(is) {
		return true, nil
	}
	r.looking.Lock()
	defer r.looking.Unlock()
	if r.has(is) || time.Since(r.looked) < routeLife {
		return r.has(is), nil
	}
	tables, err := r.ordered(ctx)
	if err != nil {
		return false, err
	}
	r.mu.Lock()
	r.tables = tables
	r.mu.Unlock()
	r.looked = time.Now()
	return r.has(is), nil
}

func (r *routes) has(is func(id int32, name string) bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, name := range r.tables {
		if is(id, name) {
			return true
		}
	}
	return false
}

// ordered asks for the names of all ordered tables.
func (r *routes) ordered(ctx context.Context) (map[int32]string, error) {
	q, resp := admin.NewConfigurationListAppsRequest(), admin.NewConfigurationListAppsResponse()
	q.Status = admin.AppStatus_AS_AVAILABLE
	if err := r.call(ctx, frame.RPCListApps, q, resp, func() code.Code { return resp.Err.Code() }); err != nil {
		return nil, err
	}
	out := map[int32]string{}
	for _, t := range resp.Infos {
		if v, _ := setting.Parse(t.Envs); v.Model == setting.ModelOrdered { // what does not parse keeps its default
			out[t.AppID] = t.AppName
		}
	}
	return out, nil
}

// call asks one meta server after the other until one knows.
func (r *routes) call(ctx context.Context, name string, arg, result frame.Message, verdict func() code.Code) error {
	var failures []error
	for _, addr := range r.metas {
		bounded, cancel := context.WithTimeout(ctx, metaTimeout)
		err := r.pool.Call(bounded, addr, name, arg, result)
		cancel()
		if err == nil {
			switch c := verdict(); c {
			case code.OK:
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
