package reconcile

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/notify"
	"github.com/arionkv/arion/meta/track"
)

// pacer is a group of one without tables, which notes when the rounds of its loop begin.
type pacer struct {
	Group   // nil: nothing is proposed
	changed notify.Signal
	began   time.Time
	rounds  chan time.Duration
	takes   time.Duration // each round
}

func (p *pacer) State() *catalog.State    { return catalog.New() }
func (p *pacer) Changed() <-chan struct{} { return p.changed.Wait() }
func (p *pacer) Leader() (uint64, uint64) { return 2, 1 }

func (p *pacer) IsLeader() bool {
	p.rounds <- time.Since(p.began)
	time.Sleep(p.takes)
	return false
}

// The loop must react to news at once, look by itself for what only time brings about, and leave
// most of a processor to the requests however much happens.
func TestWhenRoundsBegin(t *testing.T) {
	const ms = time.Millisecond
	command := func(p *pacer, _ *track.Tracker) { p.changed.Fire() }
	report := func(_ *pacer, tr *track.Tracker) { tr.Member(1, 1, false) }
	for name, tc := range map[string]struct {
		takes  time.Duration
		news   func(*pacer, *track.Tracker)
		at     []time.Duration
		second time.Duration // the round after the one at 0
	}{
		"nothing happens":          {second: interval + restInterval},
		"the catalog changes":      {0, command, []time.Duration{100 * ms}, 100*ms + restInterval},
		"a burst of reports":       {0, report, []time.Duration{100 * ms, 101 * ms, 102 * ms}, 100*ms + restInterval},
		"news during a slow round": {100 * ms, command, []time.Duration{50 * ms}, 400 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, tr := &pacer{began: time.Now(), rounds: make(chan time.Duration, 1000), takes: tc.takes}, track.New(time.Second, time.Now)
			for _, at := range tc.at {
				time.AfterFunc(at, func() { tc.news(p, tr) })
			}
			ctx, cancel := context.WithTimeout(t.Context(), 600*ms)
			defer cancel()

			New(Options{Group: p, Tracker: tr}).Run(ctx)
			require.Len(t, p.rounds, 2, name)
			require.Zero(t, <-p.rounds, name)
			require.Equal(t, tc.second, <-p.rounds, name)
		})
	}
}

// The server closes raft and its connections when Run returns.
func TestRunWaitsForItsCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := New(Options{}), time.Now()
		ctx, cancel := context.WithCancel(t.Context())
		l.changes.start(ctx, shardID{}, began, func(context.Context) { time.Sleep(time.Second) })
		cancel()
		l.Run(ctx)
		require.Equal(t, time.Second, time.Since(began))
	})
}

// deaf is a fleet whose nodes refuse every change of members and every transfer. It counts these
// requests and the pokes.
type deaf struct {
	*fleet
	calls atomic.Int64
}

func (d *deaf) Call(ctx context.Context, addr, name string, arg, result frame.Message) error {
	if name == frame.RPCArionStatus {
		return d.fleet.Call(ctx, addr, name, arg, result)
	}
	if r, changes := result.(*arion.ChangeMemberResponse); changes {
		r.Err = base.ErrorCodeOf(code.TryAgain)
	}
	d.calls.Add(1)
	return nil
}

func (f *fleet) deafen() *deaf {
	d := &deaf{fleet: f}
	f.loop.o.Caller = d
	return d
}

// RemoveReplica lets a node delete data, so it must wait until raft has let go of the member.
func TestRemovalThatRaftRefusesIsNotRecorded(t *testing.T) {
	f := restingFleet(t, 3, 1)
	d := f.deafen()
	f.w.must(&catalog.RetireReplica{TableID: 1, ReplicaID: 3})
	f.run(10)
	require.Equal(t, []int64{1, 2, 3}, f.replicaIDs())
	require.EqualValues(t, 10, d.calls.Load(), "each round asks again")
}

// Each attempt to transfer stops the shard's writes for a moment.
func TestLeaderThatDoesNotMoveIsNotAskedEveryRound(t *testing.T) {
	f := restingFleet(t, 3, 1)
	d := f.deafen()
	f.w.must(&catalog.SetNodeState{NodeID: 1, State: catalog.NodeRelieved})
	f.run(int(4 * shiftAgain / time.Second))
	require.EqualValues(t, 4, d.calls.Load())
}

// Clients wait for the nodes to know of a change, so a second change must not sit out the pause
// after the first.
func TestNodeIsPokedAgainAtOnceOnlyForANewVersion(t *testing.T) {
	f := newFleet(t, 1)
	d := f.deafen()
	poked := func(version uint64, after time.Duration) bool {
		f.loop.poke(t.Context(), f.w.s.Node(1), version, f.loop.o.Now().Add(after))
		f.loop.wait()
		return d.calls.Swap(0) == 1
	}
	require.True(t, poked(5, 0))
	require.False(t, poked(5, 0))
	require.True(t, poked(6, 0))
	require.False(t, poked(6, pokeAgain-1))
	require.True(t, poked(6, pokeAgain))
}

// Reports wake the loop many times a second, and each record costs a synced log entry.
func TestPlacesAreRecordedOnceASecond(t *testing.T) {
	f := restingFleet(t, 3, 1)
	for range 5 {
		f.servers[0].sync.Log++
		f.sync(f.servers[0])
		f.loop.round(t.Context())
		f.loop.wait()
	}
	require.EqualValues(t, 1, f.w.s.Node(1).Position.Log)
	f.run(1)
	require.EqualValues(t, 5, f.w.s.Node(1).Position.Log)
	require.Equal(t, 2, f.commands)
}

// The time for spreading leaders counts from when the table serves, however long that took.
func TestNewTableWaitsOnlyBrieflyForALeaderThatDoesNotMove(t *testing.T) {
	f, id := newFleet(t, 3), shardID{1, 0}
	d := f.deafen()
	f.w.must(&catalog.CreateTable{Name: "t", Number: catalog.DrawNumber(), PartitionCount: 1, ReplicaCount: 3, Placement: [][]int64{{1, 2, 3}}})
	f.run(20)
	f.w.groups[id] = &group{members: members(f.w.s.Shard(1, 0).Initial), index: 1, term: 1, leader: 2}
	f.report(id)

	f.run(2)
	require.Equal(t, catalog.StatusCreating, f.w.s.Table(1).Status)
	f.run(2)
	require.Equal(t, catalog.StatusAvailable, f.w.s.Table(1).Status)
	require.EqualValues(t, 1, d.calls.Load(), "no second transfer under the first clients")
	require.Empty(t, f.loop.creations)
}
