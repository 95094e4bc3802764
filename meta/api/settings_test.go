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
	require.ErrorContains(t, check(""), "cluster finalize")
	state.Settings.ReleaseLevel = release.RedisDatabases.Level()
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
		require.ErrorContains(t, checkNewSettings(state, map[string]string{name: "true"}), "cluster finalize")
		state.Settings.ReleaseLevel = release.ChangeDetails.Level()
		require.NoError(t, checkNewSettings(state, map[string]string{name: "true"}))
		require.ErrorContains(t, checkNewSettings(state, map[string]string{name: "true", setting.ModelName: "ordered"}),
			"data model is ordered")
	}
}

func TestSettingsOfHigherLevelsAreDropped(t *testing.T) {
	envs := map[string]string{setting.LeaderZones: "a", setting.KeepOldValues: "true", setting.RedisDatabase: "1", setting.ModelName: "records"}
	dropUnreleased(envs, release.RedisDatabases.Level())
	require.Equal(t, map[string]string{setting.RedisDatabase: "1", setting.ModelName: "records"}, envs)
}

func TestIndexedTablesAreRestoredOnlyAtTheirLevel(t *testing.T) {
	declared := &backup.Table{Envs: map[string]string{setting.RecordIndexesName: `[{"name":"x","paths":["a"]}]`}}
	beingDropped := &backup.Table{Shards: []backup.Shard{{}, {Indexed: true}}}
	for _, indexed := range []*backup.Table{declared, beingDropped} {
		require.ErrorContains(t, checkRestorable(indexed, 8), "cluster finalize")
		require.NoError(t, checkRestorable(indexed, 9))
	}
	require.NoError(t, checkRestorable(&backup.Table{Shards: []backup.Shard{{}}}, 8))
}

func TestIndexesOnElementsWaitForTheirLevel(t *testing.T) {
	const declared = `[{"name":"by_tag","paths":["tags[*]"]}]`
	for _, saved := range []*backup.Table{
		{Envs: map[string]string{setting.RecordIndexesName: declared}},
		{Shards: []backup.Shard{{Indexed: true, IndexLevel: 10}}},
	} {
		require.ErrorContains(t, checkRestorable(saved, 9), "release level 10")
		require.NoError(t, checkRestorable(saved, 10))
	}
	var state catalog.State
	state.Settings.ReleaseLevel = 9
	require.ErrorContains(t, checkForModel(&state, "", setting.RecordIndexesName, declared), "release level 10")
	state.Settings.ReleaseLevel = 10
	require.NoError(t, checkForModel(&state, "", setting.RecordIndexesName, declared))
}
