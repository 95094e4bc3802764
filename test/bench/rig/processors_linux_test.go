package rig

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProgramsStartOnTheChosenProcessors(t *testing.T) {
	all, err := Processors()
	require.NoError(t, err)
	defer func() { require.NoError(t, RunOn(all)) }()
	for _, n := range []int{all[0], all[len(all)-1]} {
		require.NoError(t, RunOn([]int{n}))
		status, _, err := Output(t.Context(), "cat", "/proc/self/status")
		require.NoError(t, err)
		require.Contains(t, string(status), fmt.Sprintf("Cpus_allowed_list:\t%d\n", n))
	}
}
