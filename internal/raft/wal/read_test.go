package wal

import (
	"errors"
	"fmt"
	"io"
	"testing"

	pb "github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/require"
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
	one := uint64(put(1, size).EntriesToSave[0].SizeUpperLimit())
	for low := uint64(1); low <= last+1; low++ {
		for high := low; high <= last+2; high++ {
			// The entry that exceeds the limit is still returned.
			for limit, most := range map[uint64]int{1: 1, 2*one - 1: 2, 2 * one: 3, 1 << 40: last} {
				var want []pb.Entry
				for i := low; i > compacted && i < min(high, last+1) && len(want) < most; i++ {
					want = append(want, put(i, size).EntriesToSave...)
				}
				got, total, err := s.IterateEntries(nil, 0, 1, 2, low, high, limit)
				require.NoError(t, err)
				require.Equal(t, want, got, "[%d, %d) within %d", low, high, limit)
				require.Equal(t, one*uint64(len(want)), total)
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

func TestTermOfAnEntryReplacedDuringItsReadIsNotCached(t *testing.T) {
	s := duringRead(t, func(s *Store) {
		u := putOf(1, 1, 1, 10)
		u.Term, u.EntriesToSave[0].Term = 4, 4
		save(t, s, u)
	})
	for _, want := range []uint64{3, 4, 4} {
		got, _, err := s.IterateEntries(nil, 0, 1, 2, 1, 2, 0)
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
		if got, _, err := s.IterateEntries(nil, 0, 1, 2, 1, 3, 1<<40); !errors.Is(err, errUnreadable) {
			require.Equal(t, u.EntriesToSave, got, "bit %d: %v", bit, err)
		}
		item[bit/8] ^= 1 << (bit % 8)
	}
	require.Zero(t, s.cur.refs, "failed reads release their segment")
}

func TestEachWalksWhatIsLeftInOrder(t *testing.T) {
	s := openUnkept(t, newMemDisk())
	for _, shard := range []uint64{3, 1, 2} {
		save(t, s, putOf(shard, 1, 2, 10))
	}
	require.NoError(t, s.RemoveEntriesTo(2, 2, 1))
	walk := func(shard, from uint64, result error) (seen string) {
		require.Equal(t, result, s.Each(shard, from, func(shard, _ uint64, e *pb.Entry) error {
			seen += fmt.Sprintf(" %d.%d", shard, e.Index)
			return result
		}))
		return seen
	}
	require.Equal(t, " 1.1 1.2 2.2 3.1 3.2", walk(0, 0, nil))
	require.Equal(t, " 3.2", walk(3, 2, nil))
	require.Equal(t, " 1.1", walk(0, 0, io.EOF))
}

// The index knows of an entry before the file has it. A reader must not take that for damage.
func TestEntryInTheWriteBufferCanBeRead(t *testing.T) {
	s := openUnkept(t, newMemDisk())
	_, err := s.recordLocked([]pb.Update{putOf(1, 1, 3, 10)})
	require.NoError(t, err)
	entriesOf(t, s, 1, 1, 3)
}

func TestCachedTermDoesNotOutliveItsEntry(t *testing.T) {
	for name, drop := range map[string]func(*Store) error{
		"compacted": func(s *Store) error { return s.RemoveEntriesTo(1, 2, 3) },
		"cut off":   func(s *Store) error { return s.SaveRaftState([]pb.Update{putOf(1, 2, 1, 10)}, 1) },
		"removed":   func(s *Store) error { return s.RemoveNodeData(1, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			s := openUnkept(t, newMemDisk())
			termOf3 := func() []pb.Entry {
				got, _, err := s.IterateEntries(nil, 0, 1, 2, 3, 4, 0)
				require.NoError(t, err)
				return got
			}
			save(t, s, putOf(1, 1, 3, 10))
			require.Len(t, termOf3(), 1)
			require.NoError(t, drop(s))
			require.Empty(t, termOf3())
		})
	}
}

// Checksums do not reveal an item that was written wrongly. It must give an error, and neither a
// panic nor a shorter log.
func TestItemThatLacksItsEntriesIsAnError(t *testing.T) {
	for name, rest := range map[string][]byte{
		"one is missing":          nil,
		"another index":           appendEntry(nil, &pb.Entry{Index: 3}),
		"half a length":           {1, 0},
		"a length beyond the end": {2, 0, 0, 0, 0x7f},
		"no entry":                {1, 0, 0, 0, 0x55},
	} {
		t.Run(name, func(t *testing.T) {
			d := newMemDisk()
			s := openUnkept(t, d)
			item := appendEntry(beginItem(nil, itemEntries, 0, 1, 2, 1, 2), &pb.Entry{Index: 1})
			item = endItem(append(item, rest...), 0)
			require.NoError(t, s.save(len(item), func() { s.buf = append(s.buf, item...) }))

			got, _, err := openUnkept(t, d).IterateEntries(nil, 0, 1, 2, 1, 3, 1<<20)
			require.ErrorContains(t, err, "entries of replica 2 of group 1 from 2")
			require.Empty(t, got)
		})
	}
}
