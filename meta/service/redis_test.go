package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

func TestWhichTablesCanBeRedisDatabases(t *testing.T) {
	state := catalog.New()
	require.Contains(t, checkRedisDatabase(state, ""), "cluster finalize")
	state.Settings.ReleaseLevel = catalog.RedisLevel
	require.Empty(t, checkRedisDatabase(state, ""))
	require.Empty(t, checkRedisDatabase(state, "records"))
	require.Contains(t, checkRedisDatabase(state, "bins"), "has the model bins")
}
