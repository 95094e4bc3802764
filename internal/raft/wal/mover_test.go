package wal

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Segments have 100 bytes here, so the log may hold twice what is live and 200 more.
func TestWhichSegmentIsEmptied(t *testing.T) {
	const none = -1
	for name, tc := range map[string]struct {
		live        []int64 // the last segment is in use
		stuck, want int
	}{
		"at the limit":                  {[]int64{20, 10, 20, 0}, none, none},
		"beyond it, the emptiest":       {[]int64{20, 9, 20, 0}, none, 1},
		"new entries count as live":     {[]int64{20, 9, 20, 1}, none, none},
		"never the one in use":          {[]int64{5, 5, 4, 1}, none, 2},
		"empty ones are the keeper's":   {[]int64{0, 0, 0, 1, 0}, none, none},
		"an unreadable one is left out": {[]int64{1, 3, 2, 3, 0}, 0, 2},
	} {
		s := &Store{o: Options{maxSegment: 100}}
		for i, live := range tc.live {
			s.cur = &segment{end: 100, live: live, stuck: i == tc.stuck}
			s.segs = append(s.segs, s.cur)
		}
		require.Equal(t, tc.want, slices.Index(s.segs, s.victim()), name)
	}
}

// The mover reads without the mutex. Writing a stale copy afterwards would undo what raft did
// meanwhile, and could replace a committed entry by that of a deposed leader.
func TestEntryThatChangesWhileTheMoverReadsItIsNotCopied(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *Store){
		"removed":   func(t *testing.T, s *Store) { remove(t, s, 1) },
		"compacted": func(t *testing.T, s *Store) { require.NoError(t, s.RemoveEntriesTo(1, 2, 1)) },
		"replaced":  func(t *testing.T, s *Store) { save(t, s, putOf(1, 1, 1, 20)) },
	} {
		t.Run(name, func(t *testing.T) {
			var end uint64
			s := duringRead(t, func(s *Store) {
				nextSegment(t, s)
				change(t, s)
				end = s.end
			})
			require.NoError(t, s.empty(s.cur))
			require.Equal(t, end, s.end)
		})
	}
}

// Close waits for the mover, so the mover must never wait for space. Nor may it give a segment up
// as unreadable just because the moment was bad.
func TestMoverPutsItsWorkOff(t *testing.T) {
	for name, hinder := range map[string]func(*testing.T, *Store){
		"no room": func(t *testing.T, s *Store) {
			save(t, s, putOf(99, 1, 1, int(s.leftLocked()-s.truncationBytes())-600))
			remove(t, s, 99)
		},
		"closing": func(_ *testing.T, s *Store) { close(s.stop) },
	} {
		t.Run(name, func(t *testing.T) {
			s, err := openTiny(newMemDisk())
			require.NoError(t, err)
			for index := uint64(1); s.victim() == nil; index++ {
				save(t, s, putOf(1, index, 1, 500))
				nextSegment(t, s)
			}
			hinder(t, s)
			victim := s.victim()
			require.True(t, s.moveAll())
			require.Same(t, victim, s.victim())
		})
	}
}
