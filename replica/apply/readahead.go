package apply

import (
	"bytes"
	"fmt"
	"sort"

	"github.com/arionkv/arion/internal/keyindex"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
)

// A write to many records of one hash key would need an engine lookup per record, and an iterator per added
// field. Reading a row sequentially costs a tenth as much. Such a write therefore prefetches rows from the
// start of the hash key, in proportion to the number of reads it has made so far. If the hash key is much
// larger than the write, the prefetch is wasted, but the waste stays proportional to the write.
const (
	// readsBeforeAhead is the number of engine reads after which prefetching starts. More rows are prefetched
	// each time the number of reads doubles.
	readsBeforeAhead = 64
	// The number of rows and bytes to prefetch per engine read.
	aheadRows  = 8
	aheadBytes = 1 << 10
	// maxAheadBytes limits the memory for one write's prefetched rows. The last page may exceed it.
	maxAheadBytes = 16 << 20
)

// readAhead caches the engine's first rows of one hash key for the duration of one write. The engine does not
// change during a run, so the cache only saves reads and never affects a result.
type readAhead struct {
	hashKey []byte // empty if prefetching is disabled
	reads   int
	rows    *engine.Page   // append-only, because cursors share it
	byKey   keyindex.Index // hash index of rows
	covered kv.Span        // the key range that rows covers
}

// focus sets the hash key that subsequent reads will access. It discards the rows of any other hash key.
func (a *readAhead) focus(hashKey []byte) {
	if !bytes.Equal(a.hashKey, hashKey) {
		*a = readAhead{hashKey: hashKey}
	}
}

func (a *readAhead) covers(key []byte) bool { return a.rows != nil && a.covered.Has(key) }

// search returns the index of the first prefetched row whose key is greater than or equal to key.
func (a *readAhead) search(key []byte) int {
	return sort.Search(a.rows.Len(), func(i int) bool { return bytes.Compare(a.rows.Key(i), key) >= 0 })
}

// get is like Storage.Get, but uses the prefetched rows if they cover key.
func (a *readAhead) get(storage Storage, key, dst []byte) (value []byte, found bool, _ error) {
	if !a.covers(key) {
		if err := a.count(storage); err != nil {
			return dst, false, err
		}
		return storage.Get(key, dst)
	}
	if i := a.byKey.Last(key, a.rows.Len(), func(i int) ([]byte, bool) { return a.rows.Key(i), true }); i != none {
		return append(dst, a.rows.Value(i)...), true, nil
	}
	return dst, false, nil
}

// supply gives s the prefetched rows that lie at the start of its key range. It then narrows that range, so that
// s reads only the remaining rows from the engine.
func (a *readAhead) supply(s *stored) error {
	o := &s.options
	if o.Reverse || len(o.Skip) > 0 || !a.covers(o.Lower) {
		return a.count(s.storage)
	}
	s.page, s.row, s.end = a.rows, a.search(o.Lower), a.search(o.Upper)
	o.Lower = a.covered.Upper
	return nil
}

// count records a read from the engine, and prefetches more rows if the number of reads has doubled.
func (a *readAhead) count(storage Storage) error {
	if len(a.hashKey) == 0 {
		return nil
	}
	if a.reads++; a.reads < readsBeforeAhead || a.reads&(a.reads-1) != 0 {
		return nil
	}
	if err := a.extend(storage, a.reads*aheadRows, min(a.reads*aheadBytes, maxAheadBytes)); err != nil {
		return fmt.Errorf("read ahead: %w", err)
	}
	return nil
}

// extend prefetches rows until the cache contains maxRows rows or maxBytes bytes, or the whole hash key.
func (a *readAhead) extend(storage Storage, maxRows, maxBytes int) error {
	all := kv.ObjectSpan(a.hashKey, nil)
	if a.rows == nil {
		a.rows, a.covered = new(engine.Page), kv.Span{Lower: all.Lower, Upper: all.Lower}
	}
	if !all.Has(a.covered.Upper) {
		return nil
	}
	it, err := storage.NewIter(engine.IterOptions{Lower: a.covered.Upper, Upper: all.Upper, Label: "apply"})
	if err != nil {
		return err
	}
	defer it.Close()
	var page engine.Page
	for a.rows.Len() < maxRows && a.rows.Bytes() < maxBytes {
		if err := it.Next(walkRows, min(walkBytes, maxBytes), &page); err != nil {
			return err
		}
		if page.Len() == 0 {
			a.covered = all
			break
		}
		for i := range page.Len() {
			a.rows.Append(page.Key(i), page.Value(i))
		}
		a.covered.Upper = append(bytes.Clone(page.Key(page.Len()-1)), 0)
	}
	return nil
}
