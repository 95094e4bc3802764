package plan

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAssess(t *testing.T) {
	backup := Copy{Kind: ByBackup, AgeSeconds: Age(time.Hour)}
	archive := Copy{Kind: ByArchive, AgeSeconds: Age(0)}
	filtered := Copy{Kind: ByDuplication, AgeSeconds: Age(0), Lacks: "a filter"}
	unreachable := Copy{Kind: ByDuplication, AgeSeconds: Age(0), Unknown: "connection refused"}
	unread := Copy{Kind: ByArchive, Unknown: "timeout"}
	for _, tc := range []struct {
		copies  []Copy
		unknown string
		state   ProtectionState
		loss    string
	}{
		{nil, "", NotProtected, "everything"},
		{nil, "a location is unread", ProtectionUnknown, "unknown"},
		{[]Copy{filtered}, "", NotProtected, "everything"},
		{[]Copy{unreachable}, "", ProtectionUnknown, "unknown"},
		{[]Copy{filtered, backup}, "", Protected, "the writes of the last 1h0m0s"},
		{[]Copy{backup, archive}, "", Protected, "the writes of the last 1s"},
		{[]Copy{unread, backup}, "", Protected, "at most the writes of the last 1h0m0s"},
	} {
		p := Assess(1, tc.copies, tc.unknown)
		require.Equal(t, tc.state, p.State, tc)
		require.Equal(t, tc.loss, p.Loss)
		require.Equal(t, tc.state == Protected, p.AtRiskSeconds != nil, tc)
		require.Len(t, p.Copies, len(tc.copies))
	}
}

func TestUnreportedProtectionIsUnknown(t *testing.T) {
	for _, c := range []*Coverage{nil, {}, {Protection: []Protection{Assess(2, nil, "")}}} {
		require.Equal(t, ProtectionUnknown, c.Of(1).State)
	}
}
