package lsm

import (
	"cmp"
	"slices"
	"time"
)

// LastLevel is the deepest level. RocksDB's default of seven levels is part of the format.
const LastLevel = 6

// Table is one file of a database.
type Table struct {
	Number uint64 // newer files have greater ones
	Level  int
	Bytes  uint64
	// Smallest and Largest bound its keys, both inclusive.
	Smallest, Largest string
	// Summary is nil if the table has none, or if it is not known.
	Summary *Summary
	// Puts is RocksDB's count, which stands in for the summary's.
	Puts uint64
	// RewriteAt is when a table of an earlier release is rewritten to get a summary, or zero.
	RewriteAt time.Time
	// ReadsBefore is View.Reads as of when the table appeared.
	ReadsBefore uint64
}

func (t *Table) overlaps(u *Table) bool { return t.Smallest <= u.Largest && u.Smallest <= t.Largest }

// straddles reports whether the table has keys on both sides of a cut in front of key.
func (t *Table) straddles(key string) bool { return t.Smallest < key && key <= t.Largest }

// mayCompress is false if the table is no smaller than its entries. Each flush tries to compress its table.
func (t *Table) mayCompress() bool {
	const sequenceBytes = 8 // which RocksDB adds to each key
	return t.Summary == nil || t.Bytes < t.Summary.Bytes+sequenceBytes*t.Summary.Records
}

// tables is a list of them.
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

// in returns the tables of the levels from one to another, both inclusive.
func (ts tables) in(from, to int) tables {
	return ts.where(func(t *Table) bool { return from <= t.Level && t.Level <= to })
}

func (ts tables) levelBytes() (bytes [LastLevel + 1]uint64) {
	for _, t := range ts {
		bytes[t.Level] += t.Bytes
	}
	return bytes
}

// levels returns those that have tables, from the top.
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

// pieces divides the tables into the smallest groups that do not overlap each other. Groups, and the
// tables of each, are in order of their smallest keys.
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

// seams returns keys at which all runs begin a new table, at least so many bytes apart. Runs smaller
// than that are not considered, since they are cheap to cut when it is needed. A piece that has grown too large
// gets new seams, and falls apart there once its runs have been rewritten.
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

// overgrown is how many times the least distance of seams a piece may have.
const overgrown = 3

// largestRun returns the tables of the level with the most bytes.
func (ts tables) largestRun() tables {
	sizes := ts.levelBytes()
	level := slices.Index(sizes[:], slices.Max(sizes[:]))
	return ts.in(level, level)
}

// halvings returns the boundaries between the sorted tables of a run that halve it, again and again, until no part
// has more than most bytes. A lower limit only adds keys, so successive jobs agree on them.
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
