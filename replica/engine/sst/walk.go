package sst

import (
	"bytes"
	"math"
	"slices"
	"sort"

	"github.com/arionkv/arion/replica/engine"
)

// Memtable gives a walk the rows of its range that are newer than all tables.
type Memtable interface {
	// Next returns further rows in the order of the walk, or an empty page. A row that is not Found is a delete.
	Next() (*engine.Page, error)
}

// Range is what a Walk goes over. Its keys must not change meanwhile.
type Range struct {
	Lower, Upper []byte
	Reverse      bool
	// OneHashKey says that all keys have the prefix of one hash key. PrefixHash is then RocksDB's hash of it.
	OneHashKey bool
	PrefixHash uint64
	// ValueBytes cuts values, and MaxPassed is as in engine.IterOptions. Both must be positive.
	ValueBytes, MaxPassed int
}

func (r *Range) ends() (start, end []byte) {
	if r.Reverse {
		return r.Upper, r.Lower
	}
	return r.Lower, r.Upper
}

const (
	// maxRuns bounds the memory of a walk. There are more only while merges are paused or far behind.
	maxRuns = 32
	// longRun is the least number of dead entries that a page reports. Passing them takes about as long as a seek.
	longRun = 32
)

// WalkBytes returns about the most memory that a Walk of v takes.
func (v *View) WalkBytes() int { return min(len(v.runs), maxRuns) * (maxAheadBytes + maxBlockBytes) }

// Walk merges memtables and the runs of a View. It never waits for the disk. After an error, only Seek and End may
// be called. The zero Walk is ready, and one that is used again keeps its buffers.
type Walk struct {
	Range
	overEntries   bool // of secondary indexes
	cache         *Cache
	scratch       *scratch // for partitions
	deletedRanges ranges
	heads         []head // in the order of the walk; of equal keys, the newest source comes first
	runs          []*runCursor
	memtables     []memtableCursor
	key           []byte
	consumer      engine.Consumer // of the page at hand, while that is empty; may be nil
	lastConsumed  []byte
}

// head is a source with the entry that it has come to.
type head struct {
	*entry
	source interface{ next() (*entry, error) }
	age    int
}

// Seek begins a range, which must not be empty. The memtables are in order from the newest on. End must follow.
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

// narrow returns the tables of a run that may have keys of the range. The oldest run most likely has some, so its
// filter is not loaded.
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

// settle moves the first head to its place, or removes it at the end of its source.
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

// Next is engine.InPlaceIter.NextInPlace with positive limits; c may be nil. After an error, only p.Consumed counts.
func (w *Walk) Next(maxRows, maxBytes int, p *engine.Page, c engine.Consumer) error {
	p.Reset()
	w.consumer = c
	passed := 0 // since the last row
	for p.WalkedRows() < maxRows && p.WalkedBytes() < maxBytes && !w.ended() {
		if w.Reverse || passed >= longRun { // takeKey may take its row back, or p.Passed must point to it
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

// takeKey goes over all versions of the next key, and delivers the newest unless it is a delete.
func (w *Walk) takeKey(p *engine.Page) (versions int, err error) {
	h := &w.heads[0]
	newest, rows := h.age, p.Len()
	w.key = append(w.key[:0], h.key...)
	for more := true; more; versions++ {
		// A run has several versions if a snapshot has kept them. Backwards, the newest of these comes last.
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

// End counts the blocks that the walk has read, and lets go of its view.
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

// memtableCursor goes over the rows of a Memtable.
type memtableCursor struct {
	Memtable
	page  *engine.Page
	row   int // the next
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
