package host

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/ops"
)

func TestLeaderReportsOnlyWhatIsAmiss(t *testing.T) {
	var r arion.ReplicaReport
	reportProgress(&r, raft.Progress{CommitStall: time.Second / 2, Followers: []raft.Follower{
		{ReplicaID: 2, Match: 9, Lag: 500, Behind: time.Second},
		{ReplicaID: 3, Lag: 9, Silence: math.MaxInt64}, // just after an election
	}})
	require.Zero(t, r)

	reportProgress(&r, raft.Progress{ApplyStall: 6 * time.Second, Followers: []raft.Follower{
		{ReplicaID: 2, Match: 9, Lag: 500, Behind: time.Minute, Obstacle: "slow"},
		{ReplicaID: 3, Match: 9, Silence: time.Minute},
		{ReplicaID: 4, Snapshot: &raft.SnapshotProgress{}},
	}})
	require.EqualValues(t, 6, r.StalledSec)
	require.Equal(t, []*arion.FollowerLag{{ReplicaID: 2, Obstacle: "slow"}, {ReplicaID: 3}, {ReplicaID: 4, Snapshot: true}}, r.Lagging)
}

func TestCatchingUpDelaysOnlyTheFirstReadiness(t *testing.T) {
	h, behind := &Host{log: obs.Discard()}, &arion.SyncResponse{Unchanged: true, CatchingUp: "catching up"}
	h.accept(behind)
	require.EqualError(t, h.Ready(), "catching up")
	h.accept(&arion.SyncResponse{Unchanged: true})
	require.NoError(t, h.Ready())
	h.accept(behind)
	require.NoError(t, h.Ready())
}

func TestChangesOfDisksMakeEvents(t *testing.T) {
	var e diskEvents
	for _, step := range []struct{ a, b, want string }{
		{ops.DiskOK, "", ""},
		{ops.DiskOK, ops.DiskOK, "disk b (/b) was added"},
		{ops.DiskOK, ops.DiskOK, ""},
		{ops.DiskFull, ops.DiskOK, "disk a (/a) is full"},
		{ops.DiskOK, ops.DiskOK, "disk a (/a) has room again"},
		{ops.DiskOK, ops.DiskFailed, "disk b has failed"},
		{ops.DiskOK, ops.DiskOK, "disk b (/b) is in use again"},
		{ops.DiskOK, ops.DiskRemoving, "disk b (/b) is being removed"},
		{ops.DiskOK, "", "disk b (/b) was removed"},
	} {
		disks := map[string]ops.Disk{"/a": {Tag: "a", State: step.a}}
		if step.b != "" {
			disks["/b"] = ops.Disk{Tag: "b", State: step.b, Trouble: "disk b has failed"}
		}
		e.pending = nil
		e.compare(disks, time.UnixMilli(1))
		told := ""
		for _, event := range e.pending {
			told += event.Text
		}
		require.Equal(t, step.want, told)
	}

	started := new(diskEvents)
	started.compare(map[string]ops.Disk{"/b": {State: ops.DiskFailed, Trouble: "not mounted"}}, time.UnixMilli(1))
	require.Equal(t, []*arion.NodeEvent{{UnixMs: 1, Warning: true, Text: "not mounted"}}, started.pending)
}
