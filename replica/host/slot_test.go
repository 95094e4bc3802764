package host

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv/release"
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
		h.o.Open = func(*arion.ReplicaAssignment, string, shard.Replay, Hooks) (*shard.Shard, error) {
			attempts = append(attempts, time.Since(begin))
			return nil, os.ErrPermission
		}
		for range 12 {
			h.accept(&arion.SyncResponse{Position: &arion.CatalogPosition{}, Replicas: []*arion.ReplicaAssignment{all["present"]}})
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

// Whatever the metas say, a replica opens only by the last answer that was obeyed, and goes only if
// such an answer has given it up.
func TestRandomAnswersAgainstAModel(t *testing.T) {
	for seed := range uint64(8) {
		h, all := returned(t)
		r, names := rand.New(rand.NewPCG(seed, 0)), slices.Sorted(maps.Keys(all))
		var wanted, gone []*arion.ReplicaAssignment
		pick := func(oneIn int) (some []*arion.ReplicaAssignment) {
			for _, name := range names {
				if r.IntN(oneIn) == 0 {
					some = append(some, all[name])
				}
			}
			return some
		}
		h.o.Open = func(a *arion.ReplicaAssignment, _ string, _ shard.Replay, _ Hooks) (*shard.Shard, error) {
			assert.Contains(t, wanted, a, "seed %d", seed)
			return nil, os.ErrClosed
		}
		for range 12 {
			givenUp, judged := pick(8), r.IntN(3) > 0
			answer := &arion.SyncResponse{
				Position: &arion.CatalogPosition{ClusterID: 1}, Judged: &arion.CatalogPosition{ClusterID: 2},
				Replicas: pick(2), Gone: refs(givenUp...), Unchanged: r.IntN(3) == 0, ReleaseLevel: release.Latest,
			}
			if judged {
				answer.Judged, gone = new(h.obeyed), append(gone, givenUp...)
			}
			if judged && !answer.Unchanged {
				wanted = answer.Replicas
			}
			for _, s := range h.slots {
				s.retryAt = time.Time{}
			}
			require.Equal(t, judged, h.obey(answer) == nil)
			names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(gone, all[name]) && !slices.Contains(wanted, all[name]) })
			require.ElementsMatch(t, names, settled(t, h, all), "seed %d", seed)
		}
	}
}

func TestOpeningsAreBoundedAndEndWithTheHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := returned(t)
		h.ctx, h.cancel = context.WithCancel(t.Context())
		var begun atomic.Int32
		h.o.Open = func(*arion.ReplicaAssignment, string, shard.Replay, Hooks) (*shard.Shard, error) {
			begun.Add(1)
			time.Sleep(time.Second)
			return nil, os.ErrClosed
		}
		answer := &arion.SyncResponse{Position: &arion.CatalogPosition{}}
		for i := range int32(300) {
			answer.Replicas = append(answer.Replicas, assigned(i))
		}
		h.accept(answer)
		h.converge()
		time.Sleep(1500 * time.Millisecond)
		h.converge()
		require.Len(t, h.tasks, 300-2*maxOpening, "none is queued twice")
		require.Equal(t, syncInterval/4, h.rest())
		h.cancel()
		h.wg.Wait()
		require.EqualValues(t, 2*maxOpening, begun.Load())
	})
}

func TestOpenReplicaThatTurnsOutOutdatedClosesAndKeepsItsData(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	require.NoError(t, put(r.Shard, 1))
	n.mu.Lock()
	n.o.LogEnd = func(int64, int64) (shard.LogEnd, error) { return shard.LogEnd{}, nil }
	n.mu.Unlock()
	outdated := assigned(0)
	outdated.Outdated = true
	n.assign(outdated)
	n.awaitState(0, arion.ReplicaState_LOST)
	require.Nil(t, n.Route(1))
	require.NoError(t, n.Close())
	require.True(t, shard.HasData(r.Dir()))

	end, err := shard.EndOfLog(n.raft, r.Group(), 1)
	require.NoError(t, err)
	require.GreaterOrEqual(t, end.Index, r.AppliedIndex())
	require.Positive(t, end.Term)
	require.Positive(t, end.WrittenMS, "operators choose among copies by it")
}
