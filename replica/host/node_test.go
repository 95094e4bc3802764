package host

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/replica/throttle"
	"github.com/arionkv/arion/test/ports"
)

// node is a whole host, with raft, whose meta server says what the test wants.
type node struct {
	*Host
	t    *testing.T
	raft *raft.Host
	// opened, if set, runs between the start of a replica and the host's taking it over.
	opened atomic.Pointer[func(*shard.Shard)]

	metaMu  sync.Mutex
	desired arion.SyncResponse
	away    bool
	asked   int
}

// Call answers SYNC.
func (n *node) Call(_ context.Context, _, _ string, arg, result frame.Message) error {
	n.metaMu.Lock()
	defer n.metaMu.Unlock()
	if n.asked++; n.away {
		return errors.New("connection refused")
	}
	q, r := arg.(*arion.SyncRequest), result.(*arion.SyncResponse)
	*r = n.desired
	r.Judged, r.Unchanged = q.Obeyed, q.KnownVersion == r.Version
	r.Position = &arion.CatalogPosition{ClusterID: 1, Version: r.Version}
	return nil
}

// startNode returns one that leads shard 1.0, the whole of table t.
func startNode(t *testing.T) *node {
	dir, log := t.TempDir(), obs.Discard()
	id, err := identity.Open(dir, identity.RoleReplica, "test")
	require.NoError(t, err)
	layout, err := disks.Open(dir, id.NodeID, nil)
	require.NoError(t, err)
	n := &node{t: t, raft: openRaft(t, dir), desired: arion.SyncResponse{Err: base.ErrorCodeOf(code.OK)}}
	n.desired.ReleaseLevel = release.Latest
	metrics, err := shard.NewMetrics(nil)
	require.NoError(t, err)
	throttles := throttle.NewRegistry()
	t.Cleanup(func() { throttles.Close() })
	n.Host, err = Open(Options{
		Dir: dir, Metas: []string{"meta:1"}, Pool: n, Clock: clock.New(clock.Options{}), Log: log, Disk: storage.NewDisk(dir, 0, log), Throttles: throttles,
		Open: func(a *arion.ReplicaAssignment, dir string, _ shard.Replay, hooks Hooks) (*shard.Shard, error) {
			p, err := shard.Open(context.Background(), shard.Options{
				Assignment: a, Dir: dir, ParentDir: shard.DirOf(filepath.Dir(dir), 1, 0, 1, assigned(0).Group),
				Raft: n.raft, Opener: mem.Opener{}, Metrics: metrics, Log: log,
				Changed: hooks.Changed, Configure: hooks.Configure,
			})
			if delay := n.opened.Load(); err == nil && delay != nil {
				(*delay)(p)
			}
			return p, err
		},
		Life:  Life{Log: n.raft.LogPosition, Accepted: func() error { return nil }},
		Learn: func(int64, []*arion.NodeEndpoint) {}, Publish: func([]*arion.ReplicaReport) {},
		Scans: read.NewContextTable(read.DefaultContextOptions()), Layout: layout,
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	n.configure(func(*arion.TableConfig) {})
	n.assign(assigned(0))
	n.leader(0)
	return n
}

func openRaft(t *testing.T, dir string) *raft.Host {
	h, err := raft.Open(raft.Options{Dir: filepath.Join(dir, "raft"), Cluster: "test", NodeID: testNode, Address: ports.Address(t),
		Tick: 5 * time.Millisecond, ElectionTicks: 5, HeartbeatTicks: 1, MaxInMemLogBytes: 64 << 20, Log: obs.Discard()})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, h.Close()) })
	return h
}

func assigned(index int32) *arion.ReplicaAssignment {
	return &arion.ReplicaAssignment{
		TableID: 1, Shard: index, Group: 1<<62 | 1<<12 | int64(index), ReplicaID: 1, MadeEnd: key.SlotCount, KeepBelow: key.SlotCount,
		InitialMembers: []*arion.ReplicaMember{{ReplicaID: 1, NodeID: testNode, Voting: true}},
	}
}

// tell changes what the meta server says, and returns after a whole round with that.
func (n *node) tell(change func(*arion.SyncResponse)) {
	n.metaMu.Lock()
	n.desired.Version++
	change(&n.desired)
	before := n.asked
	n.metaMu.Unlock()
	n.await("rounds", func() bool {
		n.metaMu.Lock()
		defer n.metaMu.Unlock()
		return n.asked >= before+2
	})
}

func (n *node) assign(all ...*arion.ReplicaAssignment) {
	n.tell(func(r *arion.SyncResponse) { r.Replicas = all })
}

