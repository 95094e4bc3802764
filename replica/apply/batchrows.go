package apply

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/arionkv/arion/replica/engine"
)

// The keys of a kv.Batch usually come from a scan, and so lie close together. Walking over their rows then costs a
// fraction of a lookup for each key. The walk is given up as soon as the keys prove to be sparse.
const (
	// minWalkedKeys is the size of the smallest batch for which a walk may be cheaper.
	minWalkedKeys = 16
	// rowsPerKey is the number of rows that can be walked over for the cost of one lookup.
	rowsPerKey = 6
	// batchPageRows is the number of rows that are read at once.
	batchPageRows = 32
)

// batchRows holds the engine's row for the current key of a kv.Batch. Like readAhead, it only saves reads, and never
// affects a result.
type batchRows struct {
	iter   engine.Iter // nil unless a walk is in progress
	page   *engine.Page
	row    int // the first row in page that is not before the current key
	passed int // number of rows that the walk has moved past
}

// prefetch moves to the key with index i. It must be called for each key in turn, and be followed by close.
func (b *batchRows) prefetch(storage Storage, keys [][]byte, i int) (err error) {
	if i == 0 && len(keys) >= minWalkedKeys {
		upper := append(bytes.Clone(keys[len(keys)-1]), 0)
		o := engine.IterOptions{Lower: keys[0], Upper: upper, MaxPassed: rowsPerKey * batchPageRows, Label: "apply"}
		if b.iter, err = storage.NewIter(o); err != nil {
			return fmt.Errorf("read a batch's rows: %w", err)
		}
		b.page = bulkPages.Get().(*engine.Page)
		b.page.Reset()
	}
	for b.iter != nil {
		for ; b.row < b.page.Len(); b.row, b.passed = b.row+1, b.passed+1 {
			if bytes.Compare(b.page.Key(b.row), keys[i]) >= 0 {
				return nil
			}
		}
		if b.passed > rowsPerKey*i {
			break
		}
		b.row, err = 0, b.iter.Next(batchPageRows, aheadBytes*batchPageRows, b.page)
		if errors.Is(err, engine.ErrTooMuch) {
			break
		}
		if err != nil {
			return fmt.Errorf("read a batch's rows: %w", err)
		}
		if b.page.Len() == 0 {
			break
		}
	}
	b.close()
	return nil
}

// get appends the stored row of key to dst. If ok is false, the caller must ask the engine.
func (b *batchRows) get(key, dst []byte) (row []byte, ok bool) {
	if b.iter == nil || !bytes.Equal(b.page.Key(b.row), key) {
		return dst, false
	}
	return append(dst, b.page.Value(b.row)...), true
}

func (b *batchRows) close() {
	if b.iter != nil {
		b.iter.Close()
		bulkPages.Put(b.page)
		*b = batchRows{}
	}
}
