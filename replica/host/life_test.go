package host

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/table"
)

// A replica in an older copy of the node's directory is never opened, and tells how old
// it is.
func TestOutdatedStaysClosed(t *testing.T) {
	log, _ := test.NewNullLogger()
	h := &Host{
		o: Options{
			Open: func(*arion.ReplicaAssignment, string, shard.Replay, Hooks) (*shard.Shard, error) {
				t.Error("opened")
				return nil, context.Canceled
			},
			LogEnd: func(group, replicaID int64) (shard.LogEnd, error) {
				require.Equal(t, ref{5, 7}, ref{group, replicaID})
				return shard.LogEnd{Term: 3, Index: 40, WrittenMS: 1000}, nil
			},
		},
		ctx: context.Background(), log: log.WithField("component", "host"), synced: true,
		slots: map[ref]*slot{}, tables: map[int32]*table.Table{1: {}}, openQueue: make(chan struct{}, 1),
	}
	h.acceptAssignmentsLocked([]*arion.ReplicaAssignment{{TableID: 1, Group: 5, ReplicaID: 7, Outdated: true}})
	h.converge()
	h.wg.Wait()
	require.NoError(t, h.Ready(), "nothing else is waited for")
	require.Contains(t, h.Failed()[0], "older copy")
	r := h.Reports()[0]
	require.Equal(t, arion.ReplicaState_LOST, r.State)
	require.EqualValues(t, []int64{3, 40, 1000}, []int64{r.Term, r.AppliedIndex, r.WrittenUnixMs})
}

// A process whose node runs elsewhere closes what it has open, and says what to do.
func TestExpelled(t *testing.T) {
	log, _ := test.NewNullLogger()
	h := &Host{ctx: context.Background(), log: log.WithField("component", "host"), synced: true, slots: map[ref]*slot{}, openQueue: make(chan struct{}, 1)}
	s := newSlot(&arion.ReplicaAssignment{TableID: 1, Group: 5, ReplicaID: 7})
	s.wanted = true
	h.slots[refOf(s.assignment)] = s
	h.refuse(&refusal{why: "meta server m: the node runs at a:1 already", expelled: true})
	h.converge()
	h.wg.Wait()
	require.EqualError(t, h.Ready(), "meta server m: the node runs at a:1 already")
}

// Until then the node must remember every life that the metas might ask for.
func TestLifeIsAcceptedOnceTheMetasHaveAnswered(t *testing.T) {
	h, _ := returned(t)
	accepted := 0
	h.o.Life.Accepted = func() error { accepted++; return nil }
	h.refuse(&refusal{why: "older catalog"})
	h.noteLife()
	require.Zero(t, accepted)
	h.accept(&arion.SyncResponse{Unchanged: true})
	h.noteLife()
	h.noteLife()
	require.Equal(t, 1, accepted)
}

func TestDataWithoutALogIsBetterThanNothing(t *testing.T) {
	h, all := returned(t)
	h.o.LogEnd = func(int64, int64) (shard.LogEnd, error) { return shard.LogEnd{}, os.ErrNotExist }
	var with, without arion.ReplicaReport
	h.reportOutdated(newSlot(all["present"]), &with)
	h.reportOutdated(newSlot(assigned(9)), &without)
	require.Greater(t, with.AppliedIndex, without.AppliedIndex)
}

func TestOpenReplicaClosesWhenAnotherCopySpeaksForIt(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	n.tell(func(r *arion.SyncResponse) { r.Err, r.Hint = base.ErrorCodeOf(code.InconsistentState), "refused" })
	require.Same(t, r, n.leader(0), "a mere refusal leaves it serving")
	n.tell(func(r *arion.SyncResponse) { r.Expelled = true })
	n.await("the close", func() bool { return errors.Is(put(r.Shard, 1), kv.ErrNotLeader) && n.Route(1) == nil })
	require.True(t, shard.HasData(r.Dir()))
}
