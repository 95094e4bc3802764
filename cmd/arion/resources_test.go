package main

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestServersOfOneMachineShareIt(t *testing.T) {
	t.Setenv(neighboursEnv, "")
	alone, err := resources(serverOfMachine)
	require.NoError(t, err)
	require.Positive(t, alone.Memory)

	t.Setenv(neighboursEnv, "1000")
	shared, err := resources(serverOfMachine)
	require.NoError(t, err)
	require.Equal(t, alone.Memory/1000, shared.Memory)
	require.Equal(t, 1, shared.Processors)

	for _, bad := range []string{"0", "-1", "two"} {
		t.Setenv(neighboursEnv, bad)
		_, err = resources(serverOfMachine)
		require.ErrorContains(t, err, neighboursEnv)
	}
}

func TestThrottledProcessGetsNoFurtherThreads(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(3))
	t.Setenv("GOMAXPROCS", "")
	addProcs(true)
	require.Equal(t, 3, runtime.GOMAXPROCS(0))
}
