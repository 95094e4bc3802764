package discovery

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

const format1 = `{"format":1,"configured":["old:1"],"members":["new:1","new:2"]}` + "\n"

func TestMembersAreStored(t *testing.T) {
	dir := t.TempDir()
	l := Open(dir, []string{"old:1"})
	l.Hint([]string{"hint:1"})
	require.Equal(t, []string{"hint:1", "old:1"}, l.Addresses())
	require.NoError(t, l.Learn([]string{"new:1", "new:2"}))
	require.Equal(t, []string{"new:1", "new:2", "old:1"}, l.Addresses())
	raw, err := os.ReadFile(filepath.Join(dir, listFile))
	require.NoError(t, err)
	require.Equal(t, format1, string(raw))
}

func TestWhenTheStoredListCounts(t *testing.T) {
	for name, tc := range map[string]struct {
		file, configured string
		want             []string
	}{
		"the setting is the same":    {format1, "old:1", []string{"new:1", "new:2", "old:1"}},
		"the setting names a member": {format1, "new:2", []string{"new:1", "new:2"}},
		"it names other servers":     {format1, "other:1", []string{"other:1"}},
		"the file is damaged":        {format1[:30], "old:1", []string{"old:1"}},
	} {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, listFile), []byte(tc.file), 0o600))
		require.Equal(t, tc.want, Open(dir, []string{tc.configured}).Addresses(), name)
	}
}

func TestAFailedWriteIsTriedAgain(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "later")
	l, members := Open(dir, []string{"old:1"}), []string{"new:1"}
	require.Error(t, l.Learn(members))
	require.Equal(t, members, l.Members())
	require.NoError(t, os.Mkdir(dir, 0o700))
	require.NoError(t, l.Learn(members))
	require.Equal(t, members, Open(dir, []string{"old:1"}).Members())
}

func TestAddressesForTheAnonymousPort(t *testing.T) {
	require.Equal(t, []string{"a:105", "[::1]:107"}, shifted([]string{"a:5", "[::1]:7"}, 100))
}
