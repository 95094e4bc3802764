package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/ops"
)

// Monitoring calls a person when doctor fails, so only what is critical makes it fail.
func TestExitStatusOfDoctor(t *testing.T) {
	note, warning, critical := ops.Finding{Severity: ops.Note}, ops.Finding{Severity: ops.Warning}, ops.Finding{Severity: ops.Critical}
	for summary, tc := range map[string]struct {
		findings []ops.Finding
		exit     int
	}{
		"nothing found":                   {nil, ExitOK},
		"0 critical, 1 warnings, 2 notes": {[]ops.Finding{warning, note, note}, ExitOK},
		"1 critical, 0 warnings, 1 notes": {[]ops.Finding{critical, note}, ExitFailed},
	} {
		scenario(t, summary, func(t *testing.T, s *testShell) {
			c := &verbRun{invocation: &invocation{session: s.Session}}
			require.NoError(t, c.showFindings(&ops.Cluster{}, tc.findings))
			require.Equal(t, tc.exit, c.exit)
			require.Contains(t, s.out.String(), summary)
		})
	}
}
