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

// Details are feed items that carry old values and expiry events. Shards write them from release level 9
// onwards if the table enables them, and send them only to consumers that request them. A detail has no flags
// and does not affect any other item, so removing the details from a batch gives exactly the bytes that a
// table without details would write.
//
//	┌────┬───────────────────┐
//	│ 10 │ value, string     │                 the old value of the next change
//	│ 11 │ key, string       │ expire u32 BE   an expiry
//	│ 12 │ uvarint, a string │                 the number of changes omitted here; never stored
//	│ 13 │ an empty string   │                 the next change replaces a record, regardless of its flags
//	└────┴───────────────────┘
const (
	oldValue Kind = 10
	// Expired reports that a record has reached the end of its TTL.
	Expired Kind = 11
	gap     Kind = 12
	renewal Kind = 13
)

func (k Kind) isDetail() bool { return k >= oldValue }

// Replaces sets the old value for the next change. nil means that there is none. The caller must not modify
// old until that change has been added.
func (w *Writer) Replaces(old []byte) { w.old = old }

// Renews records that the next change replaces a record whose TTL has passed, but whose expiry has not been
// reported.
func (w *Writer) Renews() { w.bare(renewal, nil) }

// Expired records that a record expired at the given time, in seconds since key.EpochUnix.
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

// bare adds an item that has no flags.
func (w *Writer) bare(k Kind, s []byte) {
	w.buf = append(w.buf, byte(k))
	w.string(s)
}

// afterExpiry clears c.Existed if c directly follows the expiry of the same key. That flag is computed from
// whole seconds, so it may wrongly report that the record still existed. If the previous item was an expiry, the
// argument must be that item's key, and otherwise nil. afterExpiry returns the argument to pass for the next
// change.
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

// WithoutDetails returns a copy of a batch without its details, or nil if the batch contains nothing else.
// Errors wrap ErrMalformed.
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

// HasDetails reports whether a page contains a detail or a gap before the first malformed item, if any. Such
// a page must not be sent to the target of a duplication.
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

// Concerns returns the slots of the records that a change affects.
func (c *Change) Concerns() key.Slots {
	if c.Kind == Drop || c.Kind == Wipe || len(c.Key) < key.SlotLen {
		return c.Slots
	}
	slot := uint32(binary.BigEndian.Uint16(c.Key))
	return key.Slots{From: slot, To: slot + 1}
}

// Select is like Filter, for readers that support gap items. The remaining changes keep their positions
// within their batch; see Change.Skipped.
func Select(page []byte, pass func(*Change) bool) ([]byte, error) {
	return filterPage(page, &Writer{keepsPlaces: true}, pass)
}

// Within is like Select, and keeps the changes that affect the given slots.
func Within(page []byte, slots key.Slots) ([]byte, error) {
	return Select(page, func(c *Change) bool {
		s := c.Concerns()
		return s.From < slots.To && slots.From < s.To
	})
}

// ID returns a unique identifier for a change, based on its position, its stored key and, for a drop or a
// wipe, its slots. The position and the place within the batch alone are not unique: both halves of a split
// shard use the same version numbers, and copied records have no place.
func ID(at Position, place int, stored []byte, slots key.Slots) string {
	digest := sha256.Sum256(fmt.Appendf(nil, "%d %d %s", slots.From, slots.To, stored))
	return fmt.Sprintf("%x-%x-%x-%x", at.History, at.Version, place, digest[:8])
}
