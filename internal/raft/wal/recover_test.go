package wal

import (
	"encoding/binary"
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

func TestRecordsWithGoodChecksumsMustMakeSense(t *testing.T) {
	entries := func(index uint64, count uint32) []byte {
		return endItem(beginItem(nil, itemEntries, 0, 1, 2, index, count), 0)
	}
	for want, item := range map[string][]byte{
		"0 entries from 3":                               entries(3, 0),
		"1 entries from 0":                               entries(0, 1),
		"2 entries from 18446744073709551615":            entries(math.MaxUint64, 2),
		"Lost: entries 3 to 6":                           entries(7, 1),
		"state size of 3 bytes":                          appendBlob(nil, itemState, 0, 1, 2, 0, []byte("odd")),
		"snapshot record cannot be decoded":              appendBlob(nil, itemSnapshot, flagFormat2, 1, 2, 1, []byte{1}),
		"bootstrap record of format 1 cannot be decoded": appendBlob(nil, itemBootstrap, 0, 1, 2, 0, []byte{0x0a, 9}),
		"item of kind 99":                                appendBlob(nil, 99, 0, 1, 2, 0, nil),
		"committed entry 3, but its log ends at entry 2": appendState(nil, 1, 2, proto.State{Term: 3, Commit: 3}, 0),
	} {
		d := newMemDisk()
		s := openUnkept(t, d)
		save(t, s, putOf(1, 1, 2, 10))
		require.NoError(t, s.save(len(item), func() { s.buf = append(s.buf, item...) }))
		_, err := openTiny(&hookedDisk{d, func(op string) error {
			require.Contains(t, []string{"open", "size", "read", "list"}, op, "the advice says that nothing was changed")
			return nil
		}})
		require.ErrorIs(t, err, ErrDamaged, want)
		require.ErrorContains(t, err, want)
	}
}

func TestIdleLogVouchesForItsLastRecordOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newMemDisk()
		s := testStore(t, d, false)
		defer s.Close()
		last := s.cur.offset(s.Durable())
		require.NoError(t, s.SaveRaftState([]proto.Update{put(1, 10)}))
		openRotten := func() error {
			image := d.clone()
			image.names[segmentName(1)].now[last] ^= 1
			_, err := openTiny(image)
			return err
		}
		require.NoError(t, openRotten(), "it cannot be told from a torn write yet")
		time.Sleep(tick + 1)
		require.ErrorIs(t, openRotten(), ErrDamaged)
		written := s.Stats().WrittenBytes
		time.Sleep(10 * tick)
		require.Equal(t, written, s.Stats().WrittenBytes)
	})
}

// After a crash of the process, raft acts on records that may be in the page cache only.
func TestWhatRecoveryFindsIsMadeDurable(t *testing.T) {
	d := newMemDisk()
	s := openUnkept(t, d)
	d.sync = errDisk
	require.Error(t, s.SaveRaftState([]proto.Update{putOf(1, 1, 1, 10)}))
	d.sync = nil
	entriesOf(t, openUnkept(t, d), 1, 1, 1)
	entriesOf(t, openUnkept(t, syncedPart(d.kept)), 1, 1, 1)
}

func TestHeaderMustBeThatOfItsSegment(t *testing.T) {
	const size = 2 * headerLen
	newer := encodeHeader(1, size)
	newer[8]++
	binary.LittleEndian.PutUint32(newer[12:], headerSum(newer))
	for _, tc := range []struct {
		header  []byte
		want    string
		damaged bool
	}{
		{encodeHeader(2, size), "header belongs to segment 2", true},
		{encodeHeader(1, size+1), "8193 bytes in the header", true},
		{newer, "start the newer build", false},
	} {
		d := newMemDisk()
		openUnkept(t, d)
		copy(d.names[segmentName(1)].now, tc.header)
		_, err := openTiny(d)
		require.ErrorContains(t, err, tc.want)
		require.Equal(t, tc.damaged, errors.Is(err, ErrDamaged), tc.want)
	}
}

