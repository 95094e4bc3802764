package admin

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/relay"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/rights"
	"github.com/arionkv/arion/test/skip"
)

const (
	ownsShops   = `{"role": "owner", "tables": "shop*"}`
	duplication = `[{"id":1,"metas":["dr:1"],"table":"hr"}]`
	deleteRule  = `{"ops":[{"type":"COT_DELETE","params":"",` +
		`"rules":[{"type":"FRT_TTL_RANGE","params":"{\"start_ttl\":1,\"stop_ttl\":2}"}]}]}`
)

// sample is a value of a setting, and what the manual says about changing it.
type sample struct {
	value, model string
	export       bool // beginning needs read and control, and ending needs control
	control      bool // meta.protect_controls protects it
	removes      bool // setting it on an existing table needs write
	fixed        bool // it is given at the creation only
	internal     bool // no client sets it
}

var samples = map[string]sample{
	"changes.archive": {value: "file:x", export: true},
	"duplicate.to":    {value: duplication, export: true},

	"audit":                             {value: "all", control: true},
	"replica.charge_work":               {value: "true", control: true},
	"replica.deny_client_request":       {value: "timeout*all", control: true},
	"replica.backup_request_throttling": {value: "9*reject*0", control: true},
	"replica.read_throttling":           {value: "9*reject*0", control: true},
	"replica.read_throttling_by_size":   {value: "9*reject*0", control: true},
	"replica.write_throttling":          {value: "9*reject*0", control: true},
	"replica.write_throttling_by_size":  {value: "9*reject*0", control: true},

	"storage.bulk_load":     {value: `{"id":1,"state":"failed"}`, internal: true},
	"storage.restored_from": {value: "file:x 1 0 hr", internal: true},
	"storage.key_order":     {value: "natural", model: "ordered", fixed: true},
	"storage.python_shards": {value: "real", model: "ordered", fixed: true},
	"storage.model":         {value: "bins", fixed: true},
	"storage.shards":        {value: "2", fixed: true},

	"bins.indexes":              {value: "[]", model: "bins"},
	setting.RecordIndexesName:   {value: "[]"},
	"user_specified_compaction": {value: deleteRule, removes: true},
	"business.info":             {value: "x"},
	"changes.expiries":          {value: "true"},
	"changes.keep":              {value: "60"},
	"changes.max_bytes":         {value: "1MB"},
	"changes.old_values":        {value: "true"},
	"default_ttl":               {value: "60", removes: true},
	"ikv.partitioning_key":      {value: "k"},
	"ikv.primary_key":           {value: "k"},
	"placement.leader_zones":    {value: "z"},
	"redis.database":            {value: "3"},
	"redis.max_age_ms":          {value: "5"},
	"redis.pipelines":           {value: "key_by_key"},
	"redis.transactions":        {value: "key_by_key"},
	"rocksdb.usage_scenario":    {value: "bulk_load"},
	"rocksdb.write_buffer_size": {value: "16MB"},
	"storage.compression":       {value: "zstd"},

	"manual_compact.disabled":                             {value: "true"},
	"manual_compact.max_concurrent_running_count":         {value: "1"},
	"manual_compact.once.bottommost_level_compaction":     {value: "skip"},
	"manual_compact.once.default_ttl":                     {value: "1@1"},
	"manual_compact.once.target_level":                    {value: "-1"},
	"manual_compact.once.trigger_time":                    {value: "1"},
	"manual_compact.periodic.bottommost_level_compaction": {value: "skip"},
	"manual_compact.periodic.target_level":                {value: "-1"},
	"manual_compact.periodic.trigger_time":                {value: "3:00"},
	"replica.max_value_size":                              {value: "1KB"},
	"replica.multi_get_max_rows":                          {value: "4000"},
	"replica.rocksdb_block_cache_enabled":                 {value: "false"},
	"replica.rocksdb_iteration_threshold_time_ms":         {value: "9"},
	"replica.slow_query_threshold":                        {value: "20"},
	"replica.split.validate_partition_hash":               {value: "false"},
}

// need is the rights that a change needs on the table and on the cluster.
type need struct{ table, cluster acl.Rights }

// trial judges the calls of a tenant who has one built-in role.
type trial struct {
	*tenant
	has need
}

