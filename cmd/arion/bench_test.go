package main

import (
	"strings"
	"testing"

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

func TestBenchWarnsThatItIgnoresTheProfile(t *testing.T) {
	isolate(t)
	// A missing --table ends the command before anything is dialled.
	warns := func(line string) bool {
		status, printed := runLine(t, line)
		require.Equal(t, statusUsage, status, printed)
		return strings.Contains(printed, `ignores the profile "prod"`)
	}
	expect(t, "ctx add prod a:1", 0, "")
	require.False(t, warns("bench"))
	t.Setenv("ARION_CTX", "prod")
	require.True(t, warns("bench"))
	t.Setenv("ARION_CTX", "")
	expect(t, "ctx use prod", 0, "")
	require.True(t, warns("bench"))
	require.True(t, warns("follow"))
	require.False(t, warns("bench --meta b:1"))
	require.False(t, warns("--meta b:1 bench"))
	t.Setenv("ARION_META", "b:1")
	require.False(t, warns("bench"))
}
