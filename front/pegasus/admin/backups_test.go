package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/metatest"
)

func TestToolsRestoreFromTheFolderOfPegasus(t *testing.T) {
	for policy, dir := range map[string]string{"": "c/17", "daily": "c/daily/17"} {
		l := newLeader(t, 1)
		q := &admin.ConfigurationRestoreRequest{
			BackupProviderName: localProvider, ClusterName: "c", PolicyName: policy, TimeStamp: 17, AppName: "a", AppID: 7, NewAppName_: "b", SkipBadPartition: true,
		}
		l.SavePegasus(dir, 0)
		require.Equal(t, code.Corruption, codeOf(handle(l.Context(), l, l.startRestore, q)))
		l.SavePegasus(dir, 4)
		l.Refuses("backup.restore file:./ "+dir+" a b until=5 replicas=-", "no archived changes to replay")
		require.Equal(t, dir, metatest.FromJSON[[]plan.Summary](t, l.Says("backup.list file:./"))[0].ID)
		require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.startRestore, q)))
		require.Equal(t, setting.Source{URL: metatest.Here, Backup: dir, Table: "a", SkipBad: true}.String(), l.Catalog.TableNamed("b").Envs[setting.RestoredFrom])
	}
}

// Pegasus and its tools write plain files. A cluster that encrypts its own backups must still be
// able to take their data over.
func TestFilesOfPegasusAreReadWithoutTheKey(t *testing.T) {
	l, load := withLoadFiles(t)
	l.Stores.Key = make([]byte, 32)
	l.SavePegasus("c/17", 4)

	require.Contains(t, l.Says("backup.list file:./"), `"c/17"`)
	l.Says("backup.restore file:./ c/17 a b until=- replicas=-")
	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.startBulkLoad, load)))
}
