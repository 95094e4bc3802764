package main

import (
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

// The flag of the subcommand wins over that of the root, and that over the environment.
func TestWhichClusterBenchAndFollowGoTo(t *testing.T) {
	isolate(t)
	t.Setenv("GOGC", "100")
	for _, name := range []string{"bench --table t", "follow --table t --dir d"} {
		// An address without a port is named in the error, and nothing is dialled.
		t.Setenv("ARION_META", "environment")
		expect(t, name, statusFailed, `"environment"`)
		expect(t, "--meta root "+name, statusFailed, `"root"`)
		expect(t, "--meta root "+name+" --meta own", statusFailed, `"own"`)
		expect(t, "--user ada "+name, statusUsage, "--user")
	}
}

func TestBenchNamesAllMistakesAtOnce(t *testing.T) {
	isolate(t)
	status, printed := runLine(t, "bench --workload nope --reads 2 --value-size 9-1 --distribution odd")
	require.Equal(t, statusUsage, status)
	for _, flag := range []string{"--workload", "--table", "--reads", "--value-size", "--distribution"} {
		require.Contains(t, printed, flag)
	}
}

func TestBenchNeverFallsBackToPlainText(t *testing.T) {
	isolate(t)
	t.Setenv("GOGC", "100")
	expect(t, "--cert lost bench --table t", statusFailed, "lost")
	t.Setenv("ARION_CERT", "gone")
	expect(t, "bench --table t", statusFailed, "gone")
}

func TestBenchAndFollowUseTheSelectedProfile(t *testing.T) {
	isolate(t)
	metaOf := func(cmd *cobra.Command, args ...string) string {
		require.NoError(t, cmd.ParseFlags(args))
		require.NoError(t, applyProfile(cmd.Flags()))
		return cmd.Flag("meta").Value.String()
	}
	expect(t, "ctx add prod a:1", 0, "")
	expect(t, "ctx add trial b:1", 0, "")
	require.Equal(t, defaultMeta, metaOf(newBench()))
	expect(t, "ctx use prod", 0, "")
	for _, create := range []func() *cobra.Command{newBench, newFollow} {
		require.Equal(t, "a:1", metaOf(create()))
		require.Equal(t, "b:1", metaOf(create(), "--ctx", "trial"))
		require.Equal(t, "c:1", metaOf(create(), "--meta", "c:1"))
	}
	t.Setenv("ARION_META", "d:1")
	require.Equal(t, "d:1", metaOf(newBench()))
}
