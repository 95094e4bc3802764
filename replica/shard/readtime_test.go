package shard

import (
	"cmp"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
)

// readMS returns the time up to which reads report records as expired without waiting.
func (p *proposing) readMS() uint64 {
	nowMS, pendingMS := p.ReadMS()
	return cmp.Or(pendingMS, nowMS)
}

func TestReadTimeStopsAtTheOldestUnappliedEntry(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.count("a")
		p.pass(p.o.proposalTimeout + time.Second)
		require.ErrorIs(t, p.answers["a"], kv.ErrTimeout)
		second := p.NowMS()
		p.count("b")
		p.pass(time.Second)
		require.EqualValues(t, soloStartMS, p.readMS(), "an entry that has timed out may still be applied")
		p.commit(0)
		require.Equal(t, second, p.readMS())
		p.report(1, raft.ErrNotLeader)
		require.Equal(t, p.NowMS(), p.readMS())
	})
}

func TestReadTimeContinuesUnlessALeaderMayExtendALife(t *testing.T) {
	for name, propose := range map[string]func(*proposing){
		"put":  func(p *proposing) { p.Write(putOf("k", "v"), func(kv.Outcome, error) {}) },
		"noop": func(p *proposing) { p.PushClock(func(error) {}) },
		"refused": func(p *proposing) {
			p.refusal = raft.ErrBusy
			p.count("a")
		},
		"deposed": func(p *proposing) {
			p.count("a")
			p.elect(2, 3)
		},
	} {
		whileLeading(t, func(t *testing.T, p *proposing) {
			propose(p)
			p.pass(time.Second)
			require.Equal(t, p.NowMS(), p.readMS(), name)
		})
	}
}

func TestOnlyAwaitPendingWaitsForAStalledEntry(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.raft.leased = time.Now()
		p.count("a")
		p.pass(maxReadLag)
		nowMS, pendingMS := p.ReadMS()
		require.Equal(t, []uint64{soloStartMS, 0}, []uint64{nowMS, pendingMS})
		p.pass(time.Millisecond)
		nowMS, pendingMS = p.ReadMS()
		require.Equal(t, []uint64{p.NowMS(), soloStartMS}, []uint64{nowMS, pendingMS})
		require.True(t, p.TryRead())

		answers := make(chan error, 1)
		wait := func() {
			go func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				answers <- p.AwaitPending(ctx)
			}()
			synctest.Wait()
			require.Empty(t, answers)
		}
		wait()
		require.ErrorIs(t, <-answers, kv.ErrTimeout)
		wait()
		p.commit(0)
		require.NoError(t, <-answers)
	})
}
