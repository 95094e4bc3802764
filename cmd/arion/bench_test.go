package main

import (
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
