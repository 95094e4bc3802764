package shard

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/kv"
)

// beginBatch submits n followed writes, and lets the proposer run after each.
func (p *proposing) beginBatch(n int) {
	for range n {
		p.Submit(incrOf("batch"), nil, overload.Ticket{Followed: true}, nil, func(kv.Outcome, error) {})
		synctest.Wait()
	}
}

// batch submits a whole batch of n writes.
func (p *proposing) batch(n int) {
	p.beginBatch(n - 1)
	p.Write(incrOf("batch"), func(kv.Outcome, error) {})
	synctest.Wait()
}

func TestEachBatchOfALoneCallerIsOneEntryAndNeverWaits(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		sizes := []int{100, 100, 15, 10, 1, 2}
		for i, n := range sizes {
			p.batch(n)
			require.Equal(t, sizes[:i+1], p.sizes())
			p.pass(time.Millisecond)
			p.commit(i)
		}
		require.Equal(t, "228", p.value("batch"))
	})
}

func TestBatchesOfSeveralCallersShareAnEntry(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.batch(10)
		p.batch(10)
		p.pass(time.Millisecond)
		p.commit(0)
		require.Equal(t, []int{10}, p.sizes())
		p.batch(3)
		require.Equal(t, []int{10, 13}, p.sizes(), "both callers are back")
	})
}

func TestAnUnfinishedBatchLingersBrieflyAndHoldsUpNobody(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.beginBatch(3)
		p.pass(maxLinger - 1)
		p.beginBatch(1)
		require.Empty(t, p.entries)
		p.pass(1)
		require.Equal(t, []int{4}, p.sizes())
		p.commit(0)

		p.beginBatch(2)
		p.count("another caller")
		require.Equal(t, []int{4, 3}, p.sizes())
	})
}

func TestANewTermForgetsAnUnfinishedBatch(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.beginBatch(3)
		p.elect(1, 3)
		p.batch(2)
		require.Equal(t, []int{2}, p.sizes())
	})
}
