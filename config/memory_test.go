package config

import (
	"math"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDivideMemory(t *testing.T) {
	for name, memory := range map[string]Size{"smallest": smallestMemory, "small": 512 * MB, "large": 64 * GB} {
		t.Run(name, func(t *testing.T) {
			c := Default()
			c.Node.Memory = memory
			c.DivideMemory()
			require.NoError(t, c.Validate())
			require.LessOrEqual(t, c.Replica.BlockCache+c.HeapLimit(), memory)
			require.Less(t, c.Replica.WriteBuffer, c.Replica.BlockCache)
			require.GreaterOrEqual(t, c.Replica.WriteBuffer, 16*MB)
		})
	}
}

func TestWithoutBudgetNothingChanges(t *testing.T) {
	c := Default()
	c.DivideMemory()
	require.Equal(t, Default(), c)
	require.Zero(t, c.HeapLimit())
}

func TestBudgetTooSmall(t *testing.T) {
	c := Default()
	c.Node.Memory = smallestMemory - 1
	require.ErrorContains(t, c.Validate(), "node.memory")
}

func TestLoadDividesMemory(t *testing.T) {
	c, err := Load("", map[string]any{"node.memory": "1GB"})
	require.NoError(t, err)
	require.Equal(t, 409*MB, c.Replica.BlockCache)
}

func TestHeapLimitOfTheEnvironmentWins(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	c := Default()
	require.Zero(t, c.LimitHeap())
	c.Node.Memory = 100 * GB
	require.Equal(t, 45*GB, c.LimitHeap())
	require.EqualValues(t, 45*GB, debug.SetMemoryLimit(int64(70*GB))) // as GOMEMLIMIT does
	require.Equal(t, 70*GB, c.LimitHeap())
}

// The budget replaces the single settings, so that a leftover one cannot exceed it.
func TestBudgetWinsOverItsParts(t *testing.T) {
	c, err := Load("", map[string]any{"node.memory": "1000MB", "replica.block_cache": "8GB", "rpc.max_in_flight_bytes": "8GB"})
	require.NoError(t, err)
	require.Equal(t, 400*MB, c.Replica.BlockCache)
	require.Equal(t, 150*MB, c.Replica.WriteBuffer)
	require.Equal(t, 100*MB, c.RPC.MaxInFlightBytes)
	require.Equal(t, 50*MB, c.Raft.MaxInMemLog)
	require.Equal(t, []string{"replica.block_cache", "rpc.max_in_flight_bytes"}, warnedKeys(c))

	c, err = Load("", map[string]any{"replica.block_cache": "8GB"})
	require.NoError(t, err)
	require.Empty(t, c.Warnings())
}
