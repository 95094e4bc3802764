package catalog

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
)

func TestClearTakesWholeWordsOfAName(t *testing.T) {
	create := tableOn("t", []int64{1})
	create.Envs = map[string]string{"a": "", "a.": "", "a.b": "", "a.b.c": "", "ab.c": "", "storage.model": ""}
	s := after(t, withNodes(t, 1), create)
	for prefix, want := range map[string][]string{
		"": {"a", "a.", "a.b", "a.b.c", "ab.c"}, "a": {"a.b", "a.b.c"}, "a.b": {"a.b.c"}, "a.": nil, "b": nil, "storage": nil,
	} {
		next, r := s.Apply(s.Index+1, &UpdateEnvs{Name: "t", Op: EnvClear, Prefix: prefix})
		require.Equal(t, want, r.Keys, prefix)
		require.Len(t, next.Table(1).Envs, len(create.Envs)-len(want))
	}
}

func TestSizeOfASetting(t *testing.T) {
	s := after(t, withNodes(t, 1), tableOn("t", []int64{1}))
	for size, want := range map[[2]int]fault.Code{
		{MaxEnvKeyLen, MaxEnvValueLen}: fault.OK, {1, 0}: fault.OK,
		{0, 1}: fault.Invalid, {MaxEnvKeyLen + 1, 1}: fault.Invalid, {1, MaxEnvValueLen + 1}: fault.Invalid,
	} {
		name, value, create := strings.Repeat("k", size[0]), strings.Repeat("v", size[1]), tableOn("u", []int64{1})
		create.Envs = map[string]string{name: value}
		for _, c := range []Command{create, &UpdateEnvs{Name: "t", Op: EnvSet, Keys: []string{name}, Values: []string{value}}} {
			_, r := s.Apply(s.Index+1, c)
			require.Equal(t, want, r.Code, "%T with %v", c, size)
		}
	}
}

func TestConditionalDeletionOfASetting(t *testing.T) {
	table := &Table{Envs: map[string]string{"k": "new"}}
	del := UpdateEnvs{Op: EnvDel, Keys: []string{"k"}, Were: []string{"old"}}
	require.Equal(t, fault.SettingChanged, del.change(table).Code)
	require.Len(t, table.Envs, 1)
	del.Were[0] = "new"
	del.change(table)
	require.Empty(t, table.Envs)
}
