package host

import (
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/shard"
)

// The metas may give a replica up while it is being closed for a failure. Its disk space must not
// then wait for the pause that goes with the failure.
func TestReplicaGivenUpWhileItClosesDoesNotPause(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	n.halt()
	s := n.slots[refOf(assigned(0))]

	n.raft.Fail(uint64(r.Group()), 1, shard.ErrNotStaged)
	n.accept(&arion.SyncResponse{Position: &arion.CatalogPosition{}, Gone: refs(assigned(0))})
	n.giveUp(s)

	require.Zero(t, s.retryAt)
}

// An operator's order to skip an entry ends the hour's pause, and reaches the replica that is
// opened next. The same order in every later answer must not, or a replica that is stuck at another
// entry would be opened in every round.
func TestOnlyANewOrderToSkipEndsThePause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, all := returned(t)
		var opened [][]int64
		h.o.Open = func(a *arion.ReplicaAssignment, _ string, _ shard.Replay, _ Hooks) (*shard.Shard, error) {
			opened = append(opened, a.SkipEntries)
			return nil, &shard.StuckError{Index: 9}
		}
		for _, skip := range [][]int64{nil, nil, {7}, {7}, {7, 9}} {
			a := *all["present"]
			a.SkipEntries = skip
			h.accept(&arion.SyncResponse{Position: &arion.CatalogPosition{}, Replicas: []*arion.ReplicaAssignment{&a}})
			settled(t, h, all)
		}
		require.Equal(t, [][]int64{nil, {7}, {7, 9}}, opened)
	})
}

func TestReplicaStaysClosedWhileItsReadKeepsFailing(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	n.halt()
	s, bad := n.slots[refOf(assigned(0))], true
	n.raft.Fail(uint64(r.Group()), 1, &engine.ReadError{Err: syscall.EIO, Persists: func() bool { return bad }})
	n.giveUp(s)
	n.open(s)
	require.ErrorIs(t, s.err, syscall.EIO)
	require.Equal(t, arion.ReplicaState_FAILED, n.Host.report(s).State)
	require.Empty(t, n.Disputed())

	bad = false
	require.NoError(t, n.stillUnreadable(s))
}

func TestDisputedReplicaIsMarked(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	n.halt()
	n.raft.Fail(uint64(r.Group()), 1, raft.ErrDisputed)
	n.giveUp(n.slots[refOf(assigned(0))])
	require.Equal(t, []string{r.dir}, n.Disputed())
}
