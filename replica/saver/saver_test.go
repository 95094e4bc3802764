package saver

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// database is a directory whose copies are hard links, as those of RocksDB.
type database struct {
	*testing.T
	dir string
}

func (d *database) Slots() key.Slots { return key.AllSlots }

func (d *database) Copy(_ context.Context, index uint64) (*shard.Copy, error) {
	require.EqualValues(d, 7, index)
	to := filepath.Join(d.TempDir(), "copy")
	require.NoError(d, os.Mkdir(to, 0o700))
	files, err := filepath.Glob(filepath.Join(d.dir, "*"))
	require.NoError(d, err)
	for _, f := range files {
		require.NoError(d, os.Link(f, filepath.Join(to, filepath.Base(f))))
	}
	return &shard.Copy{Dir: to, UntilMS: 5}, nil
}

func (d *database) write(name, content string) {
	require.NoError(d, os.WriteFile(filepath.Join(d.dir, name), []byte(content), 0o600))
}

func TestSave(t *testing.T) {
	log := logrus.New()
	log.SetOutput(io.Discard)
	stores := store.Options{Dir: t.TempDir()}
	s := New(Options{
		Open: stores.Open, Node: "n1", Jobs: jobs.New(jobs.Options{}), Log: logrus.NewEntry(log),
	})
	defer s.Close()
	d, home := &database{t, t.TempDir()}, t.TempDir()
	save := func(id string) (last Status) {
		t.Helper()
		require.Eventually(t, func() bool {
			last = s.Save(ID{Backup: id}, "file:x", d, home, 7)
			return last.Shard != nil || last.Err != nil
		}, 10*time.Second, time.Millisecond)
		return last
	}
	d.write("1.sst", "one")
	d.write("CURRENT", "manifest")
	first := save("a")
	require.NoError(t, first.Err)
	require.EqualValues(t, 11, first.Sent)
	require.Equal(t, "n1", first.Shard.Node)
	require.Len(t, first.Shard.Files, 2)

	d.write("2.sst", "second")
	second := save("b")
	require.NoError(t, second.Err)
	require.EqualValues(t, 6, second.Sent, "the others are there")
}

func TestCancelledBackupStopsSending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := logrus.New()
		log.SetOutput(io.Discard)
		s := New(Options{Open: store.Options{Dir: t.TempDir()}.Open, Log: logrus.NewEntry(log), Jobs: jobs.New(jobs.Options{Rate: 1})})
		defer s.Close()
		d := &database{t, t.TempDir()}
		d.write("1.sst", strings.Repeat("x", 1000))
		for range 4 {
			s.Save(ID{}, "file:x", d, t.TempDir(), 7)
			time.Sleep(patience - time.Second)
			require.Len(t, s.o.Jobs.Status()[0].Jobs, 1)
		}
		time.Sleep(2 * time.Second)
		require.Empty(t, s.o.Jobs.Status()[0].Jobs)
	})
}

// saving runs a Saver in the time of synctest. save gives the status once nothing more happens.
func saving(t *testing.T, wait func(int, <-chan struct{}) bool, test func(d *database, save func(id ID, url string) Status)) {
	synctest.Test(t, func(t *testing.T) {
		log := logrus.New()
		log.SetOutput(io.Discard)
		s := New(Options{Open: store.Options{Dir: t.TempDir()}.Open, Jobs: jobs.New(jobs.Options{}), Log: logrus.NewEntry(log)})
		s.wait = wait
		defer s.Close()
		d, home := &database{t, t.TempDir()}, t.TempDir()
		d.write("1.sst", "one")
		test(d, func(id ID, url string) Status {
			s.Save(id, url, d, home, 7)
			synctest.Wait()
			return s.Save(id, url, d, home, 7)
		})
	})
}

func unlimited(int, <-chan struct{}) bool { return true }

func TestPanicFailsOnlyItsCopy(t *testing.T) {
	faulty := func(int, <-chan struct{}) bool { panic("a bug") }
	saving(t, faulty, func(d *database, save func(ID, string) Status) {
		for number := range int32(3) { // more than may run at once
			require.ErrorIs(d, save(ID{Shard: number}, "file:x").Err, panics.ErrInternal)
		}
	})
}

func TestFailedCopyIsBegunAnew(t *testing.T) {
	saving(t, unlimited, func(d *database, save func(ID, string) Status) {
		require.Error(d, save(ID{Shard: 3}, "nowhere").Err)
		time.Sleep(patience / 2)
		done := save(ID{Shard: 3}, "file:x")
		require.EqualValues(d, 3, done.Shard.Number)
		time.Sleep(patience - time.Second)
		require.Same(d, done.Shard, save(ID{Shard: 3}, "file:x").Shard, "the timer of the failed one leaves it alone")
	})
}

// After a snapshot another database has files of the same names.
func TestReplacedFileIsHashedAgain(t *testing.T) {
	saving(t, unlimited, func(d *database, save func(ID, string) Status) {
		first := save(ID{Backup: "a"}, "file:x")
		d.write("new", "two")
		require.NoError(d, os.Rename(filepath.Join(d.dir, "new"), filepath.Join(d.dir, "1.sst")))
		require.NotEqual(d, first.Shard.Files, save(ID{Backup: "b"}, "file:x").Shard.Files)
	})
}

func TestCopiesTakeTurns(t *testing.T) {
	const atOnce = 2
	stuck := func(_ int, stop <-chan struct{}) bool {
		<-stop
		return false
	}
	saving(t, stuck, func(d *database, save func(ID, string) Status) {
		for i := range int32(atOnce) {
			require.NotZero(d, save(ID{Shard: i}, "file:x").Total)
		}
		time.Sleep(patience / 2)
		require.Zero(d, save(ID{Shard: atOnce}, "file:x").Total)
		time.Sleep(patience - time.Second)
		require.NotZero(d, save(ID{Shard: atOnce}, "file:x").Total, "the others were given up")
	})
}
