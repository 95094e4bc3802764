package reconcile

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// faulty fails one of the loop's proposals or changes of membership.
type faulty struct {
	*fleet
	left     atomic.Int64 // steps until then
	executed bool         // only the answer is lost
}

func (f *faulty) step(do func() error) error {
	if f.left.Add(-1) != 0 {
		return do()
	}
	if f.executed {
		_ = do()
	}
	return context.DeadlineExceeded
}

func (f *faulty) Propose(ctx context.Context, c catalog.Command) (r catalog.Result, err error) {
	err = f.step(func() (err error) { r, err = f.fleet.Propose(ctx, c); return err })
	return r, err
}

func (f *faulty) Call(ctx context.Context, addr, name string, arg, result frame.Message) error {
	r, changes := result.(*arion.ChangeMemberResponse)
	if !changes {
		return f.fleet.Call(ctx, addr, name, arg, result)
	}
	err := f.step(func() error { return f.fleet.Call(ctx, addr, name, arg, result) })
	if err != nil {
		r.Err = nil
	}
	return err
}

func (f *fleet) failStep(step int64, executed bool) *faulty {
	faults := &faulty{fleet: f, executed: executed}
	faults.left.Store(step)
	f.loop.o.Group, f.loop.o.Caller = faults, faults
	return faults
}

func TestMoveSurvivesAFaultAtEachStep(t *testing.T) {
	for _, executed := range []bool{false, true} {
		for step, struck := int64(1), true; struck; step++ {
			f := restingFleet(t, 4, 1)
			faults := f.failStep(step, executed)
			f.w.must(&catalog.SetNodeState{NodeID: 1, State: catalog.NodeDraining})
			f.settle(func() {
				f.w.check()
				for _, m := range f.w.groups[shardID{1, 0}].members {
					require.False(t, f.w.s.Shard(1, 0).HasRemoved(m.ReplicaID), "step %d: the data of a member may go", step)
				}
			})
			require.Equal(t, []int64{2, 3, 4}, f.replicaIDs(), "step %d", step)
			require.Equal(t, sizeOf(shardID{1, 0}), f.copied, "step %d", step)
			struck = faults.left.Load() <= 0
			require.True(t, struck || step > 7, "a move has seven steps at least")
		}
	}
}

func TestCountdownWithoutAnOutcomeNeverPurgesEarly(t *testing.T) {
	for executed, lasts := range map[bool]int{true: 100, false: 160} {
		f := restingFleet(t, 3, 1)
		f.failStep(1, executed)
		f.w.must(&catalog.DropTable{Name: "t", ReserveSec: 100})
		f.run(lasts)
		require.NotNil(t, f.w.s.Table(1))
		f.run(1)
		require.Nil(t, f.w.s.Table(1))
	}
}

// The server that refuses may know of a later catalog, in which the table was recalled.
func TestNothingIsPurgedWhileAnUnknownServerKnowsMore(t *testing.T) {
	for _, blocks := range []bool{true, false} {
		f, stranger := restingFleet(t, 3, 1), &arion.NodeEndpoint{NodeID: 9}
		f.w.must(&catalog.DropTable{Name: "t", ReserveSec: 1})
		f.tracker.Refused(&arion.SyncRequest{Node: stranger}, track.Refusal{Node: stranger, Blocks: blocks})
		f.run(5)
		require.Equal(t, blocks, f.w.s.Table(1) != nil)
	}
}

func TestNodeThatAnswersButDoesNotSyncIsNotReplaced(t *testing.T) {
	f := restingFleet(t, 4, 1)
	reachable := *f.servers[1]
	reachable.worldNode = &worldNode{alive: true}
	f.addresses[reachable.sync.Node.RPCAddress] = &reachable
	f.setAlive(2, false)
	f.run(100)
	require.Equal(t, []int64{1, 2, 3}, f.replicaIDs())
	reachable.alive = false
	f.settle(f.w.check)
	require.Equal(t, []int64{1, 3, 4}, f.replicaIDs())
}
