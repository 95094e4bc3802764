// Package feed has the form in which shards write down what became of their records, for
// those who follow a table. It tells results, never requests: a counter and a conditional
// write arrive as plain puts.
//
// What one log entry did is a Batch:
//
//	┌────────────────┬─────────┬───
//	│ stamp u64 BE   │ change  │ …
//	└────────────────┴─────────┴───
//	┌──────────┬─────────────┬────────────────┬─────────────────────┐
//	│ flags u8 │ key, string │ expire u32 BE  │ value, string       │ put
//	│          │ key, string │                                      │ remove
//	│          │ set, string │ before u64 BE  │ slots, 2 × u32 BE   │ drop
//	│          │ rule, string│ slots, 2 × u32 BE                    │ wipe
//	└──────────┴─────────────┴────────────────┴─────────────────────┘
//	string: length uvarint │ bytes
//	flags:  kind in the lower four bits, 0x10 = there was a record, 0x20 = a step ends here,
//	        0x40 = an origin follows the flags: time, table and version, each u64 BE,
//	        0x80 = a cluster of Apache Pegasus has sent it
//
// A put with an exact expiry has a kind of its own; see exact.go. So have the notes of note.go and the receipts
// of receipt.go, which Read passes over, and the details of detail.go.
package feed

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
)

// Kind says what became of a record.
type Kind uint8

// The kinds. The numbers are on disk.
const (
	Put    Kind = 1
	Remove Kind = 2
	// Drop: all records of a set, or of all sets if Key is empty, that were written before
	// a time are gone.
	Drop Kind = 3
	// Wipe: all records that a rule is about are gone, those of the slots that the shard had.
	// Key is the rule, see kv.DecodeWipeRule.
	Wipe Kind = 4
	// Mark is no change, but a step of a transaction. Read passes over it; see Marks.
	Mark Kind = 5
)

const (
	kindMask = 0x0f
	existed  = 0x10
	ends     = 0x20
	foreign  = 0x40
	pegasus  = 0x80

	stampLen = 8
)

// Change is one item of the feed. Without details, expiry produces no change, so a consumer that keeps records has
// to drop them itself by Expire.
type Change struct {
	Kind Kind
	// Existed says that there was a record before. Copies and bulk loads never say so.
	Existed bool
	// Ends marks the last change of an atomic write. A consumer that publishes its state only at
	// these marks never shows half of a write.
	Ends   bool
	Key    []byte // as it is stored
	Value  []byte
	Expire uint32 // seconds since key.EpochUnix, 0 = never
	// Exact, unless it is zero, is the expiry in milliseconds that Expire is rounded from.
	Exact object.Expiry
	// TimeMS is when the record was written, by the clock of the shard, in Unix
	// milliseconds. For a Drop it is the time before which records are gone.
	TimeMS uint64
	// Slots are those that the shard had, of a Drop and a Wipe.
	Slots key.Slots
	// Origin says where it was written first, if not in this table. TimeMS is by the clock
	// there.
	Origin Origin
	// FromPegasus says that a cluster of Apache Pegasus has sent it.
	FromPegasus bool
	// Txn names the transaction over several records that made the change, if the batch has marks.
	Txn Txn
	// Old is the value that the record had, if the batch has details; nil if it is not known.
	Old []byte
	// Skipped is the number of changes that Within or Matching has left out just before this one.
	Skipped int
}

// Origin identifies a replicated write by the table that first accepted it and its version there.
// It is zero for a local write.
type Origin struct{ Table, Version uint64 }

// ErrMalformed marks bytes that are no batch.
var ErrMalformed = errors.New("malformed changes")

// Writer builds the batch of one log entry. Call Reset first, which writes the header; then add
// changes, with End after each atomic write; then take Bytes. Keys and values are copied.
type Writer struct {
	buf  []byte
	last int // place of the flags of the last change, 0 = none
	// lastShown is last without regard to marks, which most readers pass over.
	lastShown int

	from   Origin // of the next change
	fromMS uint64
	old    []byte

	keepsPlaces bool // filter notes what it leaves out

	// FromPegasus is given to the changes that are noted while it is set.
	FromPegasus bool
}

// Reset begins a batch whose entry has a stamp.
func (w *Writer) Reset(stampMS uint64) {
	w.buf, w.last, w.lastShown = binary.BigEndian.AppendUint64(w.buf[:0], stampMS), 0, 0
}

// From gives the next change, and only that one, the origin and time that it has in another table.
// The zero Origin leaves it a local change.
func (w *Writer) From(o Origin, writtenMS uint64) { w.from, w.fromMS = o, writtenMS }

