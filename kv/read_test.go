package kv

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestSpan(t *testing.T) {
	in := func(s Span, hashKey, sortKey string) bool {
		k := key.AppendStored(nil, []byte(hashKey), []byte(sortKey))
		return !s.And(Span{Lower: k, Upper: append(k, 0)}).Empty()
	}
	all := Span{Upper: key.StoredEnd}
	for _, tc := range []struct {
		hashKey, sortKey     string
		all, ofHash, ofStart bool
	}{
		{"h", "", true, true, false},
		{"h", "ab", true, true, true},
		{"h", "a\xff\xff", true, true, true},
		{"h", "b", true, true, false},
		{"hh", "ab", true, false, false},
		{"", "hab", true, false, false},
		{"\xff\xff", "\xff", true, false, false},
	} {
		got := []bool{in(all, tc.hashKey, tc.sortKey), in(SpanOf([]byte("h"), nil), tc.hashKey, tc.sortKey), in(SpanOf([]byte("h"), []byte("a")), tc.hashKey, tc.sortKey)}
		require.Equal(t, []bool{tc.all, tc.ofHash, tc.ofStart}, got, "%q/%q", tc.hashKey, tc.sortKey)
	}
	require.True(t, SpanOf([]byte("a"), nil).And(SpanOf([]byte("b"), nil)).Empty())
}

func TestFilter(t *testing.T) {
	for _, tc := range []struct {
		filter  Filter
		passing string // of the words below
	}{
		{Filter{}, "abc bcd cab "},
		{Filter{MatchAll, []byte("x")}, "abc bcd cab "},
		{Filter{MatchAnywhere, nil}, "abc bcd cab "},
		{Filter{MatchAnywhere, []byte("bc")}, "abc bcd "},
		{Filter{MatchPrefix, []byte("bc")}, "bcd "},
		{Filter{MatchSuffix, []byte("bc")}, "abc "},
	} {
		var got string
		for _, word := range []string{"abc", "bcd", "cab"} {
			if tc.filter.Passes([]byte(word)) {
				got += word + " "
			}
		}
		require.Equal(t, tc.passing, got, "%+v", tc.filter)
		require.Equal(t, tc.passing == "abc bcd cab ", tc.filter.Trivial())
	}
}

// A shard answers for a span only if it has these slots: too few would lose records after a split, too
// many would refuse the scan of a whole shard.
func TestSlotsOfASpan(t *testing.T) {
	bounds := []string{"", "\x00\x00", "\x7f", "\x7f\xff\xff", "\x80\x00", "\x80\x00\x00", "\x80\x00\x01", "\xff\xff", string(key.StoredEnd)}
	for i, lower := range bounds {
		for j := i; j < len(bounds); j++ {
			slots := Span{[]byte(lower), []byte(bounds[j])}.Slots()
			for _, k := range bounds[i:j] {
				require.True(t, len(k) < key.SlotLen || slots.Owns([]byte(k)), "%x in %x to %x", k, lower, bounds[j])
			}
		}
	}
	for _, want := range []key.Slots{lowSlots, highSlots, key.AllSlots, {From: 7, To: 8}} {
		lower, upper := want.Bounds()
		require.Equal(t, want, Span{lower, upper}.Slots())
	}
}

func TestRangeOfSortKeys(t *testing.T) {
	b := []byte("b")
	for want, s := range map[string]SortKeys{"abc": {}, "bc": {From: b}, "a": {To: b}, "": {To: []byte{}}} {
		got := slices.DeleteFunc([]byte("abc"), func(c byte) bool { return !s.Has([]byte{c}) })
		require.Equal(t, want, string(got))
	}
}

type countedReleases struct {
	Encoded
	n int
}

func (c *countedReleases) Release() { c.n++ }

// The memory goes into a pool, from which two readers would get it if it were put there twice.
func TestRowsAreReleasedOnce(t *testing.T) {
	var encoded countedReleases
	rows := Rows{Count: 1, Encoded: &encoded}
	rows.Release()
	rows.Release()
	require.Equal(t, 1, encoded.n)
}