// expect makes a call, which must succeed exactly if the tenant has the rights. It then empties the catalog.
func (r trial) expect(what string, n need, call func() error) {
	defer r.reset()
	before := r.Catalog
	err := call()
	if n.table&^r.has.table != 0 || n.cluster&^r.has.cluster != 0 {
		require.Equal(r.T, code.ACLDeny, code.Of(err), "%s: %v", what, err)
		require.Same(r.T, before, r.Catalog, what)
		return
	}
	require.NoError(r.T, err, what)
	for _, t := range r.Catalog.Tables() {
		var former envs
		if old := before.Table(t.ID); old != nil {
			former = old.Envs
		}
		for _, s := range setting.All {
			audited := slices.ContainsFunc(r.lines, func(e auth.Event) bool {
				return e.User == "ann" && e.Remote == "127.0.0.1" && slices.Contains(e.Settings, s.Name)
			})
			require.True(r.T, audited || former[s.Name] == t.Envs[s.Name], "%s: no line names %s", what, s.Name)
		}
	}
}

func TestEverySettingAndCallAsEveryRole(t *testing.T) {
	skip.IfShort(t)
	for role, held := range acl.BuiltIn {
		for tables, has := range map[string]need{"*": {held, held}, "shop*": {table: held}} {
			t.Run(role+" "+tables, func(t *testing.T) {
				r := trial{newTenant(t, fmt.Sprintf(`{"role": %q, "tables": %q}`, role, tables)), has}
				for _, policy := range []rights.Policy{{}, {TrustOwners: true}, {ProtectControls: true}} {
					r.Policy = policy
					for i := range setting.All {
						r.trySetting(&setting.All[i])
					}
					r.tryOtherCalls()
				}
			})
		}
	}
}

func (r trial) trySetting(s *setting.Setting) {
	v, known := samples[s.Name]
	require.True(r.T, known, "%s needs a sample", s.Name)
	require.NotZero(r.T, s.Access(), "%s declares no rights", s.Name)
	var begin, end, leave need
	switch {
	case v.export && r.Policy.TrustOwners:
		begin.table = acl.Read
	case v.export:
		begin.cluster, end.cluster = acl.Read|acl.Control, acl.Control
	case v.control && r.Policy.ProtectControls:
		end.cluster, leave.cluster = acl.Control, acl.Control
	}
	without := envs{}
	if v.model != "" {
		without[setting.ModelName] = v.model
	}
	with := maps.Clone(without)
	with[s.Name] = v.value
	expect := func(call string, ofCall acl.Rights, further need, do func() error) {
		r.expect(fmt.Sprintf("%s %s under %+v", call, s.Name, r.Policy), need{ofCall | further.table, further.cluster}, do)
	}
	set := func() error { return r.set("shop1", s.Name, v.value) }

	if !v.internal {
		expect("create", acl.Create, begin, func() error { return r.create("shop1", with) })
	}
	r.given("shop1", without)
	if v.internal || v.fixed {
		require.Error(r.T, set(), s.Name)
		r.reset()
	} else {
		if v.removes {
			begin.table = acl.Write
		}
		expect("set", acl.Metadata, begin, set)
		r.given("shop1", with)
		expect("set again", acl.Metadata, need{}, set)
	}
	r.given("shop1", with)
	expect("delete", acl.Metadata, end, func() error { return r.unset("shop1", s.Name) })
	r.given("shop1", with)
	expect("clear", acl.Metadata, end, func() error { return r.clearAll("shop1") })
	r.given("shop1", with)
	expect("rename", acl.Create|acl.Drop, need{}, func() error { return r.rename("shop1", "shop2") })
	r.given("shop1", with)
	expect("drop", acl.Drop, need{}, func() error {
		return r.do(frame.RPCDropApp, &admin.ConfigurationDropAppRequest{AppName: "shop1", Options: &admin.DropAppOptions{}})
	})
	id := r.given("shop1", with)
	r.Must(&catalog.DropTable{Name: "shop1"})
	expect("recall", acl.Create, need{}, func() error { return r.recall(id, "shop2") })
	if s.OnSwap() == setting.WithName || s.OnSwap() == setting.WithData {
		r.given("shop1", with)
		r.given("shop2", without)
		expect("swap", acl.Create|acl.Drop|acl.Metadata, leave, func() error { return r.swap("shop1", "shop2") })
	}
}

