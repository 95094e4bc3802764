package sst

import (
	"bytes"
	"math"
	"slices"
	"sort"

	"github.com/arionkv/arion/replica/engine"
)

// A Memtable supplies a Walk with the rows in its range that are newer than all table files.
type Memtable interface {
	// Next returns the next rows in the walk's order, or an empty page at the end. A row for which Page.Found
	// is false is a delete.
	Next() (*engine.Page, error)
}

// A Range describes the keys that a Walk iterates over. Its key slices must not be modified during the walk.
type Range struct {
	Lower, Upper []byte
	Reverse      bool
	// OneHashKey is set if all keys in the range have the same hash key prefix. PrefixHash is then RocksDB's
	// hash of that prefix.
	OneHashKey bool
	PrefixHash uint64
	// ValueBytes is the length to which values are truncated. MaxPassed is as in engine.IterOptions. Both must
	// be positive.
	ValueBytes, MaxPassed int
}

func (r *Range) ends() (start, end []byte) {
	if r.Reverse {
		return r.Upper, r.Lower
	}
	return r.Lower, r.Upper
}

const (
	// maxRuns is the maximum number of sorted runs in a walk, which limits its memory. A database has more runs
	// only while merges are paused or far behind.
	maxRuns = 32
	// longRun is the minimum number of consecutive dead entries that a page reports. Skipping that many takes
	// about as long as a seek.
	longRun = 32
)

// WalkBytes returns an approximate upper bound on the memory that a Walk of v uses.
func (v *View) WalkBytes() int { return min(len(v.runs), maxRuns) * (maxAheadBytes + maxBlockBytes) }

// A Walk is an iterator that merges memtables with the sorted runs of a View. It never waits for the disk.
// After an error, only Seek and End may be called. The zero value is ready to use, and a reused Walk keeps
// its buffers.
type Walk struct {
	Range
	overEntries   bool // the range contains secondary index entries
	cache         *Cache
	scratch       *scratch // used to read partitions
	deletedRanges ranges
	heads         []head // sorted in the walk's order; for equal keys, the newest source comes first
	runs          []*runCursor
	memtables     []memtableCursor
	key           []byte
	consumer      engine.Consumer // receives rows while the current page is still empty; may be nil
	lastConsumed  []byte
}

// A head is one source of a walk, together with its current entry.
type head struct {
	*entry
	source interface{ next() (*entry, error) }
	age    int
}

// Seek starts iterating over r, which must not be empty. memtables must be ordered newest first. The caller
// must call End when done.
func (w *Walk) Seek(v *View, r Range, memtables []Memtable) error {
	w.Range, w.heads = r, w.heads[:0]
	w.overEntries = bytes.Compare(r.Lower, engine.IndexPrefix) >= 0
	w.deletedRanges = v.deletedRanges.within(r.Lower, r.Upper)
	if w.scratch == nil {
		w.cache, w.scratch = v.cache, scratches.Get().(*scratch)
	}
	w.memtables = slices.Grow(w.memtables[:0], len(memtables))[:len(memtables)]
	for age, m := range memtables {
		c := &w.memtables[age]
		*c = memtableCursor{Memtable: m}
		e, err := c.next()
		if err != nil {
			return err
		}
		w.add(head{e, c, age})
	}
	used := 0
	for n, run := range v.runs {
		tables, err := w.narrow(run, n == len(v.runs)-1)
		switch {
		case err != nil:
			return err
		case len(tables) == 0:
			continue
		case used == maxRuns:
			return ErrManyRuns
		case used == len(w.runs):
			w.runs = append(w.runs, &runCursor{w: w})
		}
		c := w.runs[used]
		used++
		c.tables = tables
		e, err := c.first()
		if err != nil {
			return err
		}
		w.add(head{e, c, len(memtables) + n})
	}
	return nil
}

// narrow returns the tables of a run that may contain keys in the walk's range. It does not load the Bloom
// filter of the oldest run, because that run almost always contains such keys.
func (w *Walk) narrow(run []Member, oldest bool) ([]Member, error) {
	run = run[sort.Search(len(run), func(i int) bool { return run[i].Largest >= string(w.Lower) }):]
	run = run[:sort.Search(len(run), func(i int) bool { return run[i].Smallest >= string(w.Upper) })]
	if oldest || !w.OneHashKey || len(run) != 1 || run[0].Table == nil {
		return run, nil
	}
	t := run[0].Table
	p, err := t.partition(w.scratch, &t.filters, t.filters.search(w.Lower))
	if err != nil || !p.filter.passes(w.PrefixHash) {
		return nil, err
	}
	return run, nil
}

