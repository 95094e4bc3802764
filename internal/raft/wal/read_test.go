package wal

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

func TestEveryRangeAndSizeLimit(t *testing.T) {
	const compacted, last, size = 2, 9, 1500
	s, err := openTiny(newMemDisk())
	require.NoError(t, err)
	for first := uint64(1); first < last; first += 3 {
		save(t, s, putOf(1, first, 3, size))
	}
	require.Greater(t, len(s.segs), 2)
	require.NoError(t, s.RemoveEntriesTo(1, 2, compacted))
	const one = fieldsBound + size
	for low := uint64(1); low <= last+1; low++ {
		for high := low; high <= last+2; high++ {
			// Only the first entry may exceed the limit.
			for limit, most := range map[uint64]int{0: 1, 1: 1, 2*one - 1: 1, 2 * one: 2, 3*one + 1: 3, 1 << 40: last} {
				var want []proto.Entry
				for i := low; i > compacted && i < min(high, last+1) && len(want) < most; i++ {
					want = append(want, put(i, size).EntriesToSave...)
				}
				got, err := s.Entries(1, 2, low, high, limit)
				require.NoError(t, err)
				require.Equal(t, want, got, "[%d, %d) within %d", low, high, limit)
			}
		}
	}
}

func TestReadGoesOnAfterOneLookUp(t *testing.T) {
	s := openUnkept(t, newMemDisk())
	for i := range uint64(maxRuns + 1) {
		save(t, s, putOf(1, i+1, 1, 1))
	}
	entriesOf(t, s, 1, 1, maxRuns+1)
}

// duringRead returns a log with one entry of shard 1. f runs inside the next read from its disk.
func duringRead(t *testing.T, f func(*Store)) *Store {
	d := &hookedDisk{memDisk: newMemDisk()}
	s, err := openTiny(d)
	require.NoError(t, err)
	save(t, s, putOf(1, 1, 1, 10))
	d.before = func(string) error {
		d.before = nil
		f(s)
		return nil
	}
	return s
}

func TestSegmentIsNotFreedUnderItsReader(t *testing.T) {
	s := duringRead(t, func(s *Store) {
		remove(t, s, 1)
		nextSegment(t, s)
		require.NoError(t, s.tidy())
		require.NotNil(t, listed(s, 1))
	})
	entriesOf(t, s, 1, 1, 1)
	require.NoError(t, s.tidy())
	require.Nil(t, listed(s, 1))
}

func TestEntryReplacedDuringItsReadIsReplacedForTheNext(t *testing.T) {
	s := duringRead(t, func(s *Store) {
		u := putOf(1, 1, 1, 10)
		u.Term, u.EntriesToSave[0].Term = 4, 4
		save(t, s, u)
	})
	for _, want := range []uint64{3, 4, 4} {
		got, err := s.Entries(1, 2, 1, 2, 0)
		require.NoError(t, err)
		require.Equal(t, want, got[0].Term)
	}
}

func TestBitRotInARunningLogNeverYieldsOtherEntries(t *testing.T) {
	d, u := newMemDisk(), putOf(1, 1, 2, 10)
	s := openUnkept(t, d)
	save(t, s, u)
	page := s.replicas[key(1, 2)].pages[0]
	item := d.names[segmentName(1)].now[page.offs[0]*8:][:page.bytes]
	for bit := range 8 * len(item) {
		item[bit/8] ^= 1 << (bit % 8)
		if got, err := s.Entries(1, 2, 1, 3, 1<<40); !errors.Is(err, errUnreadable) {
			require.Equal(t, u.EntriesToSave, got, "bit %d: %v", bit, err)
		}
		item[bit/8] ^= 1 << (bit % 8)
	}
	require.Zero(t, s.cur.refs, "failed reads release their segment")
}