// tryOtherCalls makes the calls that change a table without naming a setting.
func (r trial) tryOtherCalls() {
	const table = "shop1"
	for name, q := range map[string]frame.Message{
		frame.RPCStartManualCompact:  &admin.StartAppManualCompactRequest{AppName: table},
		frame.RPCSetMaxReplicaCount:  &admin.ConfigurationSetMaxReplicaCountRequest{AppName: table, MaxReplicaCount: 1},
		frame.RPCStartPartitionSplit: &admin.StartPartitionSplitRequest{AppName: table, NewPartitionCount_: 8},
		frame.RPCAddDuplication:      &admin.DuplicationAddRequest{AppName: table, RemoteClusterName: "dr:2"},
		frame.RPCClearBulkLoad:       &admin.ClearBulkLoadStateRequest{AppName: table},
		frame.RPCModifyDuplication: &admin.DuplicationModifyRequest{
			AppName: table, Dupid: 1, Status: new(admin.DuplicationStatus_DS_PAUSE),
		},
	} {
		n := need{table: needs.Calls[name].Want}
		if needs.Calls[name].Scope == needs.OnCluster {
			n.cluster = n.table
		}
		r.given(table, envs{setting.DuplicateTo: duplication, setting.BulkLoadName: samples[setting.BulkLoadName].value})
		r.expect(name, n, func() error { return r.do(name, q) })
	}
}

func TestOwnerCannotReachAnExportByAnotherWay(t *testing.T) {
	ann := newTenant(t, ownsShops)
	ann.given("shop1", envs{setting.ArchiveChanges: "file:x", setting.KeepChanges: "60"})
	ann.given("shop2", envs{setting.DuplicateTo: duplication})
	ann.given("shop3", envs{setting.ArchiveChanges: "file:x"})
	paused := strings.Replace(duplication, "}", `,"paused":true}`, 1)
	for _, tc := range [][4]string{
		{"shop1", setting.KeepChanges, "0", "control"},
		{"shop1", setting.KeepChanges, "1", "control"},
		{"shop1", setting.ArchiveChanges, "", "control"},
		{"shop1", "changes.max_bytes", "1MB", "control"},
		{"shop2", "changes.max_bytes", "1MB", "control"},
		{"shop2", setting.DuplicateTo, "[]", "control"},
		{"shop2", setting.DuplicateTo, paused, "read,control"},
		{"shop3", setting.KeepChanges, "60", "read,control"},
	} {
		ann.lines = nil
		require.ErrorContains(t, ann.set(tc[0], tc[1], tc[2]), "lacks the right "+tc[3]+" on the cluster", tc)
		require.Len(t, ann.lines, 1)
		require.True(t, ann.lines[0].Refused())
		require.Equal(t, []string{tc[1]}, ann.lines[0].Settings)
	}
	require.Equal(t, code.ACLDeny, code.Of(ann.set("shop2", setting.DuplicateTo, paused, "not so")))
	require.Equal(t, code.VersionOutdated, code.Of(ann.set("shop1", setting.KeepChanges, "120", "not so")))
	require.NoError(t, ann.set("shop1", setting.KeepChanges, "120"))

	ann.given("shop4", nil)
	require.NoError(t, ann.swap("shop1", "shop4"), "the archive stays with the name")
}

func TestClientCannotNameAnotherCaller(t *testing.T) {
	ann := newTenant(t, ownsShops)
	ann.given("shop1", envs{setting.DuplicateTo: duplication})
	root, err := new(auth.Delegates).Caller([]byte("\x00\x00" + cert.Root + "\x00\x00"))
	require.NoError(t, err)
	err = ann.do(frame.RPCUpdateAppEnv, relay.For(root, &admin.ConfigurationUpdateAppEnvRequest{
		AppName: "shop1", Op: admin.AppEnvOperation_APP_ENV_OP_DEL, Keys: []string{setting.DuplicateTo},
	}))
	require.ErrorContains(t, err, "the user ann lacks")
}

func TestProtectedTableIsRenewedWithItsControls(t *testing.T) {
	ann := newTenant(t, ownsShops)
	ann.Policy.ProtectControls = true
	ann.given("shop1", envs{setting.AuditName: "all"})
	require.NoError(t, ann.create("shop2", envs{setting.AuditName: "writes"}))
	require.ErrorContains(t, ann.swap("shop2", "shop1"), `weakens audit for the records of "shop1"`)
	require.NoError(t, ann.set("shop2", setting.AuditName, "all"))
	require.NoError(t, ann.swap("shop2", "shop1"))
}

