package survey

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
)

func TestAnArchiveIsIdleWithoutKeptChanges(t *testing.T) {
	table := &admin.Table{Envs: map[string]string{setting.ArchiveChanges: "file:b"}}
	require.Equal(t, "file:b", tableOf(table).IdleArchive)
	table.Envs[setting.KeepChanges] = "0"
	require.Equal(t, "file:b", tableOf(table).IdleArchive)
	table.Envs[setting.KeepChanges] = "60"
	require.Empty(t, tableOf(table).IdleArchive)
}
