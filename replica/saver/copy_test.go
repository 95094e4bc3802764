package saver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// bench is a Saver in the time of synctest, with a replica and a store whose calls may fail.
type bench struct {
	*database
	store.Store
	saver  *Saver
	home   string
	copies []string // directories
	calls  int      // that succeed before one fails
}

var errAway = errors.New("away")

func onBench(t *testing.T, key []byte, test func(*bench)) {
	synctest.Test(t, func(t *testing.T) {
		at, err := store.Options{Dir: t.TempDir(), Key: key}.Open("file:.")
		require.NoError(t, err)
		b := &bench{database: &database{t, t.TempDir()}, Store: at, home: t.TempDir(), calls: math.MaxInt}
		b.saver = New(Options{Open: func(string) (store.Store, error) { return b, b.fail() }, Key: key, Jobs: jobs.New(jobs.Options{}), Log: obs.Discard()})
		b.write("1.sst", "one")
		b.write("CURRENT", "two")
		test(b)
		b.saver.Close()
		for _, dir := range b.copies {
			require.NoDirExists(t, dir, "a checkpoint holds on to disk space")
		}
	})
}

func (b *bench) fail() error {
	if b.calls--; b.calls == -1 {
		return errAway
	}
	return nil
}

func (b *bench) Copy(ctx context.Context, index uint64) (*shard.Copy, error) {
	if err := b.fail(); err != nil {
		return nil, err
	}
	c, err := b.database.Copy(ctx, index)
	c.At, b.copies = feed.Position{History: 3, Version: index}, append(b.copies, c.Dir)
	return c, err
}

// Slots are halved by a split during each copy.
func (b *bench) Slots() key.Slots { return key.Slots{To: key.SlotCount >> len(b.copies)} }

func (b *bench) Has(ctx context.Context, name string) (bool, error) {
	if err := b.fail(); err != nil {
		return false, err
	}
	return b.Store.Has(ctx, name)
}

func (b *bench) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	if err := b.fail(); err != nil {
		return err
	}
	return b.Store.Put(ctx, name, size, r)
}

func (b *bench) save(id string) Status {
	b.saver.Save(ID{Backup: id}, "", b, b.home, 7)
	synctest.Wait()
	return b.saver.Save(ID{Backup: id}, "", b, b.home, 7)
}

// restored reads the files of a copy as a restore does.
func (b *bench) restored(s Status) map[string]string {
	require.NoError(b, s.Err)
	files := map[string]string{}
	for _, f := range s.Shard.Files {
		r, err := f.Open(b.Context(), b.Store, b.saver.o.Key)
		require.NoError(b, err)
		content, err := io.ReadAll(r)
		require.NoError(b, errors.Join(err, r.Close()))
		files[f.Name] = string(content)
	}
	return files
}

func TestUploadedFilesAreNoLongerPinned(t *testing.T) {
	onBench(t, nil, func(b *bench) {
		b.write("2.sst", "three")
		var pinned []int
		b.saver.wait = func(int, <-chan struct{}) bool {
			files, _ := os.ReadDir(b.copies[0])
			pinned = append(pinned, len(files))
			return true
		}
		require.Len(b, b.restored(b.save("a")), 3)
		require.Equal(b, []int{3, 2, 1}, pinned)
	})
}

func TestCopyCanBeRestored(t *testing.T) {
	for _, secret := range [][]byte{nil, make([]byte, 32)} {
		onBench(t, secret, func(b *bench) {
			want := map[string]string{"1.sst": "one", "CURRENT": "two", "twin.sst": "one", "empty.log": "", "large.sst": strings.Repeat("x", 100_000)}
			for name, content := range want {
				b.write(name, content)
			}
			var paced int64
			b.saver.wait = func(n int, _ <-chan struct{}) bool { paced += int64(n); return true }
			s := b.save("a")
			require.Equal(b, want, b.restored(s))
			require.Equal(b, []int64{100_009, 100_009, 100_006, 100_006}, []int64{s.Total, s.Done, s.Sent, paced})
			require.Equal(b, feed.Position{History: 3, Version: 7}, s.Shard.At)
			require.EqualValues(b, 5, s.Shard.UntilMS)
			require.Equal(b, key.Slots{To: key.SlotCount / 2}, s.Shard.Slots, "it must not vouch for what the split has taken")
		})
	}
}

