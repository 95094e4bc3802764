package system

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

func TestRemedyForAPausedPurgeWorksWhenPasted(t *testing.T) {
	skip.IfShort(t)
	c := cluster.Start(t, cluster.Options{Replicas: 4})
	a := admin.New(c.Connect())
	shell := func(line string) string {
		stdout, stderr, status := c.Shell(t.Context(), strings.Fields(line+" --yes")...)
		require.Zero(t, status, "%s\n%s%s", line, stdout, stderr)
		return stdout + stderr
	}
	for _, name := range []string{"early", "late"} {
		_, err := a.CreateTable(t.Context(), name, admin.CreateOptions{Partitions: 2})
		require.NoError(t, err)
	}
	require.NotContains(t, shell("table drop early -r 1h"), "purge")

	placed, err := a.Placement(t.Context(), "late.0")
	require.NoError(t, err)
	c.Stop(c.NameAt(placed.Leader))
	finding := awaitFinding(t, c, a, "purge-paused")
	require.Equal(t, "node "+placed.Leader, finding.Subject)
	require.Contains(t, shell("table drop late -r 1"), "while node "+placed.Leader+" is down")

	commands := finding.Next[strings.LastIndex(finding.Next, ": ")+2:]
	for line := range strings.SplitSeq(commands, "; ") {
		shell(line)
	}
	c.Eventually("the table is purged", func() error {
		dropped, err := a.ListTables(t.Context(), admin.StatusDropped)
		if err == nil && len(dropped) != 1 {
			err = fmt.Errorf("the dropped tables are %v", dropped)
		}
		return err
	})
}
