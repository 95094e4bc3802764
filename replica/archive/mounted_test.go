package archive

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/replica/jobs"
)

func TestChangesWaitWhileTheShareIsNotMounted(t *testing.T) {
	for name, mountedAtFirst := range map[string]bool{"from the start": false, "later": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				share, local, mountPoint := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "backups")
				mount := func(dir string) {
					require.NoError(t, os.RemoveAll(mountPoint))
					require.NoError(t, os.Symlink(dir, mountPoint))
				}
				at, err := store.Options{Dir: share}.Open("file:x")
				require.NoError(t, err)
				require.NoError(t, backup.Claim(t.Context(), at, "arion 1"))
				log, logged := test.NewNullLogger()
				scheduler := jobs.New(jobs.Options{})
				defer scheduler.Close()
				r := New(scheduler, store.Options{Dir: mountPoint}.Open, logrus.NewEntry(log))

				s := &shardOf{slots: whole, from: 1}
				s.write(10)
				mount(map[bool]string{true: share, false: local}[mountedAtFirst])
				r.Tick([]Target{{Table: 5, URL: "file:x", Source: s}})
				pass(every / 2)
				mount(local)
				reached := r.Oldest()
				s.write(50)
				pass(time.Minute)
				written, err := os.ReadDir(local)
				require.NoError(t, err)
				require.Empty(t, written)
				require.Equal(t, reached, r.Oldest(), "so the lag grows, and doctor reports it")
				require.Len(t, logged.AllEntries(), 1)
				require.Contains(t, logged.LastEntry().Message, "backup.dir is not mounted")

				mount(share)
				pass(2 * every)
				got, err := versions(t, at, backup.Shard{Slots: whole}, 0, 50)
				require.NoError(t, err)
				require.Equal(t, []uint64{10, 50}, got)
			})
		})
	}
}
