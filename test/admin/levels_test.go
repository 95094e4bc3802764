package admin_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

// A levelSample is the value of a setting, and the release level that a cluster needs to store it.
type levelSample struct {
	level       int32
	name, value string
}

// levelSamples covers every setting that can need a release level, and every member of its JSON form.
var levelSamples = []levelSample{
	{0, setting.IndexesName, `[{"name":"a","set":"s","bin":"b","type":"numeric","of":"list","context":"khAA"}]`},
	{0, setting.IndexesName, `[{"name":"a","type":"numeric","exp":"Bw=="}]`},
	{13, setting.IndexesName, `[{"name":"a","type":"numeric","exp":"Bw==","revised":true,"source":"Nw=="}]`},
	{14, setting.IndexesName, `[{"name":"a","type":"numeric","corrected_exp":"Bw==","revised":true}]`},
	{0, setting.RecordIndexesName, `[{"name":"a","paths":["b"],"sort_key_prefix":"c"}]`},
	{0, setting.DuplicateTo,
		`[{"id":1,"metas":["a:1"],"table":"t","certs":"c","paused":true,"pegasus_id":2,"no_copy":true}]`},
	{0, setting.DuplicateTo, `[{"id":1,"metas":["a:1"],"table":"t","paused":true,"name":"n","filter":"ww=="}]`},
	{0, setting.DuplicateTo, `[{"id":1,"metas":["a:1"],"table":"t","removed_filter":"ww==","removed_ms":1}]`},
	{0, setting.DuplicateTo, `[{"id":1,"metas":["a:1"],"table":"t","cluster":1,"into":1}]`},
}

// settingsWithoutLevel are safe in any cluster: a release either honours such a setting, or rejects its name.
var settingsWithoutLevel = strings.Fields(`
	audit business.info changes.archive changes.keep changes.max_bytes default_ttl ikv.partitioning_key
	ikv.primary_key manual_compact.disabled manual_compact.max_concurrent_running_count
	manual_compact.once.bottommost_level_compaction manual_compact.once.default_ttl
	manual_compact.once.target_level manual_compact.once.trigger_time
	manual_compact.periodic.bottommost_level_compaction manual_compact.periodic.target_level
	manual_compact.periodic.trigger_time redis.max_age_ms redis.pipelines redis.transactions
	replica.backup_request_throttling replica.deny_client_request replica.max_value_size
	replica.multi_get_max_rows replica.read_throttling replica.read_throttling_by_size
	replica.rocksdb_block_cache_enabled replica.rocksdb_iteration_threshold_time_ms replica.slow_query_threshold
	replica.split.validate_partition_hash replica.write_throttling replica.write_throttling_by_size
	rocksdb.usage_scenario rocksdb.write_buffer_size storage.bulk_load storage.compression storage.key_order
	storage.model storage.named_at storage.python_shards storage.restored_from storage.shards user_specified_compaction
	changes.expiries changes.old_values redis.database placement.leader_zones replica.charge_work`)

// If this test fails for a new setting or member, decide which level it needs in setting.ReleaseLevel.
func TestEverySettingHasAReleaseLevel(t *testing.T) {
	values := map[string]string{}
	for _, s := range levelSamples {
		require.NoError(t, setting.Check(s.name, s.value))
		require.Equal(t, s.level, setting.ReleaseLevel(s.name, s.value), s)
		values[s.name] += s.value
	}
	for _, s := range setting.All {
		require.NotEqual(t, values[s.Name] != "", slices.Contains(settingsWithoutLevel, s.Name), s.Name)
	}
	for name, form := range map[string]any{
		setting.IndexesName:       setting.IndexText{},
		setting.RecordIndexesName: setting.RecordIndex{},
		setting.DuplicateTo:       setting.Duplication{},
	} {
		for _, field := range reflect.VisibleFields(reflect.TypeOf(form)) {
			member, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			require.Contains(t, values[name], `"`+member+`":`)
		}
	}
}
