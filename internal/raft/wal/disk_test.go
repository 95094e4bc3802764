package wal

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

// hookedDisk asks before each operation whether it is to fail. The hook may also block.
type hookedDisk struct {
	*memDisk
	before func(op string) error
}

type hookedFile struct {
	file
	d *hookedDisk
}

func (d *hookedDisk) do(op string, f func() error) error {
	if d.before != nil {
		if err := d.before(op); err != nil {
			return err
		}
	}
	return f()
}

func hooked[T any](d *hookedDisk, op string, f func() (T, error)) (v T, err error) {
	err = d.do(op, func() error { v, err = f(); return err })
	return v, err
}

func (d *hookedDisk) Create(name string) (file, error) {
	f, err := hooked(d, "create", func() (file, error) { return d.memDisk.Create(name) })
	return hookedFile{f, d}, err
}

func (d *hookedDisk) Open(name string) (file, error) {
	f, err := hooked(d, "open", func() (file, error) { return d.memDisk.Open(name) })
	return hookedFile{f, d}, err
}

func (d *hookedDisk) List() ([]string, error) { return hooked(d, "list", d.memDisk.List) }
func (d *hookedDisk) SyncDir() error          { return d.do("syncdir", d.memDisk.SyncDir) }

func (d *hookedDisk) Rename(from, to string) error {
	return d.do("rename", func() error { return d.memDisk.Rename(from, to) })
}

func (d *hookedDisk) Remove(name string) error {
	return d.do("remove", func() error { return d.memDisk.Remove(name) })
}

func (d *hookedDisk) ReadFile(name string) ([]byte, error) {
	return hooked(d, "read", func() ([]byte, error) { return d.memDisk.ReadFile(name) })
}

// ReplaceFile can fail before or after it has taken effect, like the real one.
func (d *hookedDisk) ReplaceFile(name string, content []byte) error {
	if err := d.do("replace", func() error { return d.memDisk.ReplaceFile(name, content) }); err != nil {
		return err
	}
	return d.SyncDir()
}

// Sync abandons the changed sectors if it fails, as Linux does.
func (f hookedFile) Sync() error {
	err := f.d.do("sync", f.file.Sync)
	if err != nil {
		f.d.mu.Lock()
		defer f.d.mu.Unlock()
		clear(f.file.(*memFile).dirty)
	}
	return err
}

func (f hookedFile) Size() (int64, error) { return hooked(f.d, "size", f.file.Size) }

func (f hookedFile) Reserve(size int64) error {
	return f.d.do("reserve", func() error { return f.file.Reserve(size) })
}

func (f hookedFile) ReadAt(p []byte, off int64) (int, error) {
	return hooked(f.d, "read", func() (int, error) { return f.file.ReadAt(p, off) })
}

func (f hookedFile) WriteAt(p []byte, off int64) (int, error) {
	return hooked(f.d, "write", func() (int, error) { return f.file.WriteAt(p, off) })
}

// failNth makes one operation fail, counted from 0. Its name is stored once it has.
func (d *hookedDisk) failNth(n int) (failed *string) {
	failed = new(string)
	d.before = func(op string) error {
		if n--; n != -1 {
			return nil
		}
		*failed = op
		return errDisk
	}
	return failed
}

// syncedPart is a crash that loses all unsynced content. names is d.kept, or d.names if the
// directory has reached the disk by itself.
func syncedPart(names map[string]*memFile) *memDisk {
	after := newMemDisk()
	for name, f := range names {
		content := make([]byte, len(f.now))
		copy(content, f.durable)
		after.put(name, content)
	}
	return after
}

const tinySegment = 12 << 10

// openTiny is openUnkept for tests that expect errors, with segments of a few entries.
func openTiny(d disk) (*Store, error) {
	s, _ := newStore(Options{Dir: "test", disk: d, maxSegment: tinySegment}, false)
	return s, s.open()
}

