package sst

import "sort"

// View is the tables of a database at one moment. It is safe for concurrent use.
type View struct {
	cache         *Cache
	runs          [][]Member // newest first
	deletedRanges ranges     // of all tables
}

// Member is a table in a View.
type Member struct {
	// Table is nil if it could not be opened. The keys that it may have are then undecided.
	Table *Table
	Level int
	// Smallest and Largest bound its keys and range deletions, both inclusive.
	Smallest, Largest string
}

// NewView takes tables that c has opened, in RocksDB's order: level 0 from the newest on, and then each level by
// its keys.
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

// Lookup is some gets in a row, by one goroutine. Those that need the same block read it once.
type Lookup struct {
	view    *View
	scratch *scratch // nil before the first get
}

// Begin starts a lookup. End must follow.
func (v *View) Begin() Lookup { return Lookup{view: v} }

// End releases the lookup's memory.
func (l *Lookup) End() {
	if l.scratch != nil {
		l.view.cache.end(l.scratch)
	}
}

// Get appends the newest value of a key to dst. hash is RocksDB's 64-bit hash of the key. Get never waits for
// the disk. It fails with ErrUndecided, or with the error of a File.
func (l *Lookup) Get(key []byte, hash uint64, dst []byte) (value []byte, found bool, err error) {
	if l.scratch == nil {
		l.scratch = scratches.Get().(*scratch)
	}
	v, s := l.view, l.scratch
	for n, run := range v.runs {
		// A range deletion may end at the first key of the next table, so two tables can reach a key.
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
