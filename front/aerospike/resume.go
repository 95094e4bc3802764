package aerospike

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// A client that pages through a scan sends a cursor for every partition from which it has received a record,
// even if it has already received all records of that partition. This file avoids one read per finished
// partition on every page:
//
//   - A page starts at the highest cursor, where the previous page ended. The lower partitions are read only if
//     the higher partitions do not fill the page, which happens at the end of a scan.
//   - A single read then covers many partitions, and skips the records before each partition's cursor. If the
//     skipped records are so numerous or so large that one read per cursor is cheaper, the scan switches to one
//     read per cursor.

const (
	// seekCost is the cost of one more read, expressed as the number of bytes that could be skipped in the same
	// time.
	seekCost = 16 << 10
	// skipCost is the fixed cost of skipping a record, which is added to the record's size in bytes.
	skipCost = 256
	// firstSkips is the maximum number of records examined by the first read that spans several cursors. At
	// that point the size of the records is still unknown.
	firstSkips = 16
	maxSkips   = 1 << 16
)

// skipped tracks the records that a scan has read and discarded because the client has already received them.
type skipped struct {
	cost    int
	cursors int    // number of partitions in which records were skipped
	slot    uint16 // slot of the last skipped record
	limit   int    // see nextLimit
}

// nextLimit returns the maximum number of records that the scan's next read may examine. It applies to a read
// that covers the cursors of several partitions. The limit doubles with each such read, up to maxSkips.
func (s *skipped) nextLimit() int {
	s.limit = min(max(2*s.limit, firstSkips), maxSkips)
	return s.limit
}

// costly reports whether reading and discarding records has cost more than a separate seek to each cursor would
// have.
func (s *skipped) costly() bool { return s.cost > s.cursors*seekCost }

// pieces parses the partitions and cursors of a scan request. It returns the ranges of consecutive partitions,
// in the order in which their records are sent to the client.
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

// position returns the lowest key of q.part that the scan has not read yet.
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

// nextCursor returns the slot of the first cursor in q.part after the partition that is being scanned, or the
// end of q.part if there is no such cursor.
func (q *query) nextCursor() uint32 {
	slot, _ := kv.SlotOfKey(q.position())
	return q.cursors.firstResumed(key.Slots{From: uint32(slot) + 1, To: q.part.To})
}

// unseen is the record filter (kv.Range.Where) of a scan. If a record is at or before the cursor of its
// partition, the client has already received it. In that case unseen returns false, and adds the cost of
// skipping the record to q.skipped. For any other record, it returns the result of q.wants.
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
