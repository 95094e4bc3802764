package admin

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// setEnv stores a setting without the checks of the service.
func (l *leader) setEnv(table, name, value string) {
	l.Must(&catalog.UpdateEnvs{Name: table, Op: catalog.EnvSet, Keys: []string{name}, Values: []string{value}})
}

func TestSettingsOfStoredDataCannotBeChanged(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	want := map[string]string{setting.ModelName: "ordered", setting.KeyOrderName: "natural", setting.Shards: "2", setting.RestoredFrom: "file:x id a"}
	for name, value := range want {
		l.setEnv("a", name, value)
		q := &admin.ConfigurationUpdateAppEnvRequest{AppName: "a", Op: admin.AppEnvOperation_APP_ENV_OP_SET, Keys: []string{name}, Values: []string{value}, ClearPrefix: new("")}
		r, err := handle(l.Context(), l, l.updateEnvs, q)
		require.NoError(t, err)
		require.Contains(t, r.HintMessage, "can only be set when the table is created")
		for _, q.Op = range []admin.AppEnvOperation{admin.AppEnvOperation_APP_ENV_OP_DEL, admin.AppEnvOperation_APP_ENV_OP_CLEAR} {
			require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.updateEnvs, q)))
		}
	}
	require.Equal(t, want, l.Catalog.Table(1).Envs)
}

func TestConditionOfASettingIsCheckedWhenItCommits(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	for _, op := range []admin.AppEnvOperation{admin.AppEnvOperation_APP_ENV_OP_SET, admin.AppEnvOperation_APP_ENV_OP_DEL} {
		l.setEnv("a", "default_ttl", "1")
		l.BeforeNextProposal(func() { l.setEnv("a", "default_ttl", "2") })
		q := &admin.ConfigurationUpdateAppEnvRequest{AppName: "a", Op: op, Keys: []string{"default_ttl"}, Values: []string{"3"}, Were: []string{"1"}}
		require.Equal(t, code.VersionOutdated, codeOf(handle(l.Context(), l, l.updateEnvs, q)))
		require.Equal(t, "2", l.Catalog.Table(1).Envs["default_ttl"])
	}
}

func TestOnlyANewCompactionOrdersTheDefaultTTL(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	change := func(op admin.AppEnvOperation, name string, values ...string) bool {
		t.Helper()
		q := &admin.ConfigurationUpdateAppEnvRequest{AppName: "a", Op: op, Keys: []string{name}, Values: values}
		require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.updateEnvs, q)))
		v, err := setting.Parse(l.Catalog.Table(1).Envs)
		require.NoError(t, err)
		return v.OrdersTTL(1 << 40)
	}
	set := func(name, value string) bool { return change(admin.AppEnvOperation_APP_ENV_OP_SET, name, value) }
	now := l.Now().Unix()
	in := func(seconds int64) string { return strconv.FormatInt(now+seconds, 10) }

	require.False(t, set(setting.DefaultTTLName, "1000"))
	l.Must(&catalog.UpdateEnvs{
		Name: "a", Op: catalog.EnvSet, Keys: []string{setting.CompactOnce}, Values: []string{in(100)},
	})
	require.False(t, set("business.info", "x"), "the compaction is of the former release")
	require.False(t, set(setting.CompactOnce, in(100)), "the same one again")
	require.False(t, set(setting.CompactOnce, in(-3600)), "copied from another cluster")
	require.True(t, set(setting.CompactOnce, in(200)))
	require.True(t, set(setting.DefaultTTLName, "1000"), "unchanged")
	require.False(t, set(setting.DefaultTTLName, "5"))
	require.False(t, set(setting.DefaultTTLName, "1000"), "the order does not come back")

	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.startCompaction, &admin.StartAppManualCompactRequest{AppName: "a"})))
	require.True(t, set("business.info", "y"))
	require.False(t, change(admin.AppEnvOperation_APP_ENV_OP_DEL, setting.DefaultTTLName))
	require.False(t, set(setting.CompactOnce, in(300)), "there is no default")
	require.NotContains(t, l.Catalog.Table(1).Envs, setting.CompactOnceTTL)
	require.False(t, set(setting.DefaultTTLName, "1000"), "set after the compaction")
}
