package aerospike

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// As the protocol describes them: a count, then names with their lengths; only privileges from 10 on have names.
const (
	twoNames        = "\x02\x04read\x03app"
	threePrivileges = "\x03\x01\x0a\x00\x00\x0d\x04test\x04demo"
	grantRoles      = "\x00\x00\x05\x02\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00\x00\x00\x04\x00ada" + "\x00\x00\x00\x0b\x0a" + twoNames
)

func TestAdminMessage(t *testing.T) {
	a, rest, err := CutAdmin([]byte(grantRoles + "next"))
	require.NoError(t, err)
	require.Equal(t, "next", string(rest))
	require.Equal(t, AdminGrantRoles, a.Command)
	names, _ := ParseNames(a.Fields.Get(AdminRoles))
	require.Equal(t, []string{"read", "app"}, names)
	for n := range len(grantRoles) {
		_, _, err := CutAdmin([]byte(grantRoles[:n]))
		require.ErrorIs(t, err, ErrMessage)
	}
}

// A privilege that has lost its set or namespace would be one on all.
func TestPrivilegesCutShortAreRefused(t *testing.T) {
	all, _ := ParsePrivileges([]byte(threePrivileges))
	require.Equal(t, []Privilege{{Code: 1}, {Code: 10}, {13, "test", "demo"}}, all)
	for n := 1; n < len(threePrivileges); n++ {
		_, ok := ParsePrivileges([]byte(threePrivileges[:n]))
		require.False(t, ok, n)
	}
}

// These are read before anybody has logged in.
func FuzzAdmin(f *testing.F) {
	for _, b := range []string{"", twoNames, twoNames[:8], threePrivileges, threePrivileges + "\x00", grantRoles} {
		f.Add([]byte(b))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if names, ok := ParseNames(b); ok {
			require.True(t, bytes.HasPrefix(b, AppendNames(nil, names)))
		}
		if all, ok := ParsePrivileges(b); ok && len(b) > 0 {
			require.Equal(t, b, AppendPrivileges(nil, all))
		}
		if a, _, err := CutAdmin(b); err == nil {
			again, _, err := CutAdmin(a.AppendTo(nil))
			require.NoError(t, err)
			require.Equal(t, a, again)
		}
	})
}

func TestListsAreCutToWhatAByteCounts(t *testing.T) {
	for _, n := range []int{1, 255, 256, 300} {
		name, kept := strings.Repeat("x", n), min(n, 255)
		names, ok := ParseNames(AppendNames(nil, slices.Repeat([]string{name}, n)))
		require.True(t, ok && slices.Equal(slices.Repeat([]string{name[:kept]}, kept), names), n)
		all, ok := ParsePrivileges(AppendPrivileges(nil, slices.Repeat([]Privilege{{10, name, name}}, n)))
		require.True(t, ok && slices.Equal(slices.Repeat([]Privilege{{10, name[:kept], name[:kept]}}, kept), all), n)
	}
}