func (w *Walk) add(h head) {
	w.heads = slices.Insert(w.heads, 0, h)
	w.settle()
}

// settle restores the sort order of w.heads after the source of w.heads[0] has advanced. If that source has no
// more entries, it is removed from the list.
func (w *Walk) settle() {
	heads := w.heads
	if heads[0].entry == nil {
		w.heads = slices.Delete(heads, 0, 1)
		return
	}
	for i := 1; i < len(heads) && w.precedes(&heads[i], &heads[i-1]); i++ {
		heads[i-1], heads[i] = heads[i], heads[i-1]
	}
}

func (w *Walk) precedes(a, b *head) bool {
	order := bytes.Compare(a.key, b.key)
	if order == 0 {
		return a.age < b.age
	}
	return (order < 0) != w.Reverse
}

func (w *Walk) ended() bool {
	if len(w.heads) == 0 {
		return true
	}
	if w.Reverse {
		return bytes.Compare(w.heads[0].key, w.Lower) < 0
	}
	return bytes.Compare(w.heads[0].key, w.Upper) >= 0
}

// Next works like engine.InPlaceIter.NextInPlace, but the limits must be positive and c may be nil. After an
// error, only p.Consumed is valid.
func (w *Walk) Next(maxRows, maxBytes int, p *engine.Page, c engine.Consumer) error {
	p.Reset()
	w.consumer = c
	passed := 0 // dead entries since the last row
	for p.WalkedRows() < maxRows && p.WalkedBytes() < maxBytes && !w.ended() {
		// the row must go into p, because takeKey may retract it or p.Passed must refer to it
		if w.Reverse || passed >= longRun {
			w.consumer = nil
		}
		if passed == 0 && w.takeStreak(maxRows, maxBytes, p) {
			break
		}
		rows := p.WalkedRows()
		versions, err := w.takeKey(p)
		switch {
		case err != nil:
			return err
		case p.WalkedRows() == rows:
			passed += versions
		case passed >= longRun:
			p.Passed = engine.Passed{Entries: passed, Before: p.Len() - 1}
			return nil
		default:
			passed = 0
		}
		if passed > w.MaxPassed {
			return engine.ErrTooMuch
		}
	}
	if passed >= longRun {
		p.Passed = engine.Passed{Entries: passed, Before: p.Len()}
	}
	return nil
}

// takeKey advances past all versions of the next key, and delivers the newest version unless it is a delete.
func (w *Walk) takeKey(p *engine.Page) (versions int, err error) {
	h := &w.heads[0]
	newest, rows := h.age, p.Len()
	w.key = append(w.key[:0], h.key...)
	for more := true; more; versions++ {
		// A run contains several versions of a key if a snapshot preserved them. In reverse order, the newest one
		// comes last.
		if versions == 0 || w.Reverse && h.age == newest {
			if len(w.deletedRanges) > 0 && w.deletedRanges.mayHide(h.key, h.suffix) {
				return 0, ErrDeletedRange
			}
			if p.Len() > rows {
				p.RemoveLast()
			}
			if byte(h.suffix) == kindPut {
				w.deliver(h.entry, p)
			}
		}
		h.entry, err = h.source.next()
		if err != nil {
			return 0, err
		}
		w.settle()
		more = len(w.heads) > 0 && bytes.Equal(h.key, w.key)
	}
	return versions, nil
}

// End records the walk's block statistics, and releases its reference to the View.
func (w *Walk) End() {
	if w.scratch == nil {
		return
	}
	for _, c := range w.runs {
		w.scratch.misses += c.misses
		c.misses, c.tables = 0, nil
		c.table, c.part = nil, nil
	}
	w.cache.end(w.scratch)
	w.scratch, w.deletedRanges = nil, nil
	w.consumer = nil
}

// A memtableCursor iterates over the rows of a Memtable.
type memtableCursor struct {
	Memtable
	page  *engine.Page
	row   int // index of the next row in page
	entry entry
}

func (c *memtableCursor) next() (*entry, error) {
	if c.page == nil || c.row == c.page.Len() {
		page, err := c.Next()
		if err != nil || page.Len() == 0 {
			return nil, err
		}
		c.page, c.row = page, 0
	}
	const newestDelete = math.MaxUint64 &^ 0xff
	c.entry = entry{c.page.Key(c.row), c.page.Value(c.row), newestDelete}
	if c.page.Found(c.row) {
		c.entry.suffix |= kindPut
	}
	c.row++
	return &c.entry, nil
}
