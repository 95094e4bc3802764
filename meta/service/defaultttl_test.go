package service

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

func TestOnlyANewCompactionOrdersTheDefaultTTL(t *testing.T) {
	l := newLeader(t, 1)
	l.create("a", 1)
	change := func(op admin.AppEnvOperation, name string, values ...string) bool {
		t.Helper()
		q := &admin.ConfigurationUpdateAppEnvRequest{AppName: "a", Op: op, Keys: []string{name}, Values: values}
		require.Equal(t, code.OK, codeOf(l.updateEnvs(l.ctx, q)))
		v, err := setting.Parse(l.state.Table(1).Envs)
		require.NoError(t, err)
		return v.OrdersTTL(1 << 40)
	}
	set := func(name, value string) bool { return change(admin.AppEnvOperation_APP_ENV_OP_SET, name, value) }
	now := l.o.Now().Unix()
	in := func(seconds int64) string { return strconv.FormatInt(now+seconds, 10) }

	require.False(t, set(setting.DefaultTTLName, "1000"))
	require.False(t, set(setting.CompactOnce, in(100)), "before the upgrade is finalized")
	l.state.Settings.ReleaseLevel = defaultTTLLevel
	require.False(t, set("business.info", "x"), "the compaction is of the former release")
	require.False(t, set(setting.CompactOnce, in(100)), "the same one again")
	require.False(t, set(setting.CompactOnce, in(-3600)), "copied from another cluster")
	require.True(t, set(setting.CompactOnce, in(200)))
	require.True(t, set(setting.DefaultTTLName, "1000"), "unchanged")
	require.False(t, set(setting.DefaultTTLName, "5"))
	require.False(t, set(setting.DefaultTTLName, "1000"), "the order does not come back")

	require.Equal(t, code.OK, codeOf(l.startCompaction(l.ctx, &admin.StartAppManualCompactRequest{AppName: "a"})))
	require.True(t, set("business.info", "y"))
	require.False(t, change(admin.AppEnvOperation_APP_ENV_OP_DEL, setting.DefaultTTLName))
	require.False(t, set(setting.CompactOnce, in(300)), "there is no default")
	require.NotContains(t, l.state.Table(1).Envs, setting.CompactOnceTTL)
	require.False(t, set(setting.DefaultTTLName, "1000"), "set after the compaction")

	bins := &catalog.Table{Envs: map[string]string{setting.ModelName: "bins", setting.DefaultTTLName: "9"}}
	cmd := &catalog.UpdateEnvs{Op: catalog.EnvSet, Keys: []string{setting.CompactOnce}, Values: []string{"7"}}
	noteDefaultTTL(l.state, bins, cmd, 7)
	require.Len(t, cmd.Keys, 1, "Aerospike's clients ask for records that never expire")
}
