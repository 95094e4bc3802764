package backups

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/skip"
)

func (n *nodes) put(name, content string) {
	require.NoError(n.t, n.at.Put(n.t.Context(), name, int64(len(content)), strings.NewReader(content)))
}

func (n *nodes) has(name string) bool {
	there, err := n.at.Has(n.t.Context(), name)
	require.NoError(n.t, err)
	return there
}

func (n *nodes) overdue() (names []string) {
	for _, s := range n.scheduler.o.Tasks.Overdue() {
		names = append(names, s.Task)
	}
	return names
}

func TestRetentionBesideALongBackup(t *testing.T) {
	skip.IfShort(t)
	for url, samePlace := range map[string]bool{"file:y": false, "file:x": true, "file:link": true} {
		withNodes(t, func(t *testing.T, n *nodes) {
			var finished atomic.Bool
			n.copying = func(_ string, q *arion.BackupRequest, r *arion.BackupResponse) error {
				if strings.HasSuffix(q.Backup, "long") && !finished.Load() {
					r.Manifest = nil
				}
				return nil
			}
			n.schedule(plan.Plan{Name: "short", Every: 60, Keep: 1})
			dir := n.scheduler.o.Stores.Dir
			require.NoError(t, os.Symlink("x", filepath.Join(dir, "link")))
			require.NoError(t, os.Chtimes(filepath.Join(dir, "x", store.Mark), noon, noon)) // unlike the mark of y
			n.must(&catalog.ChangePlan{Name: "long", Now: plan.Plan{Name: "long", To: url}.Begin(time.Now()).Text()})
			unused := backup.ObjectOf(strings.Repeat("ab", 32), nil)
			n.put(unused, "content")
			n.put("garbage/19990101-000000.json", `["`+unused+`"]`)

			time.Sleep(3 * time.Minute)
			require.Equal(t, []string{"20000101-000300-short"}, n.ids(), url)
			require.Equal(t, samePlace, n.has(unused), "a running backup in %s may reuse the files there", url)
			finished.Store(true)
			time.Sleep(5 * time.Second)
			require.False(t, n.has(unused), url)
			require.Empty(t, n.overdue())
		})
	}
}

func TestFailingRetentionIsOverdueUntilItSucceeds(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		const damaged = "backups/19990101-000000-other.json"
		n.put(damaged, "text")
		n.schedule(plan.Plan{Name: "nightly", Every: 86400, Keep: 1})
		require.Equal(t, []string{"backup-cleanup", "backup-retention"}, n.overdue())
		require.Contains(t, n.scheduler.o.Tasks.Overdue()[0].LastError, damaged)
		require.NoError(t, n.at.Remove(t.Context(), damaged))
		time.Sleep(time.Minute)
		require.Empty(t, n.overdue())
	})
}

func TestNewLeaderRetiresOnlyAfterABackupOfThePresentPlan(t *testing.T) {
	for name, tc := range map[string]struct {
		createdAfter int64 // seconds from the last backup
		keep, left   int
	}{"left undone": {-5, 2, 2}, "replaced plan": {5, 2, 3}, "keeps all": {-5, 0, 3}} {
		withNodes(t, func(t *testing.T, n *nodes) {
			for range 3 {
				_, _, err := n.backUp(t.Context())
				require.NoError(t, err)
			}
			all, last := n.ids(), time.Now().Unix()
			p := plan.Plan{Name: "p", To: "file:x", Every: 86400, Keep: tc.keep, First: last + tc.createdAfter}
			n.must(&catalog.ChangePlan{Name: "p", Now: p.End(plan.Result{ID: all[2], Whole: last}).Text()})
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			n.scheduler.Run(ctx)
			require.Equal(t, all[3-tc.left:], n.ids(), name)
		})
	}
}
