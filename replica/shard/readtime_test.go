package shard

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
)

func TestReadTimeStopsAtTheOldestUnappliedEntry(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.count("a")
		p.pass(p.o.proposalTimeout + time.Second)
		require.ErrorIs(t, p.answers["a"], kv.ErrTimeout)
		second := p.NowMS()
		p.count("b")
		p.pass(time.Second)
		require.EqualValues(t, soloStartMS, p.ReadMS(), "an entry that has timed out may still be applied")
		p.commit(0)
		require.Equal(t, second, p.ReadMS())
		p.report(1, raft.ErrNotLeader)
		require.Equal(t, p.NowMS(), p.ReadMS())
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
			require.Equal(t, p.NowMS(), p.ReadMS(), name)
		})
	}
}

func TestReadsWaitForAStalledEntry(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.raft.leased = time.Now()
		p.count("a")
		p.pass(maxReadLag)
		require.True(t, p.TryRead())
		p.pass(time.Millisecond)

		answers := make(chan error, 1)
		read := func() {
			p.ReadBarrier(func(err error) { answers <- err })
			(<-p.raft.rounds)(nil)
			synctest.Wait()
			require.Empty(t, answers)
		}
		read()
		require.ErrorIs(t, <-answers, kv.ErrTimeout)
		read()
		p.commit(0)
		require.NoError(t, <-answers)
		require.True(t, p.TryRead())
	})
}
