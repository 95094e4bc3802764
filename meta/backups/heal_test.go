package backups

import (
	"encoding/json"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

func TestPlanHealsAGapInItsArchive(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		var version atomic.Uint64
		n.copying = func(_ string, _ *arion.BackupRequest, r *arion.BackupResponse) (err error) {
			r.Manifest, err = json.Marshal(backup.Shard{Slots: key.AllSlots, At: feed.Position{Version: version.Load()}})
			return err
		}
		archiveJumpsTo := func(page uint64) {
			series := backup.Series{Table: n.State().TableNamed("a").Number}
			require.NoError(t, series.SetHead(t.Context(), n.at, backup.Head{Slots: key.AllSlots, Page: page, UntilMS: 9}))
		}
		n.must(&catalog.UpdateEnvs{
			Name: "a", Op: catalog.EnvSet,
			Keys: []string{setting.KeepChanges, setting.ArchiveChanges}, Values: []string{"600", "file:x"},
		})
		n.schedule(plan.Plan{Name: "nightly", Every: 86400})
		time.Sleep(time.Minute)
		archiveJumpsTo(0)
		time.Sleep(time.Minute)
		require.Len(t, n.ids(), 1, "an archive that begins late has no gap")
		require.Empty(t, n.scheduler.Unprotected(t.Context()))

		version.Store(50)
		archiveJumpsTo(50)
		time.Sleep(recheckAfter)
		require.Len(t, n.scheduler.Unprotected(t.Context()), 1, "the first look after the gap finds it")
		time.Sleep(5 * time.Minute)
		require.Len(t, n.ids(), 2)
		require.Empty(t, n.scheduler.Unprotected(t.Context()))

		archiveJumpsTo(99)
		time.Sleep(10 * time.Minute)
		require.Len(t, n.ids(), 5, "a gap that stays gets backups at once, and after two and four more minutes")
	})
}
