package raft

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/test/memnet"
)

func ignoreOutcome(any, error) {}

func TestLifeOfAReplica(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		began := time.Now()
		a, b, d := c.trio(1)
		require.Less(t, time.Since(began), testTick, "a new group waits for no timeout")
		require.EqualValues(t, 2, a.term.Load())
		require.Len(t, b.Members().Voting, 3)

		cmd := number(5)
		first := a.propose(cmd)
		clear(cmd) // it has been copied
		second := a.propose(number(2))
		require.Equal(t, outcome{result: uint64(5)}, c.answer(first))
		require.Equal(t, outcome{result: uint64(7)}, c.answer(second))
		require.LessOrEqual(t, c.await("a follower applies", func() bool { return b.total() == 7 }), commitDelay)

		require.ErrorIs(t, b.Propose(number(1), ignoreOutcome), ErrNotLeader)
		require.ErrorIs(t, b.barrier(), ErrNotLeader)
		require.ErrorIs(t, b.Transfer(3), ErrNotLeader)
		require.ErrorIs(t, a.Propose(make([]byte, core.MaxCommandBytes+1), ignoreOutcome), ErrTooLarge)

		b.spec.AwaitReplay = true
		b = b.reboot()
		require.EqualValues(t, 7, b.total(), "Start has waited for the replay")

		for _, n := range c.nodes {
			n.powerOff()
		}
		a, b, d = a.reboot(), b.reboot(), d.reboot()
		require.EqualValues(t, 8, c.leaderAmong(a, b, d).add(1))
		c.awaitTotal(8, a, b, d)
	})
}

func TestEachOfManyCallersGetsItsOwnResult(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		const callers, each = 8, 25
		members := c.found(Spec{ShardID: 1, SnapshotEntries: 30, KeepEntries: 20}, c.nodes...)
		results := make(chan any, callers*each)
		var all sync.WaitGroup
		for range callers {
			all.Go(func() {
				for range each {
					results <- (<-members[0].propose(number(1))).result
					<-members[0].read()
				}
			})
		}
		all.Wait()
		distinct := map[any]bool{}
		for range callers * each {
			distinct[<-results] = true
		}
		require.Len(t, distinct, callers*each)
		require.NotContains(t, distinct, nil)
		c.awaitTotal(callers*each, members...)
		require.Greater(t, members[0].FirstIndex(), uint64(1), "the log is truncated by itself")
	})
}

func TestCallbackMayProposeAgain(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		a := c.found(Spec{ShardID: 1}, c.nodes...)[0]
		require.NoError(t, a.Propose(number(1), func(any, error) { _ = a.Propose(number(2), ignoreOutcome) }))
		c.awaitTotal(3, a)
	})
}

// The new leader appends a single entry, so the log never reaches the indexes of the later proposals.
func TestDeposedLeaderAnswersAllItsRequests(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		c.isolate(a.node)
		lost, read := []pending{a.propose(number(1)), a.propose(number(1)), a.propose(number(1))}, a.read()
		c.leaderAmong(b, d)
		require.ErrorIs(t, c.answer(read).err, ErrNotLeader)
		require.Empty(t, lost[0], "it cannot know the outcome yet")
		c.net.Heal()
		for _, p := range lost {
			require.ErrorIs(t, c.answer(p).err, ErrNotLeader)
		}
		c.awaitTotal(0, a, b, d)
	})
}

func TestLeaderRefusesMoreThanItMayKeep(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		a := c.found(Spec{ShardID: 1}, c.nodes...)[0]
		log := a.node.holdLog()
		taken := a.propose(padded(600 << 10))
		require.ErrorIs(t, a.Propose(padded(600<<10), ignoreOutcome), ErrBusy)
		log.open()
		require.NoError(t, c.answer(taken).err)
		require.EqualValues(t, 2, a.add(1))

		a.node.saver.bytes.Add(maxUnsavedBytes + 1)
		require.ErrorIs(t, a.Propose(number(1), ignoreOutcome), ErrBusy, "other groups have filled the host's queue")
	}, func(o *Options) { o.MaxInMemLogBytes = 1 << 20 })
}

func TestStopAndCloseAnswerEverything(t *testing.T) {
	for name, end := range map[string]func(*member){"stop": (*member).stop, "close": func(m *member) { m.node.close() }} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *cluster) {
				a, b, _ := c.trio(1)
				c.isolate(a.node)
				write, read, change := a.propose(number(1)), a.read(), make(pending, 1)
				go func() { change <- outcome{err: a.change(Remove, b.node)} }()
				synctest.Wait()
				began := time.Now()
				end(a)
				require.ErrorIs(t, c.answer(write).err, ErrUnknown)
				require.ErrorIs(t, c.answer(read).err, ErrStopped)
				require.ErrorIs(t, c.answer(change).err, ErrUnknown)
				require.Less(t, time.Since(began), testTick, "it waits for no peer")

				a.Stop()
				_, leased := a.LeaseAge(time.Now())
				require.False(t, leased)
				for _, err := range []error{a.Propose(number(1), ignoreOutcome), a.barrier(), a.Transfer(2), a.change(Remove, b.node)} {
					require.ErrorIs(t, err, ErrStopped)
				}
				require.Empty(t, a.failed())
			})
		})
	}
}

