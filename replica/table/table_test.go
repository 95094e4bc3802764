package table

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

// During an upgrade a newer meta server may send what this build cannot read. The table is served all the same.
func TestUnreadableSettingLeavesTheOthersInForce(t *testing.T) {
	table, err := New(&arion.TableConfig{Name: "shop", Envs: map[string]string{"default_ttl": "60", "audit": "sampled", "new.setting": "on"}})
	require.ErrorContains(t, err, `table shop: value "sampled" of env "audit"`)
	require.EqualValues(t, 60, table.Settings.DefaultTTL)
}
