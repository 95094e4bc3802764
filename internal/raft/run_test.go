package raft

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/workers"
)

func TestLeaderSendsWhileItSyncs(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		log := a.node.holdLog()
		write := a.propose(number(1))
		c.awaitTotal(1, b, d)
		require.Zero(t, a.total(), "a machine must not get ahead of its log")
		log.open()
		require.NoError(t, c.answer(write).err)
	})
}

func TestWriteWaitsUntilAMajorityHasSyncedIt(t *testing.T) {
	for name, held := range map[string][2]int{"both followers": {1, 2}, "the leader and a follower": {0, 1}} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *cluster) {
				a, b, d := c.trio(1)
				first, _ := c.nodes[held[0]].holdLog(), c.nodes[held[1]].holdLog()
				write := a.propose(number(1))
				time.Sleep(testElection)
				require.Empty(t, write)
				require.Zero(t, a.total()+b.total()+d.total())
				first.open()
				require.NoError(t, c.answer(write).err)
			})
		})
	}
}

func TestNewsOfACommitWaitsUnlessItIsAnnounced(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, _ := c.trio(1)
		time.Sleep(testTick + testTick/2) // between two heartbeats, with nothing held back
		a.add(1)
		require.Zero(t, b.total())
		a.Announce()
		require.Zero(t, c.await("the follower applies", func() bool { return b.total() == 1 }))
	})
}

func TestFollowersOfManyBusyGroupsLagByABoundedTime(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		const groups, writes, pause = 24, 30, 10 * time.Millisecond
		var leaders, followers []*member
		for shard := range uint64(groups) {
			leader, follower, _ := c.trio(1 + shard)
			leaders, followers = append(leaders, leader), append(followers, follower)
		}
		var longest time.Duration
		for range writes {
			for i, leader := range leaders {
				longest = max(longest, time.Duration(leader.total()-followers[i].total())*pause)
				leader.add(1)
			}
			time.Sleep(pause)
		}
		require.Greater(t, longest, commitDelay)
		require.LessOrEqual(t, longest, maxCommitDelay)
		c.awaitTotal(writes, followers...)
	})
}

func TestStalledMachineDelaysNoOtherGroup(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		var writes []pending
		for shard := range uint64(workers.MaxIdle + 1) {
			stalled := c.found(Spec{ShardID: 2 + shard}, c.nodes...)[0]
			stalled.hold(atApply)
			writes = append(writes, stalled.propose(number(1)))
		}
		began := time.Now()
		require.EqualValues(t, 1, c.found(Spec{ShardID: 1}, c.nodes...)[0].add(1))
		require.Zero(t, time.Since(began))
		for i, write := range writes {
			require.Empty(t, write)
			c.gates[i].open()
			require.NoError(t, c.answer(write).err)
		}
	})
}

func TestReadWaitsForTheMachine(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		machine := a.hold(atApply)
		a.propose(number(1))
		c.awaitTotal(1, b, d)
		read := a.read()
		time.Sleep(testElection)
		require.Empty(t, read)
		machine.open()
		require.NoError(t, c.answer(read).err)
	})
}

func TestLeaderWithAStuckLogFallsSilentAndIsReplaced(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		log, began := a.node.holdLog(), time.Now()
		write := a.propose(number(1))
		successor := c.leaderAmong(b, d)
		require.Greater(t, time.Since(began), minStall, "a hiccup causes no election")
		require.EqualValues(t, 3, successor.add(2))
		c.await("the stuck leader steps down", func() bool { return !a.leads() })
		c.await("the host says why", func() bool { return a.node.LogStuck() != nil })
		silence, _ := successor.Silence(1)
		require.Greater(t, silence, time.Second)

		log.open()
		require.Equal(t, outcome{result: uint64(1)}, c.answer(write))
		c.awaitTotal(3, a, b, d)
		require.True(t, successor.leads())
	})
}

