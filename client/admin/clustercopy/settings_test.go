package clustercopy

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
)

func TestSettingsThatArionRefusesAreNamed(t *testing.T) {
	table := Table{Partitions: 8, Source: admin.Table{Partitions: 6, Envs: map[string]string{
		"rocksdb.num_levels": "5", "replica_access_controller.allowed_users": "ada", "replica.slow_query_threshold": "100",
	}}}
	envs, _ := settingsFor(table)
	require.Equal(t, map[string]string{"replica.slow_query_threshold": "100"}, envs)
	notes := table.Notes()
	require.Len(t, notes, 3)
	for i, word := range []string{"grant", "rocksdb.num_levels=5", "8 partitions instead of 6"} {
		require.Contains(t, notes[i], word)
	}
}
