package backups

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// runFor runs a scheduler until some rounds have passed.
func runFor(t *testing.T, k *Scheduler, d time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	k.Run(ctx)
	synctest.Wait()
}

// unmountAfterABackup lets a plan make a backup, and then hides the directory until mount is called.
func (n *nodes) unmountAfterABackup() (mount func()) {
	n.scheduler.o.Dir = n.t.TempDir()
	n.must(&catalog.UpdateEnvs{Name: "a", Op: catalog.EnvSet, Keys: []string{setting.KeepChanges, setting.ArchiveChanges}, Values: []string{"600", "file:x"}},
		&catalog.ChangePlan{Name: "p", Now: plan.Plan{Name: "p", To: "file:x"}.Begin(time.Now()).Text()})
	runFor(n.t, n.scheduler, 5*round)
	require.Len(n.t, n.ids(), 1)
	dir, hidden := store.Directory(n.at), filepath.Join(n.t.TempDir(), "share")
	require.NoError(n.t, os.Rename(dir, hidden))
	return func() { require.NoError(n.t, os.Rename(hidden, dir)) }
}

func (n *nodes) cancelPlan() { n.must(&catalog.ChangePlan{Name: "p", Was: n.State().Plans()["p"]}) }

func TestEmptyMountPointTakesNoBackup(t *testing.T) {
	for name, meanwhile := range map[string]func(*nodes){
		"at once": func(*nodes) {},
		"on a new meta server": func(n *nodes) {
			o := n.scheduler.o
			o.Dir = n.t.TempDir()
			n.scheduler = New(o)
		},
		"without the plan and after a restart": func(n *nodes) {
			n.cancelPlan()
			n.scheduler = New(n.scheduler.o)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withNodes(t, func(t *testing.T, n *nodes) {
				mount := n.unmountAfterABackup()
				meanwhile(n)
				for _, url := range []string{"file:x", "file:./x/", "file://" + store.Directory(n.at)} {
					_, err := n.scheduler.Check(t.Context(), url)
					require.ErrorContains(t, err, "mount backup.dir", url)
				}
				_, _, err := n.backUp(t.Context())
				require.ErrorContains(t, err, "has held backups")
				unprotected := n.scheduler.Unprotected(t.Context())[0]
				require.Contains(t, unprotected.Why, "has held backups")
				require.True(t, unprotected.Unmounted)
				runFor(t, n.scheduler, time.Minute)
				require.NoDirExists(t, store.Directory(n.at), "nothing is written to the local disk")

				mount()
				_, _, err = n.backUp(t.Context())
				require.NoError(t, err)
				require.Len(t, n.ids(), 2)
			})
		})
	}
}

func TestFollowerRemembersTheDirectoriesOfPlans(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.unmountAfterABackup()
		o, follower := n.scheduler.o, &deposable{group: n.group}
		follower.follows.Store(true)
		o.Dir, o.Group = t.TempDir(), follower
		runFor(t, New(o), 2*round)
		n.cancelPlan()
		_, err := New(o).Check(t.Context(), "file:x")
		require.ErrorContains(t, err, "has held backups")
	})
}

func TestDirectoryThatWasEmptiedOnPurposeCanStartOver(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.unmountAfterABackup()
		file := filepath.Join(store.Directory(n.at), startOver)
		_, _, err := n.backUp(t.Context())
		require.ErrorContains(t, err, "create the file "+file)
		require.NoError(t, os.Mkdir(filepath.Dir(file), 0o700))
		require.NoError(t, os.WriteFile(file, nil, 0o600))
		_, _, err = n.backUp(t.Context())
		require.NoError(t, err)
		require.NoFileExists(t, file, "it counts once")
	})
}

func TestBackupFailsIfTheMountGoesMeanwhile(t *testing.T) {
	withNodes(t, func(t *testing.T, n *nodes) {
		n.copying = func(string, *arion.BackupRequest, *arion.BackupResponse) error {
			return os.RemoveAll(store.Directory(n.at))
		}
		_, _, err := n.backUp(t.Context(), "a")
		require.ErrorIs(t, err, store.ErrNotMounted)
		require.NoDirExists(t, store.Directory(n.at))
	})
}