// Each sync is quick, but one for each truncation would add up to a stall.
func TestManyTruncationsAtOnceDoNotSilenceAHost(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		var groups []*member
		for shard := range uint64(60) {
			groups = append(groups, c.found(Spec{ShardID: 1 + shard}, c.nodes...)[0])
		}
		c.nodes[0].disk.Watch(func(string, error) { time.Sleep(10 * time.Millisecond) })
		for _, g := range groups {
			g.Truncate()
		}
		time.Sleep(3 * minStall)
		require.Less(t, c.nodes[0].LogDelay(), minStall/4)
		for _, g := range groups {
			require.Equal(t, g.logEnd()+1, g.FirstIndex())
		}
	})
}

// narrowNetwork carries 4 MB a second on each connection.
type narrowNetwork struct{ env.Network }

type narrowConn struct{ net.Conn }

func (n narrowNetwork) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := n.Network.Dial(ctx, network, address)
	return narrowConn{c}, err
}

func (c narrowConn) Write(b []byte) (int, error) {
	time.Sleep(time.Duration(len(b)) * time.Second / (4 << 20))
	return c.Conn.Write(b)
}

func TestLargeEntriesHoldUpNoHeartbeats(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *cluster) {
		flooding, other := c.found(Spec{ShardID: 1}, c.nodes...), c.found(Spec{ShardID: 2}, c.nodes...)
		began := time.Now()
		var last pending
		for range 12 {
			last = flooding[0].propose(padded(512 << 10))
		}
		for len(last) == 0 {
			asked := time.Now()
			require.NoError(t, other[0].barrier())
			require.Less(t, time.Since(asked), testTick)
			time.Sleep(testTick)
		}
		require.Greater(t, time.Since(began), 2*testElection, "the flood has outlasted every timeout")
		for _, m := range append(flooding, other...) {
			require.Equal(t, []uint64{1, 2}, []uint64{m.leader.Load(), m.term.Load()})
		}
	}, func(o *Options) { o.Env.Network = narrowNetwork{o.Env.Network} })
}

func TestLargestCommandIsReplicated(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *cluster) {
		members := c.found(Spec{ShardID: 1}, c.nodes...)
		require.NoError(t, c.answer(members[0].propose(padded(core.MaxCommandBytes))).err)
		c.awaitTotal(1, members...)
		require.Zero(t, c.nodes[1].counted("bad_connections"))
	})
}

func TestCommandsAreAppliedDuringASyncAndTheTruncationWaitsForIt(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		a := c.found(Spec{ShardID: 1, SnapshotEntries: 5, KeepEntries: 1}, c.nodes...)[0]
		sync := a.hold(atSync)
		for range 10 {
			a.add(1)
		}
		require.True(t, sync.reached.Load())
		stored, _ := a.node.wal.Describe(1, 1)
		require.Zero(t, stored.Snapshot.Index+stored.Compacted)
		sync.open()
		c.await("the log is truncated", func() bool { return a.FirstIndex() == a.logEnd() })
	})
}

func TestSyncThatFindsNoRoomPostponesTheTruncation(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		a := c.found(Spec{ShardID: 1, SnapshotEntries: 5}, c.nodes...)[0]
		a.machine.hooks.set(atSync, func() error { return errTryLater })
		for a.machine.hooks.count(atSync) < 2 {
			a.add(1)
		}
		require.EqualValues(t, 1, a.FirstIndex())
		a.machine.hooks.set(atSync, nil)
		for range 5 {
			a.add(1)
		}
		require.Greater(t, a.FirstIndex(), uint64(1))
	})
}

func TestPowerFailureAtEachStepOfATruncation(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		a := c.found(Spec{ShardID: 1}, c.nodes...)[0]
		for step := 1; ; step++ {
			require.EqualValues(t, step, a.add(1))
			happened := a.node.powerOffAtChange(step)
			a.truncate()
			if a.node.disk.Watch(nil); !happened() {
				require.Greater(t, step, 5)
				return
			}
			a = c.leaderAmong(a.reboot())
		}
	})
}
