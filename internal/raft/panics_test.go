package raft

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/ports"
)

func TestDisputeTakesBothTimeAndRepetition(t *testing.T) {
	for _, tc := range []struct {
		kind  raftpb.MessageType
		pause time.Duration
		borne int
	}{
		{raftpb.Replicate, time.Hour, disputeCount - 1},
		{raftpb.Replicate, disputeTime / 100, 100},
		{raftpb.Heartbeat, time.Second, 1000},
	} {
		var d disputed
		n := 0
		for now := time.Unix(1, 0); n < 1000 && d.dispute(&raftpb.Message{Type: tc.kind}, errPanic, now) == nil; now = now.Add(tc.pause) {
			n++
		}
		require.Equal(t, tc.borne, n, "%+v", tc)
	}
}

func TestPanicCostsAMessageOrAReplica(t *testing.T) {
	h, err := Open(testOptions(t, t.TempDir(), ports.Address(t)))
	require.NoError(t, err)
	defer h.Close()
	synctest.Test(t, func(t *testing.T) {
		var failure error
		h.Subscribe(9, 2, Events{Failed: func(err error) { failure = err }})
		handled := 0
		handle := h.recovering(9, 2, func(m raftpb.Message) error {
			if m.Reject {
				panic("contradiction")
			}
			handled++
			return nil
		})
		for range 2 * disputeCount { // good entries in between show that the leader is not the sender
			require.NoError(t, handle(raftpb.Message{Type: raftpb.Replicate, Reject: true}))
			require.NoError(t, handle(*validateAppend()))
			time.Sleep(time.Second)
		}
		require.NoError(t, failure)

		require.NoError(t, handle(raftpb.Message{Type: raftpb.ReplicateResp, Reject: true}))
		require.NoError(t, handle(*validateAppend()))
		synctest.Wait()
		require.ErrorContains(t, failure, "contradiction")
		require.Equal(t, 2*disputeCount, handled, "the core may be half changed")
	})

	// Raft would truncate the log behind a snapshot of entries that were never applied.
	files, dir := snapshotFS{h.o.files, h.log, &h.failed}, t.TempDir()
	for replica, want := range map[uint64]error{2: statemachine.ErrSnapshotAborted, 3: nil} {
		require.ErrorIs(t, files.MkdirAll(filepath.Join(dir, snapshotDir(9, replica), "1"+savedSuffix), 0o755), want)
	}
}
