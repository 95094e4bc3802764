package host

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/restore"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/table"
)

// restorer is a host that is opening a replica of the upper half of a restored table.
type restorer struct {
	*Host
	t      *testing.T
	slot   *slot
	source *setting.Source
	at     store.Store
}

func newRestorer(t *testing.T, id string, secret []byte) *restorer {
	r := &restorer{t: t, slot: newSlot(assigned(0)), Host: &Host{
		o:   Options{Dir: t.TempDir(), Stores: store.Options{Dir: t.TempDir(), Key: secret}},
		log: obs.Discard(), tables: map[int32]*table.Table{1: {}},
		openQueue: make(chan struct{}, 1),
	}}
	onOneDisk(r.Host)
	r.o.Jobs, r.restorer = jobs.New(jobs.Options{}), &restore.Restorer{Stores: r.o.Stores, Log: r.log}
	r.ctx, r.cancel = context.WithCancel(t.Context())
	r.openQueue <- struct{}{}
	r.slot.wanted, r.slot.assignment.Restored, r.slot.assignment.FirstSlot = true, true, middle
	r.source = &r.tables[1].Settings.Source
	*r.source = setting.Source{URL: "file:.", Backup: id, Table: "users"}
	var err error
	r.at, err = r.o.Stores.Open(r.source.URL)
	require.NoError(t, err)
	return r
}

func (r *restorer) put(name, content string) {
	require.NoError(r.t, r.at.Put(r.ctx, name, int64(len(content)), strings.NewReader(content)))
}

// restoring counts the jobs that run or wait.
func (r *restorer) restoring() (n int) {
	for _, kind := range r.o.Jobs.Status() {
		n += len(kind.Jobs)
	}
	return n
}

func (r *restorer) restoreDir() string { return shard.RestoreDir(r.DirOf(r.slot.assignment)) }

// try restores. The replica begins with whatever is in its restore directory, so a failure must leave none.
func (r *restorer) try() error {
	err := r.restore(r.slot)
	require.Equal(r.t, err == nil, exists(r.restoreDir()), err)
	require.Len(r.t, r.openQueue, 1)
	require.Zero(r.t, r.restoring())
	return err
}

// backUp writes a backup of two shards, whose files hold their own names. It returns the objects of the files.
func (r *restorer) backUp() map[string]string {
	objects := map[string]string{}
	files := func(names ...string) (all []backup.File) {
		for _, name := range names {
			f := backup.File{Name: name, Size: int64(len(name)), SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(name)))}
			objects[name], all = backup.ObjectOf(f.SHA256, r.o.Stores.Key), append(all, f)
			r.put(objects[name], name)
		}
		return all
	}
	m := backup.Manifest{ID: r.source.Backup, Tables: []backup.Table{{Name: "users", Number: 5, Shards: []backup.Shard{
		{Slots: key.Slots{To: middle}, Files: files("0.sst")},
		{Number: 1, Slots: slotsOf(r.slot.assignment), At: feed.Position{History: 7}, Files: files("1.sst", "2.sst")},
	}}}}
	require.NoError(r.t, m.Write(r.ctx, r.at))
	return objects
}

func TestRestoreGoesOnBehindTheLastGoodFile(t *testing.T) {
	for _, secret := range [][]byte{nil, bytes.Repeat([]byte{7}, 32)} {
		r := newRestorer(t, "b", secret)
		objects := r.backUp()
		r.put(objects["2.sst"], "2.bad")
		for range 2 { // a file of the right size is not taken for a good one
			require.ErrorIs(t, r.try(), backup.ErrDamaged)
		}
		require.Contains(t, r.report(r.slot).Error, "50 %")

		r.put(objects["2.sst"], "2.sst")
		require.NoError(t, r.at.Remove(r.ctx, objects["1.sst"]))
		require.NoError(t, r.try())
		files, err := os.ReadDir(r.restoreDir())
		require.NoError(t, err)
		require.Len(t, files, 2)
		for _, name := range []string{"1.sst", "2.sst"} {
			content, err := os.ReadFile(filepath.Join(r.restoreDir(), name))
			require.NoError(t, err)
			require.Equal(t, name, string(content))
		}
		require.NoError(t, os.RemoveAll(r.o.Stores.Dir))
		require.NoError(t, r.try(), "the backup is no longer needed")
		clear(r.tables)
		require.ErrorContains(t, r.restore(r.slot), "not known yet", "it would open without its archived changes")
	}
}

