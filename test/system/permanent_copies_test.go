package system

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
)

// takePermanentKeys deletes the records with the hash keys a, b and c, and returns the keys of the permanent ones.
func takePermanentKeys(t *testing.T, table *client.Table) (permanent string) {
	for _, hashKey := range []string{"a", "b", "c"} {
		r, err := table.GetRecord(t.Context(), []byte(hashKey), nil)
		require.NoError(t, err)
		if r.Expires.IsZero() {
			permanent += hashKey
		}
		require.NoError(t, table.Del(t.Context(), []byte(hashKey), nil))
	}
	return permanent
}

func TestImportsAndCopiesKeepRecordsPermanent(t *testing.T) {
	file := filepath.Join(t.TempDir(), "x.csv")
	rows := "id,n,until\na,1,\nb,2,9999-12-31T00:00:00Z\nc,3,2100-01-01T00:00:00Z\n"
	require.NoError(t, os.WriteFile(file, []byte(rows), 0o600))
	load := "import " + file + " --table source --document --hash_key_column id --expires_column until --ttl never "

	const want = "ab"
	inCluster(t, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, "table create source -e default_ttl=3600,storage.shards=1")
		shell(t, c, "table create target -e default_ttl=3600,storage.shards=1")
		source, target := c.Connect().Table("source"), c.Connect().Table("target")
		for _, flag := range []string{"", "--no_overwrite", "--merge"} {
			shell(t, c, load+flag)
			require.Equal(t, want, takePermanentKeys(t, source), "import %s", flag)
		}
		shell(t, c, load)
		for flag, want := range map[string]string{"": want, "--no_overwrite": want, "--no_ttl": ""} {
			shell(t, c, "copy_data --table source -a target "+flag)
			require.Equal(t, want, takePermanentKeys(t, target), "copy_data %s", flag)
		}
	})
}