// Put records that a value was stored. It returns the offset of the change, for a caller that
// learns only later that the record existed; see Existed.
func (w *Writer) Put(key, value []byte, expire uint32, existed bool) (place int) {
	w.change(Put, key, existed)
	w.expiringValue(value, expire)
	return w.last
}

func (w *Writer) expiringValue(value []byte, expire uint32) {
	w.buf = binary.BigEndian.AppendUint32(w.buf, expire)
	w.string(value)
}

// Existed says of the change at a place that there was a record before.
func (w *Writer) Existed(place int) { w.buf[place] |= existed }

// Remove notes a record that is gone.
func (w *Writer) Remove(key []byte) { w.change(Remove, key, true) }

// Drop notes a rule by which records are gone.
func (w *Writer) Drop(set []byte, beforeMS uint64, slots key.Slots) {
	w.change(Drop, set, false)
	w.buf = binary.BigEndian.AppendUint64(w.buf, beforeMS)
	w.slots(slots)
}

// Wipe notes a rule by which all records are gone that were written before.
func (w *Writer) Wipe(rule []byte, slots key.Slots) {
	w.change(Wipe, rule, false)
	w.slots(slots)
}

func (w *Writer) slots(s key.Slots) {
	w.buf = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(w.buf, s.From), s.To)
}

// End marks the last change as the end of an atomic write. It has no effect if nothing was added
// since the previous call.
func (w *Writer) End() {
	if w.last > 0 {
		w.buf[w.last] |= ends
	}
	if w.lastShown > 0 {
		w.buf[w.lastShown] |= ends
	}
}

// Bytes is the batch, valid until the next Reset; nil if nothing has changed.
func (w *Writer) Bytes() []byte {
	if len(w.buf) <= stampLen {
		return nil
	}
	return w.buf
}

// Grow makes room for changes of so many bytes.
func (w *Writer) Grow(bytes int) { w.buf = slices.Grow(w.buf, bytes) }

// Shrink discards the buffer, including the current batch, if its capacity exceeds keep bytes.
func (w *Writer) Shrink(keep int) {
	if cap(w.buf) > keep {
		*w = Writer{}
	}
}

// change appends what all kinds begin with: the flags, the origin if From has set one, and the key.
func (w *Writer) change(k Kind, key []byte, was bool) {
	w.flushOld()
	if w.last = len(w.buf); !k.aboutTransaction() {
		w.lastShown = w.last
	}
	flags := byte(k)
	if was {
		flags |= existed
	}
	if w.FromPegasus {
		flags |= pegasus
	}
	if w.from == (Origin{}) {
		w.buf = append(w.buf, flags)
	} else {
		w.buf = binary.BigEndian.AppendUint64(append(w.buf, flags|foreign), w.fromMS)
		w.buf = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(w.buf, w.from.Table), w.from.Version)
		w.from = Origin{}
	}
	w.string(key)
}

func (w *Writer) string(s []byte) {
	w.buf = append(binary.AppendUvarint(w.buf, uint64(len(s))), s...)
}

// Stamp returns the time of a batch in Unix milliseconds, or 0 if it is too short to have one. Only
// the first eight bytes are needed.
func Stamp(batch []byte) uint64 {
	if len(batch) < stampLen {
		return 0
	}
	return binary.BigEndian.Uint64(batch)
}

// SetStamp changes the time of a batch in place, and with it that of its local changes. Bulk loads
// need this, because their rows are written before the time is known.
func SetStamp(batch []byte, stampMS uint64) {
	if len(batch) >= stampLen {
		binary.BigEndian.PutUint64(batch, stampMS)
	}
}

// Read calls visit for each change of a batch, which the changes alias. An error is that
// of visit or wraps ErrMalformed.
//
// Local changes store no time of their own. They get the batch's stamp, raised so that they are
// later than any replicated change before them and not earlier than the cutoff of a preceding drop.
// Changes in front of a malformed one have been visited by the time the error is returned.
func Read(batch []byte, visit func(*Change) error) error { return readItems(batch, false, visit) }