func (n *node) configure(change func(*arion.TableConfig)) {
	n.tell(func(r *arion.SyncResponse) {
		c := &arion.TableConfig{TableID: 1, Name: "t", PartitionCount: 8, ReplicaCount: 1, Version: r.Version, Routes: []*arion.TableRoute{{ID: 1, PartitionCount: 8}}}
		change(c)
		r.Tables = []*arion.TableConfig{c}
	})
}

func (n *node) await(what string, cond func() bool) {
	n.t.Helper()
	require.Eventually(n.t, func() bool { n.Poke(); return cond() }, testPatience, 2*time.Millisecond, what)
}

func (n *node) leader(index int32) (r *Replica) {
	n.t.Helper()
	n.await("a leader that writes", func() bool {
		if r, _ = n.Lookup(1, index); r == nil {
			return false
		}
		pushed := make(chan error, 1)
		r.PushClock(func(err error) { pushed <- err })
		return <-pushed == nil
	})
	return r
}

func (n *node) awaitState(index int32, state arion.ReplicaState) {
	n.t.Helper()
	n.await(state.String(), func() bool {
		return slices.ContainsFunc(n.Reports(), func(r *arion.ReplicaReport) bool { return r.Shard == index && r.State == state })
	})
}

func (n *node) stores(r *Replica, i byte) bool {
	h, err := r.Acquire()
	require.NoError(n.t, err)
	defer h.Release()
	_, found, err := h.Get(key.AppendStored(nil, []byte{i}, nil), nil)
	require.NoError(n.t, err)
	return found
}

func TestServesWithoutMetas(t *testing.T) {
	n := startNode(t)
	n.tell(func(*arion.SyncResponse) { n.away = true })
	n.mu.Lock()
	n.lastSync = n.lastSync.Add(-time.Minute)
	n.mu.Unlock()
	n.await("a warning", func() bool { return len(n.Failed()) == 1 })
	require.Contains(t, n.Failed()[0], "do not restart")
	require.NoError(t, n.Ready())
	require.NoError(t, put(n.leader(0).Shard, 1))

	n.tell(func(*arion.SyncResponse) { n.away = false })
	require.Empty(t, n.Failed())
}

func TestDroppedTableIsHiddenAndKept(t *testing.T) {
	n := startNode(t)
	require.NoError(t, put(n.leader(0).Shard, 1))
	visits := func() (all, records, ordered int) {
		n.Each(func(int32, int32, *Replica) { all++ })
		n.EachOf(setting.ModelRecords, func(int32, int32, *Replica) { records++ })
		n.EachOf(setting.ModelOrdered, func(int32, int32, *Replica) { ordered++ })
		return all, records, ordered
	}
	for want, dropped := range []bool{true, false} {
		n.configure(func(c *arion.TableConfig) { c.Dropped = dropped })
		all, records, ordered := visits()
		require.Equal(t, []int{want, want, 0}, []int{all, records, ordered})
		require.Equal(t, dropped, n.Named([]byte("t")) == nil)
		require.True(t, n.stores(n.leader(0), 1))
	}
}

func TestRoutesOfADoubledTable(t *testing.T) {
	n := startNode(t)
	n.configure(func(c *arion.TableConfig) {
		c.PartitionCount, c.Routes = 16, append(c.Routes, &arion.TableRoute{ID: 9, PartitionCount: 16})
	})
	require.True(t, n.Route(1).Stale)
	require.False(t, n.Route(9).Stale)
	for ask, want := range map[[2]int32]bool{{1, 7}: true, {1, 8}: false, {9, 15}: true, {9, 16}: false, {9, -1}: false, {2, 0}: false} {
		_, found := n.Partition(ask[0], ask[1])
		require.Equal(t, want, found, ask)
	}
}

// An open replica that the metas stop naming serves no more, from that answer on, and
// serves again as soon as they name it.
func TestServingFollowsTheAssignments(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	n.assign()
	require.Nil(t, n.Route(1))
	n.assign()
	require.DirExists(t, r.Dir())

	n.assign(assigned(0))
	require.NotNil(t, n.Route(1))
	require.Same(t, r, n.leader(0))

	n.tell(func(r *arion.SyncResponse) { r.Replicas, r.Gone = nil, refs(assigned(0)) })
	n.await("trash", func() bool { return len(n.Reports()) == 0 })
	require.NoDirExists(t, r.Dir())
	require.ErrorIs(t, put(r.Shard, 1), kv.ErrNotLeader)
}

const middle = key.SlotCount / 2

func splitting(keepBelow int32) (parent, child *arion.ReplicaAssignment) {
	parent, child = assigned(0), assigned(1)
	parent.SplitAt, parent.SplitAttempt, parent.KeepBelow = middle, 1, keepBelow
	child.FirstSlot, child.Base = middle, &arion.SplitBase{Attempt: 1, ParentReplicaID: 1, ParentGroup: parent.Group}
	return parent, child
}

