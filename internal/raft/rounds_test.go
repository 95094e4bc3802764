package raft

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// join proposes a command in the next round. A refusal is its outcome.
func (m *member) join(cmd []byte) pending {
	p := make(pending, 1)
	require.True(m.node.c.t, m.JoinRound(func(round Proposer) {
		err := round.Propose(cmd, func(result any, err error) { p <- outcome{result, err} })
		if err != nil {
			p <- outcome{err: err}
		}
	}))
	return p
}

func TestFollowerSavesARoundWithOneSync(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		var leaders []*member
		for shard := range uint64(8) {
			leader, _, _ := c.trio(1 + shard)
			leaders = append(leaders, leader)
		}
		log := c.nodes[0].holdLog()
		writes := []pending{leaders[0].propose(number(1))}
		time.Sleep(testTick / 2)
		var followerSyncs atomic.Int32
		c.nodes[1].disk.DelaySyncs(func(string) { followerSyncs.Add(1) })
		for _, leader := range leaders[1:] {
			writes = append(writes, leader.join(number(1)))
			synctest.Wait()
		}
		log.open()
		for _, write := range writes {
			require.NoError(t, c.answer(write).err)
		}
		synctest.Wait()
		require.EqualValues(t, 1, followerSyncs.Load())
	})
}

func TestRoundOfAnIdleLogDoesNotWait(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		a := c.found(Spec{ShardID: 1}, c.nodes...)[0]
		a.node.saver.rounds.active.Store(true)
		write := a.join(number(1))
		synctest.Wait()
		require.Len(t, write, 1)
	})
}

func TestRefusalsInARoundKeepTheirCauses(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		require.ErrorIs(t, c.answer(a.join(padded(2<<20))).err, ErrTooLarge)
		require.ErrorIs(t, c.answer(b.join(number(1))).err, ErrNotLeader)
		d.node.close()
		require.ErrorIs(t, c.answer(d.join(number(1))).err, ErrStopped)
		a.node.saver.bytes.Add(maxUnsavedBytes + 1)
		require.ErrorIs(t, c.answer(a.join(number(1))).err, ErrBusy)
	}, func(o *Options) { o.MaxInMemLogBytes = 1 << 20 })
}

func TestStalledMachineHoldsUpNoRound(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		stalled, other := c.found(Spec{ShardID: 1}, c.nodes...)[0], c.found(Spec{ShardID: 2}, c.nodes...)[0]
		stalled.hold(atApply)
		for range 3 {
			stalled.join(number(1))
			require.NoError(t, c.answer(other.join(number(1))).err)
		}
		require.Zero(t, stalled.total())
	})
}

func TestRoundIsBoundedAndDissolvesWhileTheLogHangs(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		a := c.found(Spec{ShardID: 1}, c.nodes...)[0]
		log := a.node.holdLog()
		a.propose(number(1))
		synctest.Wait()
		a.node.saver.rounds.active.Store(true)
		for range maxRoundGroups {
			a.join(number(1))
		}
		require.False(t, a.JoinRound(func(Proposer) { t.Error("it was called although the round was full") }))
		time.Sleep(2 * testTick)
		synctest.Wait()
		require.Empty(t, a.node.saver.rounds.joined)
		require.False(t, a.InRounds())
		log.open()
		c.awaitTotal(1+maxRoundGroups, a)
	})
}

func TestRoundsNeedSmallWritesOfManyGroupsOnAFastDisk(t *testing.T) {
	const fast, slow = 200 * time.Microsecond, 3 * time.Millisecond
	many := []queuedSave{{group: new(Group)}, {group: new(Group)}, {group: new(Group)}, {group: new(Group)}}
	for name, load := range map[string]struct {
		saves  []queuedSave
		bytes  int
		took   []time.Duration
		active bool
	}{
		"many groups":         {many, 1000, []time.Duration{fast}, true},
		"busy processors":     {many, 1000, []time.Duration{fast, slow, slow, slow}, true},
		"two groups":          {many[:2], 1000, []time.Duration{fast}, false},
		"a lone writer":       {many[:1], 1000, []time.Duration{fast}, false},
		"one pipelined group": {slices.Repeat(many[:1], 4), 1000, []time.Duration{fast}, false},
		"large values":        {many, smallWriteBytes + 1, []time.Duration{fast}, false},
		"a disk that slows":   {many, 1000, []time.Duration{slow}, false},
	} {
		for _, meanSavesBefore := range []float64{0, maxRoundGroups} {
			r := rounds{meanSaves: meanSavesBefore}
			for i := range 100 {
				r.note(load.saves, load.bytes, load.took[i%len(load.took)])
			}
			require.Equal(t, load.active, r.active.Load(), name)
		}
	}
}
