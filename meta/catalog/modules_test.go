package catalog

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
)

func TestModules(t *testing.T) {
	first, _ := New().Apply(1, &PutModule{File: "a.lua", Source: "one"})
	s, _ := first.Apply(2, &PutModule{File: "a.lua", Source: "two"})
	s, _ = s.Apply(3, &PutModule{File: "a.lua", Source: "three", IfAbsent: true})
	s, r := s.Apply(4, &PutModule{File: "b.lua", Source: strings.Repeat("x", maxModulesBytes)})
	require.Equal(t, fault.LimitExceeded, r.Code)
	require.EqualValues(t, 2, s.Version)
	require.Equal(t, "one", first.Modules()["a.lua"])

	s, err := Restore(s.Snapshot())
	require.NoError(t, err)
	require.Equal(t, map[string]string{"a.lua": "two"}, s.Modules())
	s, _ = s.Apply(5, &PutModule{File: "a.lua"})
	require.Empty(t, s.Modules())
}
