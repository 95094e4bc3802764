package admin_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/admin/clustercopy"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// A levelSample is the value of a setting, and the release level that a cluster needs to store it.
type levelSample struct {
	level              int32
	model, name, value string
}

// levelSamples covers every setting that can need a release level, and every member of its JSON form.
var levelSamples = []levelSample{
	{0, "bins", setting.IndexesName, `[{"name":"a","set":"s","bin":"b","type":"numeric","of":"list","context":"khAA"}]`},
	{0, "bins", setting.IndexesName, `[{"name":"a","type":"numeric","exp":"Bw=="}]`},
	{13, "bins", setting.IndexesName, `[{"name":"a","type":"numeric","exp":"Bw==","revised":true,"source":"Nw=="}]`},
	{14, "bins", setting.IndexesName, `[{"name":"a","type":"numeric","corrected_exp":"Bw==","revised":true}]`},
	{9, "records", setting.RecordIndexesName, `[{"name":"a","paths":["b"],"sort_key_prefix":"c"}]`},
	{10, "records", setting.RecordIndexesName, `[{"name":"a","paths":["b[*]"]}]`},
	{0, "records", setting.DuplicateTo,
		`[{"id":1,"metas":["a:1"],"table":"t","certs":"c","paused":true,"pegasus_id":2,"no_copy":true}]`},
	{9, "bins", setting.DuplicateTo, `[{"id":1,"metas":["a:1"],"table":"t","paused":true,"name":"n","filter":"ww=="}]`},
	{2, "records", setting.RedisDatabase, "1"},
	{9, "records", setting.KeepOldValues, "true"},
	{9, "records", setting.ReportExpiries, "true"},
	{9, "records", setting.LeaderZones, "east"},
	{10, "records", setting.ChargeWork, "true"},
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
	storage.model storage.python_shards storage.restored_from storage.shards user_specified_compaction`)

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

// The receivers here would reject the settings themselves, but servers of earlier releases may not. The sender must
// therefore notice the receiver's level.
func TestNoSettingEntersAClusterBelowItsLevel(t *testing.T) {
	latest := version.Level
	t.Cleanup(func() { version.Level = latest })
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		ctx := t.Context()
		start := func(name string, level int32) (*cluster.Cluster, *admin.Admin) {
			version.Level = level
			c := w.Start(cluster.Options{Name: name, Replicas: 1, Zones: []string{"east"}})
			return c, admin.New(c.Connect())
		}
		_, from := start("source", latest)
		for i, s := range levelSamples {
			options := admin.CreateOptions{Partitions: 2, Replicas: 1, Model: s.model, Envs: map[string]string{s.name: s.value}}
			_, err := from.CreateTable(ctx, fmt.Sprint("t", i), options)
			require.NoError(t, err, s)
		}
		backup, err := from.StartBackup(ctx, admin.BackupOptions{To: "file:saved"})
		require.NoError(t, err)
		_, err = from.WaitBackup(ctx, admin.DefaultPlan, backup)
		require.NoError(t, err)

		for level := int32(1); level <= latest; level++ {
			atEdge := func(s levelSample) bool { return s.level == level || s.level == level+1 }
			if !slices.ContainsFunc(levelSamples, atEdge) {
				continue
			}
			receiver, to := start(fmt.Sprint("level", level), level)
			for i, s := range levelSamples {
				if !atEdge(s) {
					continue
				}
				table := fmt.Sprint("t", i)
				// A duplication and a copy omit the settings that refer to the source cluster.
				refused := s.level > level && s.name != setting.DuplicateTo && s.name != setting.LeaderZones
				expect := func(err error, refusal bool, reason string) {
					t.Helper()
					if refusal {
						require.ErrorContains(t, err, reason, s)
					} else {
						require.NoError(t, err, s)
					}
				}

				if s.model == "records" {
					_, _, err := (&clustercopy.Copy{From: from, To: to, Only: []string{table}}).Plan(ctx)
					expect(err, refused, fmt.Sprint("the target is at level ", level))
				}

				d, err := from.PlanDuplication(ctx, table, admin.Destination{Metas: receiver.Metas()})
				require.NoError(t, err)
				err = from.AddDuplication(ctx, d, receiver.ClientOptions()...)
				expect(err, refused, fmt.Sprint("the other cluster is at level ", level))

				// A restore omits a setting above its level, unless the setting has left indexes in the files.
				plan, err := to.PlanRestore(ctx, admin.RestoreOptions{From: "file:saved", Table: table, As: table + "restored"})
				if err == nil {
					err = to.Restore(ctx, plan, true)
				}
				expect(err, refused && strings.HasSuffix(s.name, ".indexes"), "need release level")
			}
			tables, err := to.ListTables(ctx, admin.StatusAvailable)
			require.NoError(t, err)
			for _, table := range tables {
				needed, name := setting.HighestLevel(table.Envs)
				require.LessOrEqual(t, needed, level, "%s of %s", name, table.Name)
			}
		}
	})
}
