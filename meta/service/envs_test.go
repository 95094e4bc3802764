package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// setEnv stores a setting without the checks of the service.
func (l *leader) setEnv(table, name, value string) {
	l.must(&catalog.UpdateEnvs{Name: table, Op: catalog.EnvSet, Keys: []string{name}, Values: []string{value}})
}

func TestSettingsOfStoredDataCannotBeChanged(t *testing.T) {
	l := newLeader(t, 1)
	l.create("a", 1)
	want := map[string]string{setting.ModelName: "ordered", setting.KeyOrderName: "natural", setting.Shards: "2", setting.RestoredFrom: "file:x id a"}
	for name, value := range want {
		l.setEnv("a", name, value)
		q := &admin.ConfigurationUpdateAppEnvRequest{AppName: "a", Op: admin.AppEnvOperation_APP_ENV_OP_SET, Keys: []string{name}, Values: []string{value}, ClearPrefix: new("")}
		r, err := l.updateEnvs(l.ctx, q)
		require.NoError(t, err)
		require.Contains(t, r.HintMessage, "at the creation of a table only")
		for _, q.Op = range []admin.AppEnvOperation{admin.AppEnvOperation_APP_ENV_OP_DEL, admin.AppEnvOperation_APP_ENV_OP_CLEAR} {
			require.Equal(t, code.OK, codeOf(l.updateEnvs(l.ctx, q)))
		}
	}
	require.Equal(t, want, l.state.Table(1).Envs)
}

func TestConditionOfASettingIsCheckedWhenItCommits(t *testing.T) {
	l := newLeader(t, 1)
	l.create("a", 1)
	for _, op := range []admin.AppEnvOperation{admin.AppEnvOperation_APP_ENV_OP_SET, admin.AppEnvOperation_APP_ENV_OP_DEL} {
		l.setEnv("a", "default_ttl", "1")
		l.beforeNextProposal(func() { l.setEnv("a", "default_ttl", "2") })
		q := &admin.ConfigurationUpdateAppEnvRequest{AppName: "a", Op: op, Keys: []string{"default_ttl"}, Values: []string{"3"}, Were: []string{"1"}}
		require.Equal(t, code.VersionOutdated, codeOf(l.updateEnvs(l.ctx, q)))
		require.Equal(t, "2", l.state.Table(1).Envs["default_ttl"])
	}
}