func TestManifestWithAGoodChecksumMustMatchTheSegments(t *testing.T) {
	whole := newMemDisk()
	s := openUnkept(t, whole)
	for i := range uint64(3) {
		save(t, s, putOf(1, i+1, 1, 10))
		nextSegment(t, s)
	}
	for want, spoil := range map[string]func(*manifest){
		"segment count 0":       func(m *manifest) { m.Segments = nil },
		"format 0":              func(m *manifest) { m.Format = 0 },
		"invalid segment":       func(m *manifest) { slices.Reverse(m.Segments) },
		"where segment 1 ends":  func(m *manifest) { m.Segments[0].End = 0 },
		"continues for 8 bytes": func(m *manifest) { m.Segments[0].End += 8 },
		"Lost: entries 2 to 2":  func(m *manifest) { m.Segments = slices.Delete(m.Segments, 1, 2) },
		"is an old copy":        func(m *manifest) { m.Segments = m.Segments[:3] },
	} {
		d, m := whole.clone(), s.listLocked()
		spoil(&m)
		d.put(manifestFile, m.encode())
		_, err := openTiny(d)
		require.ErrorIs(t, err, ErrDamaged, want)
		require.ErrorContains(t, err, want)
		require.Len(t, d.names, len(whole.names), want)
	}
}

func TestLookingAtALogChangesNothing(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "log")
	_, err := OpenReadOnly(dir)
	require.ErrorIs(t, err, ErrDamaged)
	require.NoDirExists(t, dir)

	s, err := Open(Options{Dir: dir, maxSegment: tinySegment})
	require.NoError(t, err)
	require.NoError(t, errors.Join(s.SaveRaftState([]proto.Update{putOf(1, 1, 2, 10)}), s.Close()))
	leftover := filepath.Join(dir, sparePrefix+"new")
	require.NoError(t, os.WriteFile(leftover, nil, 0o600))

	s, err = OpenReadOnly(dir)
	require.NoError(t, err)
	require.ErrorContains(t, s.RemoveNodeData(1, 2), "for reading only")
	entriesOf(t, s, 1, 1, 2)
	require.NoError(t, s.Close())
	require.FileExists(t, leftover)
}

func TestDamageNamesOnlySoManyReplicas(t *testing.T) {
	for _, n := range []int{maxListed, maxListed + 3} {
		for _, e := range []*DamageError{{Lost: make([]Loss, n)}, {Replicas: make([]proto.ID, n)}} {
			require.Equal(t, maxListed, strings.Count(e.Error(), " of group "))
			require.Equal(t, n > maxListed, strings.Contains(e.Error(), " 3 more"), e.Error())
		}
	}
}

// A process may be killed after it has renamed a new manifest and before it has synced the
// directory. Its successor writes to the segment listed there, so it must finish that sync first.
func TestManifestThatRecoveryFindsIsMadeDurable(t *testing.T) {
	d := newMemDisk()
	killed := openUnkept(t, d)
	old := d.kept[manifestFile]
	killed.want = 1
	require.NoError(t, killed.prepare())
	d.kept[manifestFile] = old

	s := openUnkept(t, d)
	nextSegment(t, s)
	save(t, s, putOf(1, 1, 1, 10))

	entriesOf(t, openUnkept(t, syncedPart(d.kept)), 1, 1, 1)
}

// The segment that records a removal may be freed while an older one still mentions the replica.
// The only evidence left is that later checkpoints do not list it.
func TestRemovedReplicaStaysGoneWithoutItsRemovalRecord(t *testing.T) {
	d := newMemDisk()
	s := openUnkept(t, d)
	save(t, s, putOf(1, 1, 1, 10)) // keeps segment 1
	save(t, s, putOf(2, 1, 1, 10))
	nextSegment(t, s)
	remove(t, s, 2)
	nextSegment(t, s)
	require.NoError(t, s.tidy())
	require.Nil(t, listed(s, 2))

	s = afterPowerFailure(t, d)
	_, known := s.LastIndex(2, 2)
	require.False(t, known)
	entriesOf(t, s, 1, 1, 1)
}

// A last segment without a readable checkpoint looks as if it had only been prepared. Believing that
// wrongly would silently drop the newest votes and entries.
func TestUnreadableCheckpointOfTheLastSegment(t *testing.T) {
	for name, tc := range map[string]struct {
		then func(*Store) error
		want error
	}{
		"nothing follows, so it was torn": {func(*Store) error { return nil }, nil},
		"a record follows":                {func(s *Store) error { return s.CommitAll(1, 2) }, ErrDamaged},
		"the manifest says it is in use":  {func(s *Store) error { return s.writeManifest(s.listLocked()) }, ErrDamaged},
	} {
		t.Run(name, func(t *testing.T) {
			d := newMemDisk()
			s := openUnkept(t, d)
			save(t, s, putOf(1, 1, 1, 3000))
			require.NoError(t, s.prepare())
			require.NoError(t, s.switchAndRelock())
			require.NoError(t, tc.then(s))
			d.names[segmentName(2)].now[headerLen] ^= 1

			_, err := openTiny(d)
			require.ErrorIs(t, err, tc.want)
		})
	}
}