func TestFailureOfAMachineStopsItsReplicaAlone(t *testing.T) {
	broken := errors.New("broken")
	for name, tc := range map[string]struct {
		step machineStep
		hook func() error
		want error
	}{
		"error in Apply": {atApply, func() error { return broken }, broken},
		"panic in Apply": {atApply, func() error { panic("broken") }, errPanic},
		"error in Sync":  {atSync, func() error { return broken }, broken},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 1, func(t *testing.T, c *cluster) {
				a, other := c.found(Spec{ShardID: 1, SnapshotEntries: 3}, c.nodes...)[0], c.found(Spec{ShardID: 2}, c.nodes...)[0]
				a.machine.hooks.set(tc.step, tc.hook)
				if o := c.answer(a.propose(number(1))); tc.step == atApply {
					require.ErrorIs(t, o.err, ErrUnknown)
				}
				c.await("the replica stops", a.unloaded)
				require.Len(t, a.failed(), 1)
				require.ErrorIs(t, a.failed()[0], tc.want)
				require.EqualValues(t, 1, a.FirstIndex(), "its log is whole")
				require.EqualValues(t, 1, other.add(1))

				a.machine.hooks.set(tc.step, nil)
				require.EqualValues(t, 2, c.leaderAmong(a.restart()).add(1))
			})
		})
	}
}

func TestPanicOfTheCoreStopsItsReplicaAlone(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		other, _, _ := c.trio(2)
		var answered outcome
		a.do(func(replica *core.Core) {
			require.NoError(t, replica.Propose(number(1), func(_ any, err error) { answered.err = err }))
			panic("impossible")
		})
		require.ErrorIs(t, answered.err, ErrUnknown)
		require.ErrorIs(t, a.failed()[0], errPanic)
		require.EqualValues(t, 1, other.add(1))
		require.EqualValues(t, 2, c.leaderAmong(b, d).add(2), "no effect of the broken event was carried out")
	})
}

func TestReplicaJoinsTakesOverAndRemovesAFounder(t *testing.T) {
	withCluster(t, 4, func(t *testing.T, c *cluster) {
		a, b, _ := c.trio(1)
		a.add(5)
		require.ErrorIs(t, a.ChangeMembers(t.Context(), Change{Kind: Remove, ReplicaID: 2, After: 1}), ErrRejected)
		require.NoError(t, a.change(AddNonVoter, c.nodes[3]))
		joiner := c.nodes[3].start(Spec{ShardID: 1, Join: true})
		c.awaitTotal(5, joiner)
		require.ErrorIs(t, a.Transfer(4), ErrRejected)

		// It cannot campaign before it has applied its promotion, which waits for its disk.
		slow := joiner.node.holdLog()
		time.AfterFunc(testTick, slow.open)
		require.NoError(t, a.change(Promote, joiner.node))
		require.EqualValues(t, 2, a.changes.Load())
		slow = joiner.hold(atApply)
		a.add(1)
		time.AfterFunc(3*testTick, slow.open)
		require.NoError(t, a.TransferAndWait(t.Context(), 4))
		require.Same(t, joiner, c.leaderAmong(joiner))

		require.NoError(t, joiner.change(Remove, a.node))
		c.await("the removed replica stops", a.unloaded)
		require.True(t, a.removed.Load())
		require.Empty(t, a.failed())
		require.ErrorIs(t, joiner.change(AddNonVoter, a.node), ErrRejected, "its id never comes back")
		require.EqualValues(t, 7, joiner.add(1))

		a.node.powerOff()
		a = a.reboot()
		c.await("it stops again", a.unloaded)
		require.True(t, a.removed.Load())
		b.node.powerOff()
		b.spec.AwaitReplay = true
		require.Equal(t, joiner.Members(), b.reboot().Members())
	})
}

// The answer to its heartbeat comes from a replica that is no member any more.
func TestReadOutlastsTheRemovalOfTheLastFollower(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *cluster) {
		members := c.found(Spec{ShardID: 1}, c.nodes...)
		a, b := members[0], members[1]
		c.net.SetLink(b.node.link, a.node.link, memnet.Link{Delay: 10 * time.Millisecond})
		read := make(chan pending, 1)
		time.AfterFunc(5*time.Millisecond, func() { read <- a.read() })
		require.NoError(t, a.change(Remove, b.node))
		require.NoError(t, c.answer(<-read).err)
	})
}

func TestLeadershipGoesOnlyToAFollowerThatIsHeardAndCanWrite(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		c.awaitSleep()
		b.node.SetUnfit(true)
		c.await("a pulse tells of it", func() bool { _, fit := a.Silence(2); return !fit })
		require.True(t, b.Unfit())
		require.ErrorIs(t, a.Transfer(2), ErrBusy)
		require.EqualValues(t, 3, a.Successor())

		c.isolate(d.node)
		time.Sleep(testElection)
		silence, _ := a.Silence(3)
		require.InDelta(t, testElection, silence, float64(testTick))
		require.Zero(t, a.Successor())
		require.ErrorIs(t, a.TransferAndWait(context.Background(), 3), ErrUnknown)
		require.EqualValues(t, 1, a.add(1), "it leads on after a transfer that came to nothing")
	})
}
