// Package route finds out who leads which partition: it asks the meta servers
// and keeps what they said until an error proves it stale.
//
// Table caches the routing of one table as an immutable Snapshot, which calls read without a lock.
// There is no periodic refresh. Metas sends both routing queries and administrative calls;
// inquiry.go implements their failover between meta servers, and members.go finds those that have
// replaced the ones that the client was given. identity.go keeps the client with one cluster.
package route

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
)

const (
	// hedgeAfter is how long one meta server may think before another is asked too.
	hedgeAfter = 300 * time.Millisecond
	// maxMetas bounds the list against referrals that never end.
	maxMetas = 64

	// The pause between two rounds over all servers doubles from the first to the second.
	pauseMin = 20 * time.Millisecond
	pauseMax = 500 * time.Millisecond
)

// Metas is the set of meta servers, in the order to ask them.
type Metas struct {
	pool *mux.Pool

	mu    sync.Mutex
	addrs []string
	first int // the one that answered last

	// See members.go.
	given   int           // the first so many of addrs came from the caller, and stay
	servers []string      // some replica servers
	trouble chan struct{} // signalled when a meta server has failed

	// See identity.go.
	cluster int64            // 0 = not known yet
	final   bool             // the client stays with this cluster
	pinned  bool             // the caller has named the cluster
	claims  map[string]claim // by address, of the servers that have named their cluster
}

// NewMetas makes the set; addrs must not be empty.
func NewMetas(pool *mux.Pool, addrs []string) *Metas {
	return &Metas{
		pool: pool, addrs: slices.Clone(addrs), given: len(addrs), trouble: make(chan struct{}, 1),
		claims: map[string]claim{},
	}
}

// Known lists the servers without asking any, the preferred one first.
func (m *Metas) Known() []string { return m.order() }

// order lists the servers, the preferred one first.
func (m *Metas) order() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Concat(m.addrs[m.first:], m.addrs[:m.first])
}

// prefer puts addr first from now on, learning it if it is new.
func (m *Metas) prefer(addr string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if i := slices.Index(m.addrs, addr); i >= 0 {
		m.first = i
	} else if len(m.addrs) < maxMetas {
		m.addrs = append(m.addrs, addr)
		m.first = len(m.addrs) - 1
	}
}

// Call runs one administrative call on whichever meta server takes it. outcome
// reads the error from result after it was filled.
//
// A server that says it does not lead has not acted, so the next is tried. A
// connection lost midway ends a call that is not repeatable: it may have run.
func (m *Metas) Call(ctx context.Context, rpc string, arg, result frame.Message, repeatable bool, outcome func() error) error {
	q := inquiry{metas: m, request: encode(ctx, rpc, arg), once: !repeatable}
	// A server that is cut off waits for a leader as long as the caller does. These calls only read.
	q.hedge = repeatable && (rpc == frame.RPCClusterInfo || rpc == frame.RPCListApps || rpc == frame.RPCListNodes)
	q.read = func(body []byte) verdict {
		if err := wire.Decode(body, result); err != nil {
			return verdict{err: Unanswered(err), retry: repeatable}
		}
		m.noteNames(result)
		err := outcome()
		return verdict{err: err, retry: notLeading(code.Of(err))}
	}
	return q.run(ctx)
}

// Query asks for the routing of a table, with one entry per partition. A missing table is code.ObjectNotFound.
func (m *Metas) Query(ctx context.Context, table string) (*admin.QueryCfgResponse, error) {
	return m.query(ctx, &admin.QueryCfgRequest{AppName: table, WantsNumber: new(true)})
}

// QueryShards is Query with one entry per shard, if the meta servers support that. Only this form has the host names
// that the pool falls back to.
func (m *Metas) QueryShards(ctx context.Context, table string) (*admin.QueryCfgResponse, error) {
	return m.query(ctx, &admin.QueryCfgRequest{AppName: table, WantsNumber: new(true), WantsShards: new(true)})
}

func (m *Metas) query(ctx context.Context, request *admin.QueryCfgRequest) (*admin.QueryCfgResponse, error) {
	var got *admin.QueryCfgResponse
	q := inquiry{metas: m, request: encode(ctx, frame.RPCQueryConfig, request), hedge: true}
	q.read = func(body []byte) verdict {
		got = admin.NewQueryCfgResponse()
		if err := wire.Decode(body, got); err != nil {
			return verdict{err: err, retry: true}
		}
		return routingVerdict(got)
	}
	err := q.run(ctx)
	if code.Of(err) == code.HandlerNotFound { // every meta server has this call
		err = code.Errorf(code.HandlerNotFound, "the server at %s is not a meta server", strings.Join(m.order(), ", "))
	}
	if err != nil {
		return nil, err
	}
	m.noteNames(got)
	m.noteLeaders(got)
	return got, nil
}

func routingVerdict(r *admin.QueryCfgResponse) verdict {
	c := r.Err.Code()
	if c == code.OK {
		return verdict{}
	}
	v := verdict{err: &code.Error{Code: c}, retry: c.Class() != code.ClassPermanent && c != code.ObjectNotFound}
	if c == code.ForwardToOthers && len(r.Partitions) > 0 {
		v.referral = AddressOf(r.Partitions[0].Primary, r.Partitions[0].HpPrimary)
	}
	return v
}

// notLeading is true for the answers of a server that does not lead or is not ready.
func notLeading(c code.Code) bool {
	return c == code.ForwardToOthers || c == code.ServiceNotActive || c == code.UnderRecovery
}

// encode makes a request that has the time left in it, as a hint to the server.
func encode(ctx context.Context, rpc string, arg frame.Message) []byte {
	request := wire.AppendRequest(nil, rpc, arg)
	frame.SetRoute(request, frame.Route{TimeoutMS: TimeoutMS(ctx)})
	return request
}

// TimeoutMS is the time left for the header of a request, or 0 if there is no deadline. It is rounded up,
// so that a server does not give up before the caller does.
func TimeoutMS(ctx context.Context) int32 {
	at, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	return int32(min(max(0, time.Until(at).Milliseconds())+1, 1<<30))
}
