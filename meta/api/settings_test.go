package api

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

func TestWhichTablesCanBeRedisDatabases(t *testing.T) {
	state := catalog.New()
	check := func(model string) error { return checkForModel(state, model, setting.RedisDatabase, "1") }
	require.NoError(t, check(""))
	require.NoError(t, check("records"))
	require.ErrorContains(t, check("bins"), "data model is bins")
}

func TestModelsThatAreDuplicated(t *testing.T) {
	const toArion, toPegasus = `[{"id":1,"metas":["a:1"],"table":"t"}]`, `[{"id":1,"metas":["a:1"],"table":"t","pegasus_id":2}]`
	check := func(model, value string) error {
		return checkForModel(catalog.New(), model, setting.DuplicateTo, value)
	}
	require.NoError(t, check("", toPegasus))
	require.NoError(t, check("bins", toArion))
	require.NoError(t, check("ordered", ""))
	require.ErrorContains(t, check("bins", toPegasus), `"records" data model`)
	require.ErrorContains(t, check("ordered", toArion), "sessions")
}

func TestWhichNewTablesCanHaveDetailsInTheirFeed(t *testing.T) {
	for _, name := range []string{setting.KeepOldValues, setting.ReportExpiries} {
		state := catalog.New()
		require.NoError(t, checkNewSettings(state, map[string]string{name: "true"}))
		require.ErrorContains(t, checkNewSettings(state, map[string]string{name: "true", setting.ModelName: "ordered"}),
			"data model is ordered")
	}
}

func TestIndexedTablesAreRestoredOnlyAtTheirLevel(t *testing.T) {
	saved := &backup.Table{Shards: []backup.Shard{{}, {Indexed: true, IndexLevel: release.Latest + 1}}}
	require.ErrorContains(t, checkRestorable(saved, release.Latest), "upgrade all servers")
	require.NoError(t, checkRestorable(saved, release.Latest+1))
}