// readItems is Read, and visits the marks and receipts too if marks is set.
func readItems(batch []byte, marks bool, visit func(*Change) error) error {
	if len(batch) < stampLen {
		return fmt.Errorf("%w: %d bytes", ErrMalformed, len(batch))
	}
	stamp, rest := binary.BigEndian.Uint64(batch), batch[stampLen:]
	var rolled Txn     // of the atomic write that is being read
	var old []byte     // for the next change, as are skipped and renews
	var expired []byte // the key of the last change, if that was an expiry
	skipped, renews, midWrite := 0, false, false
	for len(rest) > 0 {
		c := Change{Txn: rolled, TimeMS: stamp}
		var err error
		if rest, err = c.cutItem(rest); err != nil {
			return err
		}
		if c.Origin != (Origin{}) {
			stamp = max(stamp, c.TimeMS+1)
		}
		if c.Kind == Drop { // what follows in the entry was written after it
			stamp = max(stamp, c.TimeMS)
		}
		switch {
		case c.Kind == oldValue:
			old = c.Key
			continue
		case c.Kind == renewal:
			renews = true
			continue
		case c.Kind == gap:
			skipped = c.Skipped
			continue
		case c.Kind == Expired:
			c.Txn, c.Existed, c.Ends = Txn{}, true, !midWrite
		case c.Ends:
			rolled = Txn{}
		case c.Kind == Mark:
			rolled = c.Txn
		}
		if c.Kind.aboutTransaction() && !marks || c.Kind.isNote() {
			continue
		}
		if !c.Kind.aboutTransaction() {
			c.Old, c.Skipped, c.Existed = old, skipped, c.Existed || renews
			old, skipped, renews, midWrite = nil, 0, false, !c.Ends
			expired = c.afterExpiry(expired)
		}
		if err := visit(&c); err != nil {
			return err
		}
	}
	return nil
}

// cutItem reads the first of some items into c.
func (c *Change) cutItem(items []byte) (rest []byte, _ error) {
	flags := items[0]
	c.Kind, c.Existed, c.Ends = Kind(flags&kindMask), flags&existed != 0, flags&ends != 0
	c.FromPegasus = flags&pegasus != 0
	ok := !c.Kind.isDetail() || flags == byte(c.Kind)
	if rest = items[1:]; ok && flags&foreign != 0 {
		rest, ok = c.readOrigin(rest)
	}
	if ok {
		c.Key, rest, ok = cut(rest)
	}
	if ok {
		rest, ok = c.read(rest)
	}
	if !ok {
		return nil, fmt.Errorf("%w: change of kind %d", ErrMalformed, c.Kind)
	}
	return rest, nil
}

// ReadLast is like Read but visits only the last put or remove of each key. The changes of a batch
// share a version and usually a time, so last-writer-wins could not order them.
func ReadLast(batch []byte, visit func(*Change) error) error {
	last, n := map[string]int{}, 0
	err := Read(batch, func(c *Change) error {
		if n++; c.Kind == Put || c.Kind == Remove {
			last[string(c.Key)] = n
		}
		return nil
	})
	if err != nil {
		return err
	}
	n = 0
	return Read(batch, func(c *Change) error {
		if n++; last[string(c.Key)] > n && (c.Kind == Put || c.Kind == Remove) {
			return nil
		}
		return visit(c)
	})
}

// readOrigin reads the time and origin of a replicated change. It rejects the zero Origin, which
// would pass for a local write, and a time that does not fit the 48 bits of a record's header.
func (c *Change) readOrigin(b []byte) (rest []byte, ok bool) {
	if len(b) < 24 {
		return nil, false
	}
	c.TimeMS = binary.BigEndian.Uint64(b)
	c.Origin = Origin{Table: binary.BigEndian.Uint64(b[8:]), Version: binary.BigEndian.Uint64(b[16:])}
	return b[24:], c.Origin != (Origin{}) && c.TimeMS < 1<<48
}

func (c *Change) read(b []byte) (rest []byte, ok bool) {
	switch c.Kind {
	case Put, Receipt:
		if len(b) < 4 {
			return nil, false
		}
		c.Expire = binary.BigEndian.Uint32(b)
		c.Value, rest, ok = cut(b[4:])
		return rest, ok
	case exactPut:
		return c.readExact(b)
	case Expired:
		if len(b) < 4 {
			return nil, false
		}
		c.Expire = binary.BigEndian.Uint32(b)
		return b[4:], true
	case gap:
		return b, c.readGap()
	case Remove, ruleBegins, ruleEnds, oldValue, renewal:
		return b, true
	case Wipe:
		return c.readSlots(b)
	case Mark:
		return c.readMark(b)
	case Drop:
		if len(b) < 8 {
			return nil, false
		}
		c.TimeMS = binary.BigEndian.Uint64(b)
		return c.readSlots(b[8:])
	}
	return nil, false
}

func (c *Change) readSlots(b []byte) (rest []byte, ok bool) {
	if len(b) < 8 {
		return nil, false
	}
	c.Slots = key.Slots{From: binary.BigEndian.Uint32(b), To: binary.BigEndian.Uint32(b[4:])}
	return b[8:], c.Slots.Valid()
}

// cut splits off a string with a uvarint length, without copying it.
func cut(b []byte) (s, rest []byte, ok bool) {
	n, w := binary.Uvarint(b)
	if w <= 0 || n > uint64(len(b)-w) {
		return nil, nil, false
	}
	end := w + int(n)
	return b[w:end:end], b[end:], true
}
