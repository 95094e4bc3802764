package api

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

func TestFilterIsNeverSilentlyIgnored(t *testing.T) {
	list := func(members string) string { return `[{"id":1,"metas":["m:1"],"table":"t"` + members + `}]` }
	filtered := list(`,"name":"eu","filter":"kwOTUQKhbgk="`)
	check := func(model, text string) error {
		state := new(catalog.State)
		table := &catalog.Table{Envs: map[string]string{setting.ModelName: model, setting.DuplicateTo: filtered}}
		return checkSettings(state, table, []string{setting.DuplicateTo}, []string{text})
	}
	require.NoError(t, check("bins", filtered))
	require.NoError(t, check("bins", list(`,"name":"eu"`)))
	require.ErrorContains(t, check("records", filtered), `"bins" data model`)
}
