package nodesync

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/test/metatest"
)

func TestStopReportOnlyAdvancesTheRegisteredLife(t *testing.T) {
	former, present := &arion.NodeLife{Number: 5}, &arion.NodeLife{Number: 6, Log: 50}
	for name, tc := range map[string]struct {
		report *arion.SyncRequest
		cert   string
		answer code.Code
		log    uint64
	}{
		"further":              {livedSync(200, present), "one", code.OK, 200},
		"not as far":           {livedSync(90, present), "one", code.OK, 100},
		"after the next start": {livedSync(200, former), "one", code.InvalidState, 100},
		"of an unknown node":   {metatest.SyncOf(2, "c", nil), "two", code.InvalidState, 100},
		"from another server":  {livedSync(200, present), "two", code.InconsistentState, 100},
		"negative":             {livedSync(-1, present), "one", code.InvalidParameters, 100},
		"empty":                {arion.NewSyncRequest(), "one", code.InvalidParameters, 100},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, 0)
			l.Sync(l.Context(), livedSync(100, former, present), l.Time, "one")
			l.CreateShards([]int64{1})
			l.Time = l.Time.Add(time.Hour)

			require.Equal(t, tc.answer, l.stopped(l.Context(), tc.report, tc.cert).Err.Code())
			want := identity.Position{Life: present.Number, Log: tc.log}
			require.Equal(t, want, l.Catalog.Node(1).Position)
			require.Equal(t, want, l.Tracker.Position(1))
			require.Len(t, l.Catalog.Nodes(), 1)
			require.False(t, l.Catalog.Shard(1, 0).Replicas[0].Outdated)
			require.False(t, l.Tracker.Alive(1))
		})
	}
}

func TestSyncThatTheStopReportOvertookIsNoRollback(t *testing.T) {
	l, life := newLeader(t, 0), &arion.NodeLife{Number: 5}
	l.Sync(l.Context(), livedSync(100, life), l.Time, "")
	l.CreateShards([]int64{1})
	l.stopped(l.Context(), livedSync(200, life), "")
	require.Equal(t, code.Timeout, l.Sync(l.Context(), livedSync(150, life), l.Time, "").Err.Code())

	r := l.Sync(l.Context(), livedSync(200, life, &arion.NodeLife{Number: 6, Log: 200}), l.Time, "")
	require.False(t, r.Replicas[0].Outdated)
}
