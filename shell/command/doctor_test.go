package command

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/diagnose"
	"github.com/arionkv/arion/test/listing"
)

// Monitoring calls a person when doctor fails, so only what is critical makes it fail.
func TestExitStatusOfDoctor(t *testing.T) {
	note, warning, critical := ops.Finding{Severity: ops.Note}, ops.Finding{Severity: ops.Warning}, ops.Finding{Severity: ops.Critical}
	for summary, tc := range map[string]struct {
		findings []ops.Finding
		exit     int
	}{
		"no problems found":              {nil, ExitOK},
		"0 critical, 1 warning, 2 notes": {[]ops.Finding{warning, note, note}, ExitOK},
		"1 critical, 0 warnings, 1 note": {[]ops.Finding{critical, note}, ExitFailed},
	} {
		scenario(t, summary, func(t *testing.T, s *testShell) {
			c := &cli.Run{Invocation: &cli.Invocation{Session: s.Session}}
			require.NoError(t, diagnose.ShowFindings(c, &ops.Cluster{}, tc.findings))
			require.Equal(t, tc.exit, c.Exit)
			require.Contains(t, s.out.String(), summary)
		})
	}
}

func TestDoctorPrintsTheCodesOfFindings(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.Node(1).Pause()
		require.Regexp(t, `(?m)^warning: node .* \[node-[a-z-]+\]$`, s.ok("doctor --watch_for 0"))
		require.Regexp(t, `"next":"[^"]*","code":"node-`, s.ok("doctor --watch_for 0 -o json"))
		require.Regexp(t, "^severity,subject,finding,evidence,next,code\n", s.ok("doctor --watch_for 0 -o csv"))
	})
}

func TestHealthyClusterIsNotReportedAsZeroRows(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Printer.Quiet = false
		c := &cli.Run{Invocation: &cli.Invocation{Session: s.Session}}
		require.NoError(t, diagnose.ShowFindings(c, &ops.Cluster{}, nil))
		require.NotContains(t, s.errs.String(), "rows")

		s.says("repair.status", "every shard has all of its replicas at work\n")
		out := s.ok("cluster status")
		require.Contains(t, out, "no problems found")
		require.NotContains(t, out, "rows")
	})
}

// The doctor is called when servers hang. Waiting for them, and watching, must not use up its timeout.
func TestDoctorOutlastsItsPatients(t *testing.T) {
	for _, watch := range []string{"0", "30s"} {
		scenario(t, "watching for "+watch, func(t *testing.T, s *testShell) {
			s.Timeout = time.Second
			s.kv.Node(1).Pause()
			require.Contains(t, s.ok("doctor --watch_for "+watch), "warning: node "+node1)
		})
	}
}

// Advice is typed in during an incident. A renamed verb or flag must not leave it behind.
func TestAdviceOfTheDoctorRuns(t *testing.T) {
	now := &ops.Cluster{
		NoRepair: "freezed",
		Nodes:    []*ops.Node{{Server: ops.Server{Addr: node0, Err: io.EOF}, Alive: true, Capacity: 100}},
		Drains:   listing.Drains(drainStuck).Jobs(),
		StuckErr: io.EOF,
		Shards:   make([]ops.Shard, 2),
		Tables:   []ops.Table{{Name: "temp", Partitions: 2, Replicas: 1, Places: make([]ops.Placement, 2), PausedTo: []string{"far:1"}}},
	}
	simulate(t, func(t *testing.T, s *testShell) {
		findings := ops.Findings(now, now)
		require.Len(t, findings, 10)
		for _, f := range findings {
			if f.Code == "too-few-replicas" { // the command cannot work on one node, so it is not offered as a step
				assert.Equal(t, "once three nodes are alive, run table replicas temp 3", f.Next)
				continue
			}
			for line := range strings.SplitSeq(f.Next, "; ") {
				assert.NotEqual(t, ExitUsage, s.run(line), "%s\n%s", line, &s.errs)
			}
		}
	})
}