func TestReplicaDoesNotOpenWithoutItsBackup(t *testing.T) {
	for want, spoil := range map[string]func(*restorer){
		"not known yet":    func(r *restorer) { clear(r.tables) },
		"no such object":   func(r *restorer) { r.source.Backup = "other" },
		`no table "other"`: func(r *restorer) { r.source.Table = "other" },
		"had the slots":    func(r *restorer) { r.slot.assignment.FirstSlot-- },
		"backup.dir":       func(r *restorer) { r.source.URL = "file:.." },
		"context canceled": func(r *restorer) { r.cancel() },
	} {
		r := newRestorer(t, "b", nil)
		r.backUp()
		spoil(r)
		r.open(r.slot) // Options.Open is nil
		report := r.report(r.slot)
		require.Equal(t, arion.ReplicaState_FAILED, report.State, want)
		require.Contains(t, report.Error, want)
		require.NoDirExists(t, r.restoreDir())
	}
}

// The others get what was written since from their group, and the backup may be long gone.
func TestOnlyNewFoundingMembersFetchTheBackup(t *testing.T) {
	for name, change := range map[string]func(a *arion.ReplicaAssignment, dir string){
		"joins":       func(a *arion.ReplicaAssignment, _ string) { a.Join = true },
		"formed anew": func(a *arion.ReplicaAssignment, _ string) { a.FormedFrom = 2 },
		"has begun":   func(_ *arion.ReplicaAssignment, dir string) { _ = os.MkdirAll(filepath.Join(dir, "CURRENT"), 0o755) },
	} {
		r := newRestorer(t, "gone", nil)
		change(r.slot.assignment, r.DirOf(r.slot.assignment))
		require.NoError(t, r.restore(r.slot), name)
	}
}

func TestReplayEndsAtTheChosenMoment(t *testing.T) {
	r := newRestorer(t, "b", nil)
	r.backUp()
	require.Nil(t, r.replay(r.slot), "no moment was chosen")
	var page []byte
	for v := uint64(1); v <= 4; v++ {
		page = (&feed.Change{Kind: feed.Remove, Key: []byte("key"), TimeMS: 10 * v}).AppendTo(page, v)
	}
	series := backup.Series{Table: 5, Shard: 1, History: 7}
	require.NoError(t, series.Append(r.ctx, r.at, 0, 4, page))
	require.NoError(t, series.SetHead(r.ctx, r.at, backup.Head{Slots: slotsOf(r.slot.assignment), Page: 4, UntilMS: 50}))
	r.source.UntilMS = 30
	var replayed versionList
	require.NoError(t, r.replay(r.slot).Changes(feed.Position{History: 7, Version: 1}, &replayed))
	require.Equal(t, []uint64{2, 3}, replayed.versions)
}

type versionList struct {
	shard.Replayer
	versions []uint64
}

func (l *versionList) Take(version uint64, _ []byte) error {
	l.versions = append(l.versions, version)
	return nil
}

func TestRestoresTakeTurnsAndHoldUpNoOtherReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, begin := newRestorer(t, "b", nil), time.Now()
		<-r.openQueue
		start := func(work func(*slot)) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.startLocked(newSlot(assigned(0)), work)
		}
		for range 3 * r.o.Jobs.Limit(jobs.Restore) {
			start(func(s *slot) { _ = r.aside(s, func(context.Context) error { time.Sleep(time.Hour); return nil }) })
		}
		synctest.Wait()
		start(func(*slot) { assert.Zero(t, time.Since(begin)) })
		r.wg.Wait()
		require.Equal(t, 3*time.Hour, time.Since(begin))
	})
}

// Replaying an archive may take hours, and counts against the restores. Once the replica has its
// data, a restart must not make it wait behind those.
func TestOnlyTheFirstOpeningTakesATurnOfTheRestores(t *testing.T) {
	r := newRestorer(t, "b", nil)
	r.source.UntilMS = 1
	require.NoError(t, os.MkdirAll(r.restoreDir(), 0o700))
	var turns []int
	r.o.Open = func(_ *arion.ReplicaAssignment, dir string, _ shard.Replay, _ Hooks) (*shard.Shard, error) {
		turns = append(turns, r.restoring())
		require.NoError(t, os.WriteFile(filepath.Join(dir, "CURRENT"), nil, 0o600))
		return nil, os.ErrClosed
	}

	for range 2 {
		_, err := r.openShard(r.slot)
		require.ErrorIs(t, err, os.ErrClosed)
	}
	require.Equal(t, []int{1, 0}, turns)
}

func TestWaitingRestoreEndsWithTheHost(t *testing.T) {
	r := newRestorer(t, "b", nil)
	r.o.Jobs.SetLimit(jobs.Restore, 0)
	r.cancel()

	require.ErrorIs(t, r.restore(r.slot), context.Canceled)
	require.Len(t, r.openQueue, 1, "the worker gives this token back, and would block without it")
}
