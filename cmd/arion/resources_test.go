package main

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/machine"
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
	allowed := machine.Processors()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(allowed))
	t.Setenv("GOMAXPROCS", "")
	addProcs(true)
	require.Equal(t, allowed, runtime.GOMAXPROCS(0))

	runtime.GOMAXPROCS(allowed + 1) // Go's choice if the quota is that of a parent cgroup
	addProcs(true)
	require.Equal(t, allowed, runtime.GOMAXPROCS(0))
}
