package api

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// Aerospike's clients ask for records that never expire.
func TestDefaultTTLIsNotOrderedForBins(t *testing.T) {
	bins := &catalog.Table{Envs: map[string]string{setting.ModelName: "bins", setting.DefaultTTLName: "9"}}
	cmd := &catalog.UpdateEnvs{Op: catalog.EnvSet, Keys: []string{setting.CompactOnce}, Values: []string{"7"}}
	noteDefaultTTL(bins, cmd, 7)
	require.Len(t, cmd.Keys, 1)
}