func TestScanWalksWhatIsLeft(t *testing.T) {
	s := openUnkept(t, newMemDisk())
	for _, shard := range []uint64{3, 1, 2} {
		save(t, s, putOf(shard, 1, 2, 10))
	}
	require.NoError(t, s.RemoveEntriesTo(2, 2, 1))
	walk := func(from uint64, result error) (seen string) {
		for _, id := range s.Replicas() {
			require.Equal(t, result, s.Scan(id.ShardID, id.ReplicaID, from, func(e *proto.Entry) error {
				seen += fmt.Sprintf(" %d.%d", id.ShardID, e.Index)
				return result
			}))
		}
		return seen
	}
	require.Equal(t, " 1.1 1.2 2.2 3.1 3.2", walk(0, nil))
	require.Equal(t, " 1.2 2.2 3.2", walk(2, nil))
	require.Empty(t, walk(3, nil))
	require.Equal(t, " 1.1 2.2 3.1", walk(0, io.EOF))
}

func TestScanThatIsOvertakenSaysSo(t *testing.T) {
	s := openUnkept(t, newMemDisk())
	for i := range uint64(maxRuns + 2) {
		save(t, s, putOf(1, i+1, 1, 1))
	}
	require.ErrorIs(t, s.Scan(1, 2, 1, func(*proto.Entry) error { return s.RemoveEntriesTo(1, 2, maxRuns+1) }), ErrCompacted)
}

// Every start scans the entries of every replica. None of them may read those of all others on the way.
func TestOnlyNearbyItemsAreReadTogether(t *testing.T) {
	for between, reads := range map[int]int{100: 1, nearby: 4} {
		d := &hookedDisk{memDisk: newMemDisk()}
		s := openUnkept(t, d.memDisk)
		for i := range uint64(4) {
			save(t, s, putOf(1, i+1, 1, 10))
			save(t, s, putOf(2, i+1, 1, between))
		}
		s, err := openTiny(d)
		require.NoError(t, err)
		d.before = func(string) error { reads--; return nil }
		entriesOf(t, s, 1, 1, 4)
		require.Zero(t, reads, "%d bytes between the items", between)
	}
}

// The index knows of an entry before the file has it. A reader must not take that for damage.
func TestEntryInTheWriteBufferCanBeRead(t *testing.T) {
	s := openUnkept(t, newMemDisk())
	_, err := s.recordLocked([]proto.Update{putOf(1, 1, 3, 10)})
	require.NoError(t, err)
	entriesOf(t, s, 1, 1, 3)
}

func TestDroppedEntryIsNotRead(t *testing.T) {
	for name, drop := range map[string]func(*Store) error{
		"compacted": func(s *Store) error { return s.RemoveEntriesTo(1, 2, 3) },
		"cut off":   func(s *Store) error { return s.SaveRaftState([]proto.Update{putOf(1, 2, 1, 10)}) },
		"removed":   func(s *Store) error { return s.RemoveNodeData(1, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			s := openUnkept(t, newMemDisk())
			third := func() []proto.Entry {
				got, err := s.Entries(1, 2, 3, 4, 0)
				require.NoError(t, err)
				return got
			}
			save(t, s, putOf(1, 1, 3, 10))
			require.Len(t, third(), 1)
			require.NoError(t, drop(s))
			require.Empty(t, third())
		})
	}
}

// Checksums do not reveal an item that was written wrongly. It must give an error, and neither a
// panic nor a shorter log.
func TestItemThatLacksItsEntriesIsAnError(t *testing.T) {
	for name, rest := range map[string][]byte{
		"one is missing":          nil,
		"another index":           appendEntry(nil, &proto.Entry{Index: 3}),
		"half a length":           {1, 0},
		"a length beyond the end": {2, 0, 0, 0, 0x7f},
		"no entry":                {1, 0, 0, 0, 0x55},
	} {
		t.Run(name, func(t *testing.T) {
			d := newMemDisk()
			s := openUnkept(t, d)
			item := appendEntry(beginItem(nil, itemEntries, flagFormat2, 1, 2, 1, 2), &proto.Entry{Index: 1})
			item = endItem(append(item, rest...), 0)
			require.NoError(t, s.save(len(item), func() { s.buf = append(s.buf, item...) }))

			got, err := openUnkept(t, d).Entries(1, 2, 1, 3, 1<<20)
			require.ErrorContains(t, err, "entries of replica 2 of group 1 from 2")
			require.Empty(t, got)
		})
	}
}