func TestSplitOnANode(t *testing.T) {
	n := startNode(t)
	lower := n.leader(0)
	for i := range byte(20) {
		require.NoError(t, put(lower.Shard, i))
	}
	setLastSplit := func(at time.Time) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.lastSplit = at
	}
	reclaims := func() bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.slots[refOf(assigned(0))].purged != 0
	}
	parent, child := splitting(key.SlotCount)
	n.assign(parent)
	n.await("the base", func() bool { return lower.Report().BaseReady })
	setLastSplit(time.Time{})
	n.assign(parent, child)
	upper := n.leader(1)
	require.Same(t, lower, n.Route(1).At(middle-1))
	require.Same(t, upper, n.Route(1).At(middle))
	require.Equal(t, 4, upper.partitions())

	require.EqualValues(t, 1, upper.FirstPartition())
	require.False(t, reclaims(), "the child may need another base")

	setLastSplit(time.Now().Add(time.Hour))
	n.assign(splitting(middle))
	require.False(t, reclaims(), "a child may be starting")

	setLastSplit(time.Time{})
	n.await("compactions", func() bool { return !lower.PurgePending(middle) && !upper.PurgePending(key.SlotCount) })
	for i := range byte(20) {
		moved := upper.Slots().Owns(key.AppendStored(nil, []byte{i}, nil))
		require.Equal(t, moved, n.stores(upper, i), i)
		require.Equal(t, !moved, n.stores(lower, i), i)
	}
}

func TestChildWithoutABaseIsLost(t *testing.T) {
	n := startNode(t)
	_, child := splitting(key.SlotCount)
	n.assign(assigned(0), child)
	n.awaitState(1, arion.ReplicaState_LOST)
	require.Same(t, n.leader(0), n.Route(1).At(middle), "an empty child must not answer")
	require.NoError(t, n.Ready())
}

func TestFailedReplicaOpensAgain(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	require.NoError(t, put(r.Shard, 1))
	n.raft.Fail(uint64(r.Group()), 1, errors.New("input/output error"))
	n.await("the failure", func() bool { return len(n.Failed()) == 1 })
	require.Contains(t, n.Failed()[0], "input/output error")
	n.awaitState(0, arion.ReplicaState_FAILED)

	again := assigned(0)
	again.SkipEntries = []int64{99} // a new order ends the pause
	n.assign(again)
	require.True(t, n.stores(n.leader(0), 1))
	require.Empty(t, n.Failed())
}

func TestMembersChangeOnlyForTheRightGroupAndMetas(t *testing.T) {
	n := startNode(t)
	add := arion.ChangeMemberRequest{TableID: 1, Group: assigned(5).Group, Op: arion.MemberOp_ADD_NONVOTING, ReplicaID: 2, NodeID: 8}
	require.ErrorContains(t, n.ChangeMember(t.Context(), &add), "not served here")
	add.Group = assigned(0).Group

	n.tell(func(r *arion.SyncResponse) { r.Err, r.Hint = base.ErrorCodeOf(code.InconsistentState), "older catalog" })
	require.ErrorContains(t, n.ChangeMember(t.Context(), &add), "older catalog")

	n.tell(func(r *arion.SyncResponse) { r.Err, r.Hint = base.ErrorCodeOf(code.OK), "" })
	n.await("the member", func() bool { return n.ChangeMember(t.Context(), &add) == nil && len(n.Reports()[0].Members) == 2 })
}

func TestUnreadableRulesLeaveTheOldOnes(t *testing.T) {
	n := startNode(t)
	before := n.Rules()
	require.NotNil(t, before)
	n.tell(func(r *arion.SyncResponse) { r.Rules = "{" })
	require.Same(t, before, n.Rules())
}

// The leader of a child proposes its first entry by itself, and on a busy machine before the host has taken it over.
func TestFirstEntryOfAChildKeepsTheChangeFeed(t *testing.T) {
	n := startNode(t)
	n.configure(func(c *arion.TableConfig) { c.Envs = map[string]string{setting.KeepChanges: "3600"} })
	lower := n.leader(0)
	require.NoError(t, put(lower.Shard, 1))
	oldest := lower.OldestPosition()
	parent, child := splitting(key.SlotCount)
	n.assign(parent)
	n.await("the base", func() bool { return lower.Report().BaseReady })
	n.opened.Store(new(func(p *shard.Shard) {
		n.await("the first entry", func() bool { return p.AppliedIndex() > 0 })
	}))
	n.assign(parent, child)
	upper := n.leader(1)
	require.NoError(t, wait.Callback(t.Context(), upper.PushClock))

	cut, begin := upper.ChangesBegin()
	require.Equal(t, cut, begin.Version, "the archive of the child continues that of its parent")
	_, err := upper.ChangesAfter(oldest, 1<<20)
	require.NoError(t, err, "a consumer continues across the split")
}
