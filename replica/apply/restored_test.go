package apply

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRestoresOfOneBackupShareNoVersions(t *testing.T) {
	const writes = 1 << 24
	backup := State{AppliedIndex: 7}
	firsts := []uint64{backup.Reformed(1).Version()}
	for table := range int64(100) {
		restored := backup.Restored(1<<62 | table<<12)
		require.Equal(t, restored, backup.Restored(1<<62|table<<12), "replicas agree")
		require.Greater(t, restored.Version(), backup.Version()+lostVersions)
		require.Less(t, restored.Version(), uint64(1<<47))
		for _, other := range firsts {
			require.Greater(t, max(other, restored.Version())-min(other, restored.Version()), uint64(writes))
		}
		firsts = append(firsts, restored.Version())
	}
}
