//go:build invariants

package raft

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/require"
)

// awaitSleep returns which host leads.
func (c *trio) awaitSleep() (leader int) {
	c.t.Helper()
	require.Eventually(c.t, func() bool {
		leader = int(c.forger().Leader) - 1
		return leader >= 0 && c.host(0).Asleep()+c.host(1).Asleep()+c.host(2).Asleep() == 3
	}, time.Minute, time.Millisecond, "the group does not sleep")
	return leader
}

func (c *trio) awaitSuccessor(old int, why string) {
	c.t.Helper()
	require.Eventually(c.t, func() bool {
		leader, _, known, _ := c.host((old + 1) % 3).NodeHost().GetLeaderID(forgedShard)
		return known && int(leader) != old+1
	}, time.Minute, time.Millisecond, why)
}

// A sleeping group replaces its leader without anybody asking it for anything.
func TestSleepingGroupFailsOver(t *testing.T) {
	var cut atomic.Uint64
	c := newTrio(t, t.TempDir(), func(o *Options) {
		o.Fault = func(_ string, m *raftpb.Message) bool { return m.From != cut.Load() && m.To != cut.Load() }
	})
	for name, lose := range map[string]func(i int){
		"host ends":     func(i int) { require.NoError(t, c.host(i).Close()) },
		"replica stops": func(i int) { require.NoError(t, c.host(i).Stop(forgedShard, uint64(i+1))) },
		"network cut":   func(i int) { cut.Store(uint64(i + 1)) },
	} {
		c.write()
		old := c.awaitSleep()
		lose(old)
		c.awaitSuccessor(old, name)
		require.NoError(t, c.host(old).Close())
		cut.Store(0)
		c.start(old)
	}
	c.awaitSleep()
}

func TestHostInTroubleWakesItsGroups(t *testing.T) {
	c := newTrio(t, t.TempDir())
	follower := (c.awaitSleep() + 1) % 3
	c.host(follower).SetUnfit(true)
	require.Eventually(t, func() bool {
		_, fit := c.host(max(int(c.forger().Leader)-1, 0)).Silence(forgedShard, uint64(follower+1))
		return !fit
	}, time.Minute, time.Millisecond, "the leader hears of a full disk")
	c.host(follower).SetUnfit(false)

	leader := c.awaitSleep()
	c.host(leader).delays.begin(99) // a save that never ends
	require.Eventually(t, func() bool { return c.host((leader+1)%3).Asleep() == 0 }, time.Minute, time.Millisecond)
}

func TestSleepingLeaderWhoseWorkerHangsIsReplaced(t *testing.T) {
	c := newTrio(t, t.TempDir())
	old, release := c.awaitSleep(), make(chan struct{})
	defer close(release)
	_, err := intercept(c.host(old).NodeHost(), forgedShard, func(_ coreState, core handler) handler {
		return func(m raftpb.Message) error { <-release; return core(m) }
	})
	require.NoError(t, err)
	c.awaitSuccessor(old, "nobody takes over")
}
