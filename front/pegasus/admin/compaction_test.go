package admin

import (
	"fmt"
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
)

func TestSettingsThatACompactionWrites(t *testing.T) {
	type request = admin.StartAppManualCompactRequest
	const once, running = "manual_compact.once.", "manual_compact.max_concurrent_running_count"
	for name, tc := range map[string]struct {
		q       request
		differs map[string]string // from the defaults; nil if the request is refused
	}{
		"defaults":              {request{}, map[string]string{}},
		"defaults, spelled out": {request{TargetLevel: new(int32(-1)), MaxRunningCount: new(int32(0)), Bottommost: new(false)}, map[string]string{}},
		"a limit":               {request{MaxRunningCount: new(int32(1))}, map[string]string{running: "1"}},
		"a time":                {request{TriggerTime: new(int64(1))}, map[string]string{once + "trigger_time": "1"}},
		"a negative limit":      {q: request{MaxRunningCount: new(int32(-1))}},
		"no level":              {q: request{TargetLevel: new(int32(-2))}},
	} {
		l := newLeader(t, 1)
		tc.q.AppName = l.Create("a", 1).Name
		got := codeOf(handle(l.Context(), l, l.startCompaction, &tc.q))
		if tc.differs == nil {
			require.Equal(t, code.InvalidParameters, got, name)
			require.Empty(t, l.Proposed, name)
			continue
		}
		want := map[string]string{once + "target_level": "-1", once + "bottommost_level_compaction": "skip", once + "trigger_time": fmt.Sprint(l.Time.Unix())}
		maps.Copy(want, tc.differs)
		require.Equal(t, want, l.Catalog.Table(1).Envs, name)
		require.NoError(t, setting.CheckAll(want))
	}
}

func TestFinishedCompactionStaysFinished(t *testing.T) {
	l := newLeader(t, 1)
	table := l.Create("a", 1)
	progress := func(trigger string, compacted int64) int {
		l.setEnv("a", setting.CompactOnce, trigger)
		report := &arion.ReplicaReport{TableID: table.ID, ReplicaID: 1, CompactedUnixSec: compacted}
		l.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: 1, Boot: 1}, Replicas: []*arion.ReplicaReport{report}})
		done, _, err := l.CompactionProgress(l.Catalog.Table(table.ID))
		require.NoError(t, err)
		return done
	}
	require.Equal(t, 1, progress("100", 100))
	require.Equal(t, 1, progress("100", 0), "the replica was rebuilt")
	require.Zero(t, progress("200", 100), "another compaction was started")
}

// A compaction that the meta server accepts and the replica servers refuse stays at 0 % for ever.
func TestCompactionIsDisabledByEverySpellingOfTrue(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	for _, value := range []string{"true", "TRUE", "tRue", "1"} {
		if setting.Check(setting.CompactDisabled, value) == nil {
			l.setEnv("a", setting.CompactDisabled, value)
			require.Equal(t, code.OperationDisabled, codeOf(handle(l.Context(), l, l.startCompaction, &admin.StartAppManualCompactRequest{AppName: "a"})), value)
		}
	}
	require.Equal(t, code.InvalidState, codeOf(handle(l.Context(), l, l.queryCompaction, &admin.QueryAppManualCompactRequest{AppName: "a"})))
}
