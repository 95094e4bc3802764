//go:build linux

package records

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWrongAnswersAreCaught(t *testing.T) {
	check := func(feed int, records ...int) error {
		var r reading
		r.reset(opFirst, 3)
		for _, record := range records {
			r.add(sortKeys[record], valueOf(feed, record))
		}
		return r.check()
	}
	require.NoError(t, check(3, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9))
	require.Error(t, check(3, 0, 1, 2, 3, 4, 5, 6, 7, 8), "one is missing")
	require.Error(t, check(3, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10), "one is outside the range")
	require.Error(t, check(3, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9), "one comes twice")
	require.Error(t, check(4, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9), "the values are another feed's")
}

func TestLoadHasEveryRecordOnce(t *testing.T) {
	const feeds = 30
	var readings [feeds]reading
	for feed := range readings {
		readings[feed].reset(opWhole, feed)
	}
	for i := range feeds * feedRecords {
		row := feedRow(i, feeds)
		readings[numberOf(row.HashKey)].add(row.SortKey, row.Value)
	}
	for _, r := range readings {
		require.NoError(t, r.check())
	}
}
