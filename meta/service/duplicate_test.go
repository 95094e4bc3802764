package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

func TestModelsThatAreDuplicated(t *testing.T) {
	const toArion, toPegasus = `[{"id":1,"metas":["a:1"],"table":"t"}]`, `[{"id":1,"metas":["a:1"],"table":"t","pegasus_id":2}]`
	require.Empty(t, checkDuplications("", toPegasus))
	require.Empty(t, checkDuplications("bins", toArion))
	require.Empty(t, checkDuplications("ordered", ""))
	require.Contains(t, checkDuplications("bins", toPegasus), "model records")
	require.Contains(t, checkDuplications("ordered", toArion), "sessions")
}

func TestRepeatedKeyDoesNotBypassTheCheckOfTheModel(t *testing.T) {
	l := newLeader(t, 1)
	l.create("a", 1)
	l.must(&catalog.UpdateEnvs{Name: "a", Op: catalog.EnvSet, Keys: []string{setting.ModelName}, Values: []string{"bins"}})
	require.Equal(t, code.InvalidParameters, codeOf(l.updateEnvs(l.ctx, &admin.ConfigurationUpdateAppEnvRequest{
		AppName: "a", Op: admin.AppEnvOperation_APP_ENV_OP_SET, Keys: []string{setting.DuplicateTo, setting.DuplicateTo},
		Values: []string{`[{"id":1,"metas":["a:1"],"table":"t"}]`, `[{"id":1,"metas":["a:1"],"table":"t","pegasus_id":2}]`},
	})))
}