// chronicle takes a log through all that happens to segments: they are made, filled, emptied by the
// mover, deleted and used again. Shard 1 has one entry that stays, and shard 2 is compacted as it
// grows. The fields are what the log has promised so far, by shard.
type chronicle struct{ acknowledged, compacted [3]uint64 }

const chronicleEntries, chronicleBytes = 14, 2400

func (c *chronicle) save(s *Store, shard uint64) error {
	u := putOf(shard, c.acknowledged[shard]+1, 1, chronicleBytes)
	_ = makeRoom(s, u) // the keeper tries again
	if err := makeRoom(s, u); err != nil {
		return err
	}
	if err := s.SaveRaftState([]proto.Update{u}); err != nil {
		return err
	}
	c.acknowledged[shard]++
	return nil
}

func (c *chronicle) run(d disk) error {
	s, err := openTiny(d)
	if err == nil {
		err = c.save(s, 1)
	}
	for i := uint64(0); i < chronicleEntries && err == nil; i++ {
		c.compacted[2] = i - min(i, 2)
		err = errors.Join(s.RemoveEntriesTo(2, 2, c.compacted[2]), c.save(s, 2))
		if i == 6 {
			_ = makeRoom(s, putOf(1, 1, 1, chronicleBytes))
			_ = s.empty(s.segs[0]) // errors of background work matter only if they fail the store
		}
		_ = s.tidy()
	}
	return errors.Join(err, s.Close())
}

// verify requires that the log on d opens, keeps all promises and can be continued.
func (c chronicle) verify(t *testing.T, d *memDisk, when string) {
	s, err := openTiny(d)
	require.NoError(t, err, when)
	for shard, last := range c.acknowledged {
		for index := c.compacted[shard] + 1; index <= last; index++ {
			got, err := s.Entries(uint64(shard), 2, index, index+1, 1)
			require.NoError(t, err, when)
			require.Equal(t, put(index, chronicleBytes).EntriesToSave, got, when)
		}
	}
	require.NoError(t, c.save(s, 2), when)
}

func TestPowerFailsBeforeEachOperation(t *testing.T) {
	d, c, seen := &hookedDisk{memDisk: newMemDisk()}, new(chronicle), map[string]int{}
	d.before = func(op string) error {
		seen[op]++
		for _, image := range []*memDisk{syncedPart(d.kept), syncedPart(d.names), d.clone()} {
			c.verify(t, image, fmt.Sprintf("before %s %d", op, seen[op]))
		}
		return nil
	}
	require.NoError(t, c.run(d))
	require.NotContains(t, d.names, segmentName(1), "the idle entry was moved")
	require.Positive(t, seen["open"], "a spare was used")
}

func TestEachOperationFailsOnce(t *testing.T) {
	for n := 0; ; n++ {
		d, c := &hookedDisk{memDisk: newMemDisk()}, new(chronicle)
		failed := d.failNth(n)
		err := c.run(d)
		when := fmt.Sprintf("operation %d, %s", n, *failed)
		if c.acknowledged[1] > 0 && *failed != "write" && *failed != "sync" {
			require.NoError(t, err, "%s must not stop a running log", when)
		}
		c.verify(t, syncedPart(d.kept), when)
		c.verify(t, d.clone(), when)
		if *failed == "" {
			return
		}
	}
}

// Told that a log is damaged, an operator discards the node's data. An I/O error must not say so.
func TestErrorDuringRecoveryIsNotDamage(t *testing.T) {
	whole, c := newMemDisk(), new(chronicle)
	require.NoError(t, c.run(whole))
	whole.put(segmentName(99), make([]byte, tinySegment)) // prepared, and not listed yet
	for n := 0; ; n++ {
		d := &hookedDisk{memDisk: whole.clone()}
		failed := d.failNth(n)
		_, err := openTiny(d)
		if *failed == "" {
			require.NoError(t, err)
			require.NotContains(t, d.names, segmentName(99))
			return
		}
		require.ErrorIs(t, err, errDisk, *failed)
		require.NotErrorIs(t, err, ErrDamaged, *failed)
		c.verify(t, d.memDisk, *failed)
	}
}
