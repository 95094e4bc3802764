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
