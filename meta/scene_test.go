package meta

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/notify"
	metaraft "github.com/arionkv/arion/meta/raft"
)

// scene is meta server 1 with everything around it simulated: its raft host, its group, and the
// other meta servers. The catalog is real. Server i has replica id i, node id 100+i and metaAt(i).
type scene struct {
	catalogGroup // nil: for the methods that no test reaches
	t            *testing.T
	s            *Server

	mu      sync.Mutex // orders the server's goroutines; a test goes by synctest.Wait
	changed notify.Signal
	state   *catalog.State
	members metaraft.Membership
	leader  uint64
	peers   map[string]*otherMeta // a missing one refuses connections
	steps   []string              // what was done to raft and to the catalog, in order
	known   map[uint64]string
	cluster int64
	log     uint64

	hasLog, votes, removed, closed bool
	failure, stuck, noQuorum       error

	failIn     int  // the step that fails, counted from 1,
	takeEffect bool // and whether only its answer is lost
}

// otherMeta is what another meta server answers.
type otherMeta struct {
	hangs  bool
	node   arion.NodeEndpoint
	report arion.ReplicaReport
	metas  []*arion.MetaMember
	life   arion.MetaLifeResponse
	clocks *clock.Board
	told   []int64 // log positions that were reported to it
}

func metaAt(id uint64) string { return fmt.Sprintf("meta%d:34601", id) }

// withMetas runs a test on a simulated clock, in a healthy group of n that server 1 leads.
func withMetas(t *testing.T, n uint64, test func(*testing.T, *scene)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		cfg := config.Default()
		cfg.Node.Dir, cfg.RPC.Listen, cfg.Meta.Servers = t.TempDir(), metaAt(1), nil
		c := &scene{
			t: t, state: catalog.New(), leader: 1, peers: map[string]*otherMeta{}, known: map[uint64]string{},
			members: metaraft.Membership{Index: 1, Voting: map[uint64]bool{}, NonVoting: map[uint64]bool{}},
		}
		for id := uint64(1); id <= n; id++ {
			cfg.Meta.Servers, c.members.Voting[id] = append(cfg.Meta.Servers, metaAt(id)), true
			c.must(&catalog.RecordMeta{ReplicaID: id, NodeID: c.start(id).node.NodeID, Address: metaAt(id)})
		}
		self, w := &c.peer(1).node, checkIn(t, cfg.Node.Dir)
		w.self, w.lives, w.log, w.peers = self, identity.Lives{{Number: 1}}, c.LogPosition, c
		c.s = &Server{
			cfg: cfg, log: obs.Discard(), self: self, rollback: w, replicaID: 1, raft: c, group: c, peers: c, pool: scenePool{c},
			id: identity.Identity{Lives: w.lives},
		}
		test(t, c)
	})
}

// start runs a server that has caught up and objects to nothing.
func (c *scene) start(id uint64) *otherMeta {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := &otherMeta{
		node:   arion.NodeEndpoint{NodeID: int64(100 + id), RPCAddress: metaAt(id), Role: arion.NodeRole_META, Life: 1},
		report: arion.ReplicaReport{ReplicaID: int64(id), State: arion.ReplicaState_SERVING, AppliedIndex: 1000},
		life:   arion.MetaLifeResponse{Err: base.ErrorCodeOf(code.OK)},
	}
	c.peers[metaAt(id)] = p
	return p
}

func (c *scene) peer(id uint64) *otherMeta { return c.peers[metaAt(id)] }

func (c *scene) stop(ids ...uint64) {
	for _, id := range ids {
		delete(c.peers, metaAt(id))
	}
}

