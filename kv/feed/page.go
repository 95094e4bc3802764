package feed

import (
	"encoding/binary"
	"fmt"
)

// Position is a consumer's cursor in the change feed of a range of slots. The zero Position belongs
// to a consumer that has seen nothing.
type Position struct {
	// History is the number of the raft group in which the sequence of versions began. If it
	// differs from the shard's, the data was replaced by an earlier state and the cursor is
	// invalid.
	History uint64
	// Version is that of the last entry whose changes were taken over.
	Version uint64
}

// A page of changes is any number of batches in the order of their versions:
//
//	┌─────────────────┬────────────────┬───────┐
//	│ version uvarint │ length uvarint │ batch │ …
//	└─────────────────┴────────────────┴───────┘

// AppendBatch appends a batch to a page.
func AppendBatch(page []byte, version uint64, batch []byte) []byte {
	page = binary.AppendUvarint(page, version)
	return append(binary.AppendUvarint(page, uint64(len(batch))), batch...)
}

// AppendTo appends a change to a page, as a batch of its own. It keeps the time and the origin, by
// which another cluster ranks the change, but not the marks Ends and FromPegasus.
func (c *Change) AppendTo(page []byte, version uint64) []byte {
	var w Writer
	w.Reset(c.TimeMS)
	w.add(c)
	return AppendBatch(page, version, w.Bytes())
}

func (w *Writer) add(c *Change) {
	w.From(c.Origin, c.TimeMS)
	w.Replaces(c.Old)
	switch c.Kind {
	case Expired:
		w.Expired(c.Key, c.Expire)
	case Put:
		w.PutExact(c.Key, c.Value, c.Expire, c.Exact, c.Existed)
	case Remove:
		w.Remove(c.Key)
	case Drop:
		w.Drop(c.Key, c.TimeMS, c.Slots)
	case Wipe:
		w.Wipe(c.Key, c.Slots)
	}
}

// CutBatch takes the first batch off a page that is not empty. Errors wrap ErrMalformed.
func CutBatch(page []byte) (version uint64, batch, rest []byte, err error) {
	version, n := binary.Uvarint(page)
	if n > 0 {
		var ok bool
		if batch, rest, ok = cut(page[n:]); ok {
			return version, batch, rest, nil
		}
	}
	return 0, nil, nil, fmt.Errorf("%w: page of %d bytes", ErrMalformed, len(page))
}

// EachBatch calls visit for the batches of a page. It stops at the first error, which visit has returned or which wraps
// ErrMalformed.
func EachBatch(page []byte, visit func(version uint64, batch []byte) error) error {
	for len(page) > 0 {
		version, batch, rest, err := CutBatch(page)
		if err == nil {
			err = visit(version, batch)
		}
		if err != nil {
			return err
		}
		page = rest
	}
	return nil
}

// Filter copies the changes of a page that pass, with their versions and atomic steps. Errors wrap
// ErrMalformed.
//
// If the change that ends an atomic write is left out, the mark moves to the last one kept. Batches
// that become empty are omitted, so the versions in the result may have gaps.
//
// Of the marks of transactions only those stay that say which one made a change.
func Filter(page []byte, pass func(*Change) bool) ([]byte, error) {
	return filterPage(page, new(Writer), pass)
}

func filterPage(page []byte, w *Writer, pass func(*Change) bool) ([]byte, error) {
	out := []byte{}
	for len(page) > 0 {
		version, batch, rest, err := CutBatch(page)
		if err == nil {
			err = w.filter(batch, pass)
		}
		if err != nil {
			return nil, err
		}
		if page = rest; w.Bytes() != nil {
			out = AppendBatch(out, version, w.Bytes())
		}
	}
	return out, nil
}

// FilterBatch is Filter for one batch. It returns nil if no change passes.
func FilterBatch(batch []byte, pass func(*Change) bool) ([]byte, error) {
	var w Writer
	if err := w.filter(batch, pass); err != nil {
		return nil, err
	}
	return w.Bytes(), nil
}

func (w *Writer) filter(batch []byte, pass func(*Change) bool) error {
	w.Reset(Stamp(batch))
	skipped := uint64(0)
	return Read(batch, func(c *Change) error {
		skipped += uint64(c.Skipped)
		if pass(c) {
			w.addAfter(skipped, c)
			skipped = 0
		} else {
			skipped++
		}
		if c.Ends {
			w.End()
		}
		return nil
	})
}

// addAfter adds a change, with the mark of its transaction, behind some that are left out.
func (w *Writer) addAfter(skipped uint64, c *Change) {
	if w.keepsPlaces && skipped > 0 {
		w.bare(gap, binary.AppendUvarint(nil, skipped))
	}
	w.FromPegasus = c.FromPegasus
	if c.Txn.ID != 0 {
		w.Mark(c.Key, c.Txn)
	}
	w.add(c)
}

// FilterMarked is FilterBatch for a filter that has to see the marks too, in their order. The result has none.
func FilterMarked(batch []byte, pass func(*Change) bool) ([]byte, error) {
	var w Writer
	w.Reset(Stamp(batch))
	err := readItems(batch, true, func(c *Change) error {
		if c.Kind != Receipt && pass(c) && c.Kind != Mark {
			w.FromPegasus = c.FromPegasus
			w.add(c)
		}
		if c.Ends {
			w.End()
		}
		return nil
	})
	return w.Bytes(), err
}