func TestCopyMayFailAtEachCall(t *testing.T) {
	for calls := range 6 { // the store, the checkpoint, and two for each file
		onBench(t, nil, func(b *bench) {
			b.calls = calls
			failed := b.save("a")
			require.ErrorIs(b, failed.Err, errAway, calls)
			require.Nil(b, failed.Shard)
			again := b.save("a")
			require.Equal(b, map[string]string{"1.sst": "one", "CURRENT": "two"}, b.restored(again))
			require.Equal(b, again.Total, failed.Sent+again.Sent, "nothing is sent twice")
		})
	}
}

// rot changes a file and leaves its inode, size and time as they are.
func (b *bench) rot(name string) {
	path := filepath.Join(b.dir, name)
	info, err := os.Stat(path)
	require.NoError(b, err)
	b.write(name, "new")
	require.NoError(b, os.Chtimes(path, time.Time{}, info.ModTime()))
}

func TestOnlyTablesAreNotReadAgain(t *testing.T) {
	onBench(t, nil, func(b *bench) {
		b.save("a")
		b.rot("1.sst")
		b.rot("CURRENT")
		require.Equal(b, map[string]string{"1.sst": "one", "CURRENT": "new"}, b.restored(b.save("b")))

		require.NoError(b, os.Remove(filepath.Join(b.dir, "1.sst")))
		b.save("c")
		require.Empty(b, (&task{dir: b.home}).sums(), "the hashes of deleted tables go")
	})
}

func TestDamagedHashesAreMadeAgain(t *testing.T) {
	for _, form := range []string{`{%q`, `{%q:7}`, `{%q:"a"}`, `{%q:"../../cluster"}`} {
		onBench(t, nil, func(b *bench) {
			info, err := os.Stat(filepath.Join(b.dir, "1.sst"))
			require.NoError(b, err)
			require.NoError(b, os.WriteFile(filepath.Join(b.home, sumsFile), withCRC(fmt.Appendf(nil, form, markOf(info))), 0o600))
			require.Equal(b, "one", b.restored(b.save("a"))["1.sst"], form)
		})
	}
}

// A full disk is a good time for a backup.
func TestCopyDoesNotNeedToKeepItsHashes(t *testing.T) {
	onBench(t, nil, func(b *bench) {
		require.NoError(b, os.Remove(b.home))
		require.Len(b, b.restored(b.save("a")), 2)
	})
}

func TestCloseLeavesNoHalfObject(t *testing.T) {
	onBench(t, nil, func(b *bench) {
		b.write("1.sst", strings.Repeat("x", 100_000))
		b.saver.wait = jobs.New(jobs.Options{Rate: 1}).Pacer(jobs.Backup).Wait
		began := time.Now()
		require.Nil(b, b.save("a").Shard)
		b.saver.Close()
		require.Zero(b, time.Since(began))
		objects, err := b.List(b.Context(), "")
		require.NoError(b, err)
		require.Empty(b, objects)
	})
}

// A changed digit leaves a hash that looks right, and that no upload would ever match.
func TestAlteredHashIsMadeAgain(t *testing.T) {
	onBench(t, nil, func(b *bench) {
		sum := b.save("a").Shard.Files[0].SHA256
		cache := filepath.Join(b.home, sumsFile)
		text, err := os.ReadFile(cache)
		require.NoError(b, err)
		require.Contains(b, string(text), sum)
		altered := strings.Replace(string(text), sum, "0"+sum[1:], 1)
		require.NoError(b, os.WriteFile(cache, []byte(altered), 0o600))

		require.Equal(b, "one", b.restored(b.save("b"))["1.sst"])
	})
}

// Here the hash is right and the table has changed. No repetition may get it into a backup.
func TestDamagedTableIsNeverUploaded(t *testing.T) {
	onBench(t, nil, func(b *bench) {
		object := backup.ObjectOf(b.save("a").Shard.Files[0].SHA256, nil)
		require.NoError(b, b.Remove(b.Context(), object))
		b.rot("1.sst")

		for range 2 {
			require.ErrorContains(b, b.save("b").Err, "1.sst")
			there, err := b.Has(b.Context(), object)
			require.NoError(b, err)
			require.False(b, there)
		}
	})
}
