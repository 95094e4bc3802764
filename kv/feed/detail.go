package feed

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/arionkv/arion/kv/key"
)

// Details are old values and expiries. Shards write them from release level 9 on, if the table asks for them, and give
// them only to consumers that ask too. A detail has no flags and changes no other item, so a batch without its details
// has the bytes that it would have in any other table.
//
//	┌────┬───────────────────┐
//	│ 10 │ value, string     │                 the old value of the next change
//	│ 11 │ key, string       │ expire u32 BE   an expiry
//	│ 12 │ uvarint, a string │                 so many changes are left out here; never stored
//	│ 13 │ an empty string   │                 the next change replaces a record, whatever its flags say
//	└────┴───────────────────┘
const (
	oldValue Kind = 10
	// Expired says that a record has reached the end of its TTL.
	Expired Kind = 11
	gap     Kind = 12
	renewal Kind = 13
)

func (k Kind) isDetail() bool { return k >= oldValue }

// Replaces gives the next change an old value, or none for nil. The bytes must stay unchanged until then.
func (w *Writer) Replaces(old []byte) { w.old = old }

// Renews notes that the next change replaces a record whose TTL is over, but whose expiry is not reported.
func (w *Writer) Renews() { w.bare(renewal, nil) }

// Expired notes that a record has expired at a second since key.EpochUnix.
func (w *Writer) Expired(key []byte, expire uint32) {
	w.flushOld()
	w.bare(Expired, key)
	w.buf = binary.BigEndian.AppendUint32(w.buf, expire)
}

func (w *Writer) flushOld() {
	if w.old != nil {
		w.bare(oldValue, w.old)
		w.old = nil
	}
}

// bare adds an item without flags.
func (w *Writer) bare(k Kind, s []byte) {
	w.buf = append(w.buf, byte(k))
	w.string(s)
}

// afterExpiry corrects a change that follows the expiry of a key, or of nil. Its flags go by whole seconds, and so may
// say that the record still existed. It returns the argument for the next change.
func (c *Change) afterExpiry(expired []byte) []byte {
	if c.Kind == Expired {
		return c.Key
	}
	if expired != nil && c.Old == nil && bytes.Equal(c.Key, expired) {
		c.Existed = false
	}
	return nil
}

func (c *Change) readGap() bool {
	n, width := binary.Uvarint(c.Key)
	c.Skipped = int(n)
	return width > 0 && n <= math.MaxInt32
}

// WithoutDetails returns a copy of a batch without its details, or nil if it has nothing else. Errors wrap ErrMalformed.
func WithoutDetails(batch []byte) ([]byte, error) {
	if len(batch) < stampLen {
		return nil, fmt.Errorf("%w: %d bytes", ErrMalformed, len(batch))
	}
	out := batch[:stampLen:stampLen]
	for items := batch[stampLen:]; len(items) > 0; {
		var c Change
		rest, err := c.cutItem(items)
		if err != nil {
			return nil, err
		}
		if !c.Kind.isDetail() {
			out = append(out, items[:len(items)-len(rest)]...)
		}
		items = rest
	}
	if len(out) == stampLen {
		return nil, nil
	}
	return out, nil
}

// HasDetails reports whether a page has a detail or a gap, in front of anything malformed. No duplicate may be sent one.
func HasDetails(page []byte) bool {
	return errors.Is(EachBatch(page, func(_ uint64, batch []byte) (err error) {
		for items := batch[min(stampLen, len(batch)):]; len(items) > 0; {
			var c Change
			if items, err = c.cutItem(items); err == nil && c.Kind.isDetail() {
				return errFound
			}
		}
		return err
	}), errFound)
}

// Concerns returns the slots of the records that a change is about.
func (c *Change) Concerns() key.Slots {
	if c.Kind == Drop || c.Kind == Wipe || len(c.Key) < key.SlotLen {
		return c.Slots
	}
	slot := uint32(binary.BigEndian.Uint16(c.Key))
	return key.Slots{From: slot, To: slot + 1}
}

// Select is Filter for a reader that knows gaps. The changes keep their places; see Change.Skipped.
func Select(page []byte, pass func(*Change) bool) ([]byte, error) {
	return filterPage(page, &Writer{keepsPlaces: true}, pass)
}

// Within is Select for the changes of some slots.
func Within(page []byte, slots key.Slots) ([]byte, error) {
	return Select(page, func(c *Change) bool {
		s := c.Concerns()
		return s.From < slots.To && slots.From < s.To
	})
}

// ID names a change, given its stored key and, for a drop or a wipe, its slots. Position and place would not do:
// the halves of a split count their versions alike, and copied records have no place.
func ID(at Position, place int, stored []byte, slots key.Slots) string {
	digest := sha256.Sum256(fmt.Appendf(nil, "%d %d %s", slots.From, slots.To, stored))
	return fmt.Sprintf("%x-%x-%x-%x", at.History, at.Version, place, digest[:8])
}
