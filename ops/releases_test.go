package ops

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReleasesThatCannotReplicateTogether(t *testing.T) {
	findings := func(machines ...string) []Finding {
		now := healthy(t, end)
		for i, release := range machines {
			now.Metas[i].Release, now.Nodes[i].Version = release, release
		}
		return Findings(now, now)
	}
	for earlier, found := range map[string][]Finding{
		"0.1.0 on meta m1, meta m2, node n1, node n2;": findings("0.1.0", "0.1.0", "0.2.0"),
		"0.1.0 on meta m3, node n3;":                   findings("0.2.0", "0.2.0", "0.1.0"),
	} {
		require.Equal(t, Warning, found[0].Severity)
		require.Contains(t, found[0].Evidence, earlier)
		require.Regexp(t, `--convert.*docs/reference/retired-builds.md`, found[0].Next)
		require.Equal(t, "meta m3", found[1].Subject)
		require.Contains(t, found[1].What, "cut off")
		require.Contains(t, found[1].Evidence, "the loss of one more meta server")
	}
	for _, f := range append(findings("0.1.0", "0.1.0", "0.1.0"), findings("0.2.0", "0.2.0", "0.3.0")...) {
		require.Equal(t, Note, f.Severity, f.What)
	}
}
