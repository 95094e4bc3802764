package config

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDefaultsFitTheResources(t *testing.T) {
	for name, tc := range map[string]struct {
		r                     Resources
		memory, cache, buffer Size
		jobs                  int
	}{
		"unknown":   {Resources{}, 0, 256 * MB, 64 * MB, 2},
		"too small": {Resources{1, 48 * MB}, 128 * MB, 51 * MB, 19 * MB, 2},
		"pod":       {Resources{2, 1500*MB + 7}, 1500 * MB, 600 * MB, 225 * MB, 2},
		"server":    {Resources{16, 32000 * MB}, 32000 * MB, 12800 * MB, 4 * GB, 8},
		"huge":      {Resources{256, 1000 * GB}, 1000 * GB, 400 * GB, 4 * GB, 32},
	} {
		t.Run(name, func(t *testing.T) {
			c, err := LoadFor(tc.r, "", nil)
			require.NoError(t, err)
			require.Equal(t, []Size{tc.memory, tc.cache, tc.buffer}, []Size{c.Node.Memory, c.Replica.BlockCache, c.Replica.WriteBuffer})
			require.Equal(t, tc.jobs, c.Replica.BackgroundJobs)
		})
	}
}

// A value that equals the one of Default is as explicit as any other.
func TestGivenSettingsWinOverTheResources(t *testing.T) {
	r := Resources{Processors: 64, Memory: 100 * GB}
	file := filepath.Join(t.TempDir(), "a.toml")
	require.NoError(t, os.WriteFile(file, []byte("[replica]\nblock_cache = \"256MB\"\n"), 0o600))
	t.Setenv("ARION_REPLICA_BACKGROUND_JOBS", "2")
	c, err := LoadFor(r, file, map[string]any{"raft.max_in_mem_log": "64MB"})
	require.NoError(t, err)
	require.Equal(t, 256*MB, c.Replica.BlockCache)
	require.Equal(t, 2, c.Replica.BackgroundJobs)
	require.Equal(t, 64*MB, c.Raft.MaxInMemLog)
	require.Less(t, c.Replica.WriteBuffer, 128*MB, "the derived buffer fits into the given cache")
	require.Equal(t, 4*GB, c.RPC.MaxInFlightBytes)
	require.Zero(t, c.HeapLimit())
}

func TestGivenBudgetWinsOverTheResources(t *testing.T) {
	c, err := LoadFor(Resources{Memory: 100 * GB}, "", map[string]any{"node.memory": "1000MB"})
	require.NoError(t, err)
	require.Equal(t, 400*MB, c.Replica.BlockCache)
}

func TestDerivedCacheHoldsAGivenBuffer(t *testing.T) {
	c, err := LoadFor(Resources{Memory: 200 * MB}, "", map[string]any{"replica.write_buffer": "128MB"})
	require.NoError(t, err)
	require.Equal(t, 256*MB, c.Replica.BlockCache)
}
