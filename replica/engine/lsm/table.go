package lsm

import (
	"cmp"
	"slices"
	"time"
)

// LastLevel is the deepest level. RocksDB's default of seven levels is part of the format.
const LastLevel = 6

// A Table describes one SST file of a database.
type Table struct {
	Number uint64 // newer files have higher numbers
	Level  int
	Bytes  uint64
	// Smallest and Largest are the inclusive bounds of the table's keys.
	Smallest, Largest string
	// Summary is nil if the table has no summary or it could not be read.
	Summary *Summary
	// Puts is RocksDB's count of puts, which is used if there is no summary.
	Puts uint64
	// RewriteAt is the time at which a table from an earlier release should be rewritten to give it a summary.
	// It is zero for other tables.
	RewriteAt time.Time
	// ReadsBefore is the value of View.Reads when the table first appeared.
	ReadsBefore uint64
}

func (t *Table) overlaps(u *Table) bool { return t.Smallest <= u.Largest && u.Smallest <= t.Largest }

// straddles reports whether the table has keys both below key and at or above it.
func (t *Table) straddles(key string) bool { return t.Smallest < key && key <= t.Largest }

// mayCompress reports whether the table appears to be compressible. Flushes always attempt compression, so a
// table that is no smaller than its raw entries is assumed to be incompressible.
func (t *Table) mayCompress() bool {
	const sequenceBytes = 8 // the sequence number that RocksDB appends to each key
	return t.Summary == nil || t.Bytes < t.Summary.Bytes+sequenceBytes*t.Summary.Records
}

type tables []*Table

func (ts tables) bytes() (n uint64) {
	for _, t := range ts {
		n += t.Bytes
	}
	return n
}

func (ts tables) where(keep func(*Table) bool) (kept tables) {
	for _, t := range ts {
		if keep(t) {
			kept = append(kept, t)
		}
	}
	return kept
}

// in returns the tables whose level is in the range [from, to].
func (ts tables) in(from, to int) tables {
	return ts.where(func(t *Table) bool { return from <= t.Level && t.Level <= to })
}

func (ts tables) levelBytes() (bytes [LastLevel + 1]uint64) {
	for _, t := range ts {
		bytes[t.Level] += t.Bytes
	}
	return bytes
}

// levels returns the levels that contain tables, from the top down.
func (ts tables) levels() (used []int) {
	for level, bytes := range ts.levelBytes() {
		if bytes > 0 {
			used = append(used, level)
		}
	}
	return used
}

// largest returns the greatest key of the tables.
func (ts tables) largest() (key string) {
	for _, t := range ts {
		key = max(key, t.Largest)
	}
	return key
}

// pieces partitions the tables into the smallest groups whose key ranges do not overlap. The groups, and the
// tables within each group, are sorted by smallest key.
func (ts tables) pieces() (all []tables) {
	sorted := slices.SortedStableFunc(slices.Values(ts), func(a, b *Table) int { return cmp.Compare(a.Smallest, b.Smallest) })
	first, end := 0, ""
	for i, t := range sorted {
		if i > 0 && t.Smallest > end {
			all, first = append(all, sorted[first:i:i]), i
		}
		end = max(end, t.Largest)
	}
	if len(sorted) > 0 {
		all = append(all, sorted[first:])
	}
	return all
}

// seams returns the keys at which every run should start a new table. The argument is the minimum distance
// between two such keys, in bytes. Runs smaller than that distance are ignored, because they are cheap to split
// when necessary. A piece (key range) that has grown too large gets additional keys, and is split there once its
// runs have been rewritten.
func (ts tables) seams(apart uint64) (keys []string) {
	sizes := ts.levelBytes()
	var bytes uint64
	for _, piece := range ts.where(func(t *Table) bool { return t.Level > 0 && sizes[t.Level] >= apart }).pieces() {
		if bytes >= apart {
			keys, bytes = append(keys, piece[0].Smallest), 0
		}
		bytes += piece.bytes()
		run := piece.largestRun()
		keys = append(keys, run.halvings(uint64(overgrown*float64(apart)*share(run.bytes(), piece.bytes())))...)
	}
	return keys
}

// overgrown is the maximum size of a piece (a key range that is merged as a unit). It is expressed as a multiple
// of the minimum distance, in bytes, between two piece boundaries; see tables.seams.
const overgrown = 3

// largestRun returns the tables of the level with the most bytes.
func (ts tables) largestRun() tables {
	sizes := ts.levelBytes()
	level := slices.Index(sizes[:], slices.Max(sizes[:]))
	return ts.in(level, level)
}

// halvings returns the table boundaries that result from repeatedly halving a sorted run until no part exceeds
// the given size in bytes. A lower limit only adds boundaries, so successive jobs choose the same ones.
func (ts tables) halvings(most uint64) []string {
	all := ts.bytes()
	if len(ts) < 2 || all <= most {
		return nil
	}
	at := 1
	for before := ts[0].Bytes; at < len(ts)-1 && before+ts[at].Bytes/2 < all/2; at++ {
		before += ts[at].Bytes
	}
	return slices.Concat(ts[:at].halvings(most), []string{ts[at].Smallest}, ts[at:].halvings(most))
}
