package backups

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/meta/catalog"
)

func TestBackupWithoutItsCatalogSaysSo(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		ctx := t.Context()
		backUp := func(name string) plan.Plan {
			p := plan.Plan{Name: name, To: "file:x"}.Begin(time.Now())
			n.must(&catalog.ChangePlan{Name: name, Now: p.Text()})
			var work sync.WaitGroup
			n.scheduler.start(ctx, p, &work)
			work.Wait()
			return n.plan(t, name)
		}
		_, err := n.scheduler.Check(ctx, "file:x")
		require.NoError(t, err)
		require.NoError(t, n.at.Put(ctx, "catalogs", 1, strings.NewReader("x")), "a file in place of the directory")
		p := backUp("first")
		require.Empty(t, p.Last.Error)
		require.Contains(t, n.scheduler.Warning(p), "catalog could not be written")
		require.NotContains(t, n.State().Plans()[p.Name], "Warning", "release 1.0.0 could not change the plan")

		require.NoError(t, n.at.Remove(ctx, "catalogs"))
		m, err := backup.Read(ctx, n.at, p.Last.ID)
		require.NoError(t, err)
		require.ErrorContains(t, m.Verify(ctx, n.at, nil, nil), "catalogs/")

		require.Empty(t, n.scheduler.Warning(backUp("second")))
		require.NoError(t, m.Verify(ctx, n.at, nil, nil), "the next backup has written the catalog")
	})
}