// set changes the scene while a goroutine of the server runs.
func (c *scene) set(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

func (c *scene) must(commands ...catalog.Command) {
	for _, cmd := range commands {
		var r catalog.Result
		c.set(func() { c.state, r = c.state.Apply(c.state.Index+1, cmd) })
		require.NoError(c.t, r.Err())
	}
	c.changed.Fire()
}

// pass lets time go by, and returns when the server has nothing left to do.
func (c *scene) pass(d time.Duration) {
	c.set(func() {}) // what the test has read so far comes before what the server writes next
	time.Sleep(d)
	synctest.Wait()
}

func (c *scene) Call(ctx context.Context, addr, _ string, arg, result frame.Message) error {
	p := locked(c, func() *otherMeta { return c.peers[addr] })
	if p == nil {
		return rpc.ErrUnreachable
	}
	if p.hangs {
		<-ctx.Done()
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch r := result.(type) {
	case *arion.StatusResponse:
		r.Node, r.Replicas = new(p.node), []*arion.ReplicaReport{new(p.report)}
	case *arion.MetaListResponse:
		r.Metas = p.metas
	case *arion.MetaLifeResponse:
		*r, p.told = p.life, append(p.told, arg.(*arion.MetaLifeRequest).Log)
	case *arion.ClockResponse:
		q := arg.(*arion.ClockRequest)
		r.Clock = p.clocks.Answer(q.NodeID, q.Clock, time.Now())
	}
	return nil
}

type scenePool struct{ *scene }

func (scenePool) Close() {}

func locked[T any](c *scene, read func() T) (v T) {
	c.set(func() { v = read() })
	return v
}

// The raft host.

func (c *scene) HasReplica(_, _ uint64) bool { return c.hasLog }
func (c *scene) LogPosition() uint64         { return locked(c, func() uint64 { return c.log }) }
func (c *scene) LogStuck() error             { return c.stuck }
func (c *scene) SetCluster(id int64)         { c.cluster = id }
func (c *scene) WithholdVotes(on bool)       { c.votes = !on }

// The group.

func (c *scene) State() *catalog.State             { return locked(c, func() *catalog.State { return c.state }) }
func (c *scene) Changed() <-chan struct{}          { return c.changed.Wait() }
func (c *scene) IsLeader() bool                    { return c.leader == c.s.replicaID }
func (c *scene) Leader() (uint64, uint64)          { return c.leader, 1 }
func (c *scene) Members() []uint64                 { return slices.Collect(maps.Keys(c.members.Voting)) }
func (c *scene) Removed() bool                     { return c.removed }
func (c *scene) NoteRemoved()                      { c.removed = true }
func (c *scene) Failure() error                    { return c.failure }
func (c *scene) Close() error                      { c.closed = true; return nil }
func (c *scene) Know(id uint64, addr string) error { c.known[id] = addr; return nil }

func (c *scene) Membership(context.Context) (metaraft.Membership, error) {
	return c.members, c.noQuorum
}

// step does something, unless it is the step that is to fail. index is that of the membership on
// which it was decided.
func (c *scene) step(ctx context.Context, what any, id, index uint64, do func()) error {
	assert.Equal(c.t, c.members.Index, index)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if c.failIn--; c.failIn != 0 || c.takeEffect {
		c.steps = append(c.steps, fmt.Sprintf("%v %d", what, id))
		c.members.Index++
		do()
	}
	if c.failIn == 0 {
		return context.DeadlineExceeded
	}
	return nil
}

func (c *scene) Propose(ctx context.Context, cmd catalog.Command) (catalog.Result, error) {
	set := cmd.(*catalog.SetMeta)
	return catalog.Result{}, c.step(ctx, set.State, set.ReplicaID, c.members.Index, func() { c.must(cmd) })
}

func (c *scene) AddNonVoting(ctx context.Context, id uint64, _ string, index uint64) error {
	return c.step(ctx, "add", id, index, func() { c.members.NonVoting[id] = true })
}

func (c *scene) Promote(ctx context.Context, id uint64, _ string, index uint64) error {
	return c.step(ctx, "promote", id, index, func() { delete(c.members.NonVoting, id); c.members.Voting[id] = true })
}

func (c *scene) Remove(ctx context.Context, id, index uint64) error {
	return c.step(ctx, "remove", id, index, func() { delete(c.members.NonVoting, id); delete(c.members.Voting, id) })
}

func (c *scene) Transfer(to uint64) error {
	return c.step(c.t.Context(), "transfer", to, c.members.Index, func() { c.leader = to })
}
