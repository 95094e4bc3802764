package host

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/shard"
)

// The rules at the top of slot.go, for a replica that is closed.
func TestNextStepOfAClosedReplica(t *testing.T) {
	for _, tc := range []struct {
		name         string
		change       func(h *Host, s, sibling *slot)
		opens, stays bool
	}{
		{"wanted", func(*Host, *slot, *slot) {}, true, true},
		{"no meta has answered", func(h *Host, _, _ *slot) { h.synced = false }, false, true},
		{"expelled", func(h *Host, _, _ *slot) { h.expelled = true }, false, true},
		{"sibling is closing", func(_ *Host, _, sibling *slot) { sibling.busy = true }, false, true},
		{"gone and assigned", func(_ *Host, s, _ *slot) { s.gone = true }, true, true},
		{"gone", func(_ *Host, s, _ *slot) { s.wanted, s.gone = false, true }, false, false},
		{"gone and expelled", func(h *Host, s, _ *slot) { s.wanted, s.gone, h.expelled = false, true, true }, false, true},
	} {
		h, all := returned(t)
		s := h.slots[refOf(all["present"])]
		h.synced, s.wanted = true, true
		tc.change(h, s, h.slots[refOf(all["former"])])
		require.Equal(t, tc.stays, slices.Contains(settled(t, h, all), "present"), tc.name)
		require.Equal(t, tc.opens, s.err != nil, tc.name) // opening always fails here
	}
}

func TestFailedOpeningIsRepeatedAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, all := returned(t)
		var attempts []time.Duration
		begin := time.Now()
		h.o.Open = func(*arion.ReplicaAssignment, string, shard.Replay, func()) (*shard.Shard, error) {
			attempts = append(attempts, time.Since(begin))
			return nil, os.ErrPermission
		}
		for range 12 {
			h.accept(&arion.SyncResponse{Place: &arion.CatalogPlace{}, Replicas: []*arion.ReplicaAssignment{all["present"]}})
			settled(t, h, all)
			time.Sleep(time.Second)
		}
		require.Equal(t, []time.Duration{0, 5 * time.Second, 10 * time.Second}, attempts)
	})
}

func TestPauseDependsOnWhetherAFailureWouldRecur(t *testing.T) {
	for failure, want := range map[error]time.Duration{
		os.ErrPermission:            reopenDelay,
		raft.ErrDisputed:            time.Hour,
		shard.ErrNotStaged:          time.Hour,
		&shard.StuckError{Index: 8}: time.Hour,
		&shard.StuckError{Index: 7}: 0, // the order came before the failure
	} {
		require.Equal(t, want, retryDelay(fmt.Errorf("apply: %w", failure), []int64{7}), failure)
	}
}

func TestWhatTheMetasHearOfAFailure(t *testing.T) {
	for err, want := range map[error]arion.ReplicaState{
		nil:                         arion.ReplicaState_OPENING,
		shard.ErrBaseLost:           arion.ReplicaState_LOST,
		shard.ErrLogLost:            arion.ReplicaState_LOST,
		shard.ErrNotStaged:          arion.ReplicaState_LOST,
		&shard.StuckError{Index: 7}: arion.ReplicaState_FAILED,
	} {
		s := newSlot(assigned(0))
		s.wanted, s.err = true, err
		r := new(Host).report(s)
		require.Equal(t, want, r.State, err)
		require.Equal(t, want == arion.ReplicaState_FAILED, r.StuckIndex == 7)
	}
}

func TestCountsOfATableOutliveOneOfItsReplicas(t *testing.T) {
	n := startNode(t)
	n.assign(assigned(0), assigned(1))
	stays := n.leader(0)
	stays.Load.Count(load.Put, 1)
	n.leader(1).Load.Count(load.Put, 10)
	n.tell(func(r *arion.SyncResponse) { r.Replicas, r.Gone = r.Replicas[:1], refs(assigned(1)) })
	n.await("trash", func() bool { return len(n.Reports()) == 1 })
	require.EqualValues(t, 11, stays.TableLoad.Sums().Bytes[load.Put])
}
