package raft

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/snapfile"
)

func TestHostKeepsItsOwnAddressAndLearnsLiteralOnes(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		h := c.nodes[0]
		require.NoError(t, h.SetAddresses(map[int64]string{1: "stale:1", 6: "other:1"}))
		require.Error(t, h.SetAddresses(map[int64]string{6: "moved:1", 7: "no port"}))
		require.Equal(t, h.Address(), h.book.Lookup(h.Self()))
		require.Equal(t, "other:1", h.book.Lookup(NodeTarget(6)))

		targets, err := h.Targets(map[uint64]string{1: "meta:1"})
		require.NoError(t, err)
		require.Equal(t, "meta:1", h.book.Lookup(targets[1]))
	})
}

func TestHostDoesNotStandInForAnotherMember(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		for member, want := range map[string]string{"n6": `belongs to "n6"`, "six": "is neither"} {
			_, err := c.nodes[0].tryStart(t.Context(), Spec{ShardID: 1, Members: map[uint64]string{1: member, 2: "n1"}})
			require.ErrorContains(t, err, want)
			require.False(t, c.nodes[0].HasReplica(1, 1))
		}
	})
}

func TestOnlyAnUnloadedReplicaIsReplacedOrLosesItsLog(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		h := c.nodes[0]
		require.NoError(t, h.RemoveData(t.Context(), 1, 1), "there is none yet")
		a := c.found(Spec{ShardID: 1}, h)[0]
		machine := a.hold(atApply)
		a.propose(number(1))
		synctest.Wait()
		h.Fail(1, 2, io.ErrUnexpectedEOF) // another replica
		require.Empty(t, a.failed())
		h.Fail(1, 1, io.ErrUnexpectedEOF)
		require.Equal(t, []error{io.ErrUnexpectedEOF}, a.failed())

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := h.tryStart(ctx, a.spec)
		require.ErrorContains(t, err, "still loaded")
		require.ErrorIs(t, h.RemoveData(ctx, 1, 1), context.DeadlineExceeded)
		require.True(t, h.HasReplica(1, 1))
		require.Zero(t, a.machine.closes.Load(), "Apply has not returned")

		time.AfterFunc(time.Second, machine.open)
		require.NoError(t, h.RemoveData(t.Context(), 1, 1))
		h.powerOff()
		h.close()
		h.open()
		require.False(t, h.HasReplica(1, 1))
		_, err = h.tryStart(t.Context(), a.spec)
		require.ErrorContains(t, err, "its votes were deleted")
	})
}

func TestReplicaWhoseDataEndsBeforeItsLogDoesNotStart(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		a := c.found(Spec{ShardID: 1}, c.nodes...)[0]
		a.add(1)
		a.truncate()
		a.stop()
		require.NoError(t, fsys.Remove(a.node.deployment().snapshotFile(proto.ID{ShardID: 1, ReplicaID: 1}, snapfile.StateExt)))
		_, err := a.node.tryStart(t.Context(), a.spec)
		require.ErrorIs(t, err, ErrDataLost)
	})
}

func TestPowerFailureAtEachStepOfAFirstStart(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		h := c.nodes[0]
		for step := 1; ; step++ {
			happened := h.powerOffAtChange(step)
			a := c.found(Spec{ShardID: uint64(step)}, h)[0]
			if h.disk.Watch(nil); !happened() {
				require.Greater(t, step, 5)
				return
			}
			require.EqualValues(t, 1, c.leaderAmong(a.reboot()).add(1))
		}
	})
}

func TestCloseGivesUpOnAStuckMachine(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		h := c.nodes[0]
		a := c.found(Spec{ShardID: 1}, h)[0]
		machine := a.hold(atApply)
		write := a.propose(number(1))
		synctest.Wait()
		began := time.Now()
		err := h.Close()
		require.ErrorContains(t, err, "did not shut down")
		require.Equal(t, closeWait, time.Since(began))
		require.ErrorIs(t, h.Close(), err)
		require.ErrorIs(t, c.answer(write).err, ErrUnknown)
		_, err = h.tryStart(t.Context(), Spec{ShardID: 2, Join: true})
		require.ErrorIs(t, err, ErrStopped)

		machine.open()
		c.await("the replica is unloaded", a.unloaded)
		h.Host = nil
	})
}
