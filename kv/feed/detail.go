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

// Renews records that the next change overwrites an expired record, and that the feed has not reported that
// record's expiry.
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

// afterExpiry clears c.Existed if c directly follows an expiry event for the same key. Existed is computed from
// times in whole seconds, so it may wrongly report that the expired record still existed.
//
// Call afterExpiry for each change in order, and pass the result of the previous call. The result is the key of
// c if c is an expiry event, and nil otherwise.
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

// HasDetails reports whether a page contains a detail item, such as an old value, an expiry event or a count of
// omitted changes. A page with details must not be sent to the target of a duplication. The search stops at the
// first malformed item.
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

// Select is like Filter, but replaces omitted changes with a gap item that counts them. The remaining changes
// therefore keep their positions within their batch; see Change.Skipped. Use Select only for readers that
// support gap items.
func Select(page []byte, pass func(*Change) bool) ([]byte, error) {
	return filterPage(page, &Writer{keepsPlaces: true}, pass)
}

// Within returns a page with only the changes that affect the given slots. It records the omitted changes in the
// same way as Select.
func Within(page []byte, slots key.Slots) ([]byte, error) {
	return Select(page, func(c *Change) bool {
		s := c.Concerns()
		return s.From < slots.To && slots.From < s.To
	})
}

// ID returns a unique identifier for a change. The identifier includes the change's feed position and its index
// within the batch (the place argument). These two are not unique on their own: both halves of a split shard use
// the same version numbers, and records from the initial copy of a table have no index. The identifier therefore
// also depends on the stored key and, for a drop or a wipe, on the affected slots.
func ID(at Position, place int, stored []byte, slots key.Slots) string {
	digest := sha256.Sum256(fmt.Appendf(nil, "%d %d %s", slots.From, slots.To, stored))
	return fmt.Sprintf("%x-%x-%x-%x", at.History, at.Version, place, digest[:8])
}
