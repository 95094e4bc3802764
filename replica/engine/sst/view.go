package sst

import "sort"

// A View is the set of a database's tables at one point in time. It is safe for concurrent use.
type View struct {
	cache         *Cache
	runs          [][]Member // newest first
	deletedRanges ranges     // the range deletions of all tables
}

// A Member is one table in a View.
type Member struct {
	// Table is nil if the file could not be opened. Lookups of keys in its range then return ErrUndecided.
	Table *Table
	Level int
	// Smallest and Largest are the inclusive bounds of the table's keys and range deletions.
	Smallest, Largest string
}

// NewView returns a View of tables that c has opened. They must be in RocksDB's order: level 0 newest first,
// followed by each other level in key order.
func (c *Cache) NewView(members ...Member) View {
	v := View{cache: c}
	for _, m := range members {
		if last := len(v.runs) - 1; last >= 0 && m.Level > 0 && v.runs[last][0].Level == m.Level {
			v.runs[last] = append(v.runs[last], m)
		} else {
			v.runs = append(v.runs, []Member{m})
		}
		if m.Table != nil {
			v.deletedRanges = append(v.deletedRanges, m.Table.deletedRanges...)
		}
	}
	v.deletedRanges.join()
	return v
}

// A Lookup is a sequence of gets by one goroutine. Consecutive gets that need the same block read it only
// once.
type Lookup struct {
	view    *View
	scratch *scratch // nil before the first get
}

// Begin starts a lookup. The caller must call End when done.
func (v *View) Begin() Lookup { return Lookup{view: v} }

// End releases the lookup's memory.
func (l *Lookup) End() {
	if l.scratch != nil {
		l.view.cache.end(l.scratch)
	}
}

// Get appends the newest value of key to dst. hash is RocksDB's 64-bit hash of the key. Get never waits for
// the disk. Its errors are ErrUndecided and the errors that File returns.
func (l *Lookup) Get(key []byte, hash uint64, dst []byte) (value []byte, found bool, err error) {
	if l.scratch == nil {
		l.scratch = scratches.Get().(*scratch)
	}
	v, s := l.view, l.scratch
	for n, run := range v.runs {
		// A range deletion may end at the first key of the next table, so the bounds of two tables can include
		// the same key.
		i := sort.Search(len(run), func(i int) bool { return run[i].Largest >= string(key) })
		for ; i < len(run) && run[i].Smallest <= string(key); i++ {
			if run[i].Table == nil {
				return dst, false, ErrUndecided
			}
			if value, o, err := run[i].Table.get(s, key, hash, n == len(v.runs)-1); err != nil || o != absent {
				return append(dst, value...), o == present, err
			}
		}
	}
	return dst, false, nil
}
