package aerospike

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// A client that pages through a scan sends a cursor for every partition from which it has had a record, also if it
// has had them all. This file keeps those partitions from costing a read each, on each page:
//
//   - A page begins at the highest cursor, where the previous page has ended. It comes to the lower partitions only
//     if the higher ones do not fill it, which happens at the end of a scan.
//   - One read then covers many partitions, and skips the records before their cursors. If those are so many or so
//     large that a read for each cursor is cheaper, the scan switches to that.

const (
	// seekCost is the cost of a further read, as the bytes that could be skipped in the same time.
	seekCost = 16 << 10
	// skipCost is the cost of skipping a record, beyond its bytes.
	skipCost = 256
	// firstSkips bounds the first read across cursors, when nothing is known about the size of the records.
	firstSkips = 16
	maxSkips   = 1 << 16
)

// skipped counts what a scan has read before the client's cursors.
type skipped struct {
	cost    int
	cursors int    // the partitions in which it has skipped
	slot    uint16 // of the last one
	limit   int    // see nextLimit
}

// nextLimit returns the records that the next read across cursors may examine. It doubles with each read.
func (s *skipped) nextLimit() int {
	s.limit = min(max(2*s.limit, firstSkips), maxSkips)
	return s.limit
}

// costly reports whether a read for each cursor is cheaper than skipping.
func (s *skipped) costly() bool { return s.cost > s.cursors*seekCost }

// pieces reads the partitions and cursors of a scan. It returns the runs of consecutive partitions, in the order in
// which they are sent.
func (q *query) pieces(f aerospike.Fields) []key.Slots {
	q.cursors.setAll(f.Get(aerospike.FieldPartitions))
	digests := f.Get(aerospike.FieldDigests)
	keys := make([]byte, 0, len(digests)/aerospike.DigestLen*(key.SlotLen+aerospike.DigestLen))
	var highest uint32
	for digest := range slices.Chunk(digests, aerospike.DigestLen) {
		stored := appendStored(keys, digest)
		slot := binary.BigEndian.Uint16(stored)
		q.cursors.set(slot, stored)
		keys, highest = stored[len(stored):], max(highest, uint32(slot))
	}
	return append(q.cursors.runs(key.Slots{From: highest, To: key.SlotCount}), q.cursors.runs(key.Slots{To: highest})...)
}

// position returns the lowest key of q.part that the scan has still to read.
func (q *query) position() []byte {
	from, _ := q.part.Bounds()
	if q.next != nil {
		from = q.next
	} else if len(q.last) > 0 {
		from = append(bytes.Clone(q.last), 0)
	}
	if slot, ok := kv.SlotOfKey(from); ok && q.part.Has(slot) {
		if after, _ := q.cursors.get(slot); bytes.Compare(from, after) <= 0 {
			return append(bytes.Clone(after), 0)
		}
	}
	return from
}

// nextCursor returns the slot of the first cursor in q.part that lies beyond the partition of the scan's position, or
// the end of q.part if there is none.
func (q *query) nextCursor() uint32 {
	slot, _ := kv.SlotOfKey(q.position())
	return q.cursors.firstResumed(key.Slots{From: uint32(slot) + 1, To: q.part.To})
}

// unseen is the kv.Range.Where of a scan. It is wants for the records after the cursor of their partition.
func (q *query) unseen(stored []byte, rec *kv.Record) bool {
	slot := binary.BigEndian.Uint16(stored)
	if after, _ := q.cursors.get(slot); bytes.Compare(stored, after) > 0 {
		return q.wants(stored, rec)
	}
	q.last = append(q.last[:0], stored...)
	s := &q.skipped
	if s.cursors == 0 || s.slot != slot {
		s.cursors, s.slot = s.cursors+1, slot
	}
	s.cost += skipCost + len(rec.Value)
	return false
}