func TestNewNameGivesNoNewRights(t *testing.T) {
	const refusal = "lacks the right read,write on table hr"
	ann := newTenant(t, ownsShops+`, {"role": "deployer", "tables": "*"}`)
	hr := ann.given("hr", nil)
	ann.given("shop1", nil)
	require.ErrorContains(t, ann.rename("hr", "shop9"), refusal)
	require.ErrorContains(t, ann.swap("shop1", "hr"), refusal)
	ann.Must(&catalog.DropTable{Name: "hr"})
	require.ErrorContains(t, ann.recall(hr, "shop9"), refusal)
	require.NoError(t, ann.recall(hr, "hr2"))
	require.NoError(t, ann.rename("hr2", "hr"))
}

func TestRecallHidesTheTablesOfOtherTenants(t *testing.T) {
	ann := newTenant(t, ownsShops+`, {"role": "reader", "tables": "news"}`)
	payroll, news := ann.given("payroll", nil), ann.given("news", nil)
	unknown := ann.recall(news+1, "shop1")
	require.ErrorContains(t, unknown, "lacks the right create")
	require.Equal(t, unknown, ann.recall(payroll, "shop1"))
	ann.Must(&catalog.DropTable{Name: "payroll"})
	for _, name := range []string{"", "shop1", "payroll"} {
		require.Equal(t, unknown, ann.recall(payroll, name))
	}
	require.ErrorContains(t, ann.recall(news, "shop1"), "lacks the right create on table news")
}

func TestRedisNumberOfAnotherTenant(t *testing.T) {
	ann, three := newTenant(t, ownsShops), envs{setting.RedisDatabase: "3"}
	former := ann.given("shop0", three)
	ann.given("shop1", nil)
	require.ErrorContains(t, ann.set("shop1", setting.RedisDatabase, "3"), `the table "shop0"`)
	ann.Must(&catalog.DropTable{Name: "shop0"})
	require.NoError(t, ann.set("shop1", setting.RedisDatabase, "3"), "the dropped table is her own")
	require.NoError(t, ann.unset("shop1", setting.RedisDatabase))

	refused := func(why string, errs ...error) {
		for _, err := range append(errs, ann.set("shop1", setting.RedisDatabase, "3"), ann.create("shop2", three)) {
			require.ErrorContains(t, err, why)
			require.NotContains(t, err.Error(), "payroll")
		}
	}
	ann.given("payroll", three)
	refused("belongs to another table")
	ann.Must(&catalog.DropTable{Name: "payroll"})
	refused("can still be recalled", ann.recall(former, ""))
}

func TestOnlyTheDenialOfOnesUnfinishedSwitchCanBeLifted(t *testing.T) {
	const denial, standby = setting.DenyClients, setting.StandbyDenial
	ann := newTenant(t, ownsShops)
	ann.Policy.ProtectControls = true
	begin := []string{denial, standby, ""}
	for name, c := range map[string]struct {
		given  string
		sets   [][]string // the name, the value, and perhaps the expected value
		lifted bool
	}{
		"begun":               {sets: [][]string{begin}, lifted: true},
		"another setting":     {sets: [][]string{begin, {"default_ttl", "5"}}, lifted: true},
		"finished":            {sets: [][]string{begin, {denial, standby, standby}}},
		"set again":           {sets: [][]string{begin, {denial, standby}}},
		"tightened":           {sets: [][]string{begin, {denial, "standby*all"}}},
		"set by hand":         {sets: [][]string{{denial, standby}}},
		"a standby before":    {given: standby, sets: [][]string{{denial, standby, standby}}},
		"over another denial": {given: "timeout*write", sets: [][]string{{denial, standby, "timeout*write"}}},
	} {
		table := "shop" + strings.ReplaceAll(name, " ", "_")
		ann.given(table, envs{setting.DuplicateTo: duplication, setting.AuditName: "all", denial: c.given})
		for _, set := range c.sets {
			require.NoError(t, ann.set(table, set[0], set[1], set[2:]...), name)
		}
		require.ErrorContains(t, ann.unset(table, setting.AuditName), "protect_controls", name)
		err := ann.unset(table, denial)
		if c.lifted {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, "protect_controls", name)
		}
	}
}
