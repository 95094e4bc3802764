package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
)

func TestConditionalDeletionOfASetting(t *testing.T) {
	table := &Table{Envs: map[string]string{"k": "new"}}
	del := UpdateEnvs{Op: EnvDel, Keys: []string{"k"}, Were: []string{"old"}}
	require.Equal(t, code.VersionOutdated, del.change(table).Code)
	require.Len(t, table.Envs, 1)
	del.Were[0] = "new"
	del.change(table)
	require.Empty(t, table.Envs)
}
