package apply

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// This file stores the outcomes of writes that have IDs. The outcomes of one sender's writes in one log entry
// share a list row. A large outcome gets a separate row, so that a search for a different outcome does not
// have to read it:
//
//	OutcomeRow │ period u32 │ 'l' │ sender u64 │ block u32 │ version u32  ─►  place u16 │ length u8 │ outcome │ …
//	OutcomeRow │ period u32 │ 'o' │ sender u64 │ block u32 │ place u32    ─►  outcome
//
// In these keys, "block" is the high bits of the ID's sequence number, and "place" is the low bits. An encoded
// outcome starts with the ID's owner, a u32. For a plain success at the row's version, nothing follows the owner;
// if the ID has no owner either, the encoded outcome is empty.
//
// period is the time window in which the ID expires, and the row expires at the end of that window. The keys
// are too short to contain a slot, so after a split both shards keep all rows.

// OutcomeRow is the kind of row that stores the outcomes of writes with IDs.
const OutcomeRow TxnRow = 'i'

const (
	placeBits  = 10 // log2 of the IDs per block; limits the search for an outcome
	periodBits = 6  // log2 of a period's length in seconds
	// outcomeApart is a special length in a list item. It means that the outcome is stored in a separate row.
	outcomeApart = 0xFF
	ownerLen     = 4
	listItemLen  = 3
	listedTag    = 'l'
	apartTag     = 'o'
	// searchCost is the fixed cost that a search for an outcome charges towards maxMade, in addition to the
	// rows it reads.
	searchCost = 4 << 10
	// maxIdleLists is the maximum number of lists that an Applier keeps for reuse by the next log entry.
	maxIdleLists = 64
)

// An idBlock is a range of one sender's write IDs whose outcomes are stored under a common key prefix.
type idBlock struct {
	sender         uint64
	period, number uint32
}

func blockOf(id kv.WriteID) (b idBlock, place uint16) {
	return idBlock{id.Sender, record.SecondsAt(id.UntilMS()) >> periodBits, uint32(id.Sequence >> placeBits)}, uint16(id.Sequence % (1 << placeBits))
}

func appendPeriod(dst []byte, period uint32) []byte {
	return binary.BigEndian.AppendUint32(append(append(dst, engine.TxnPrefix...), byte(OutcomeRow)), period)
}

func (b idBlock) appendPrefix(dst []byte, tag byte) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(append(appendPeriod(dst, b.period), tag), b.sender), b.number)
}

func (b idBlock) appendKey(dst []byte, tag byte, last uint32) []byte {
	return binary.BigEndian.AppendUint32(b.appendPrefix(dst, tag), last)
}

// outcomeLists collects the outcome lists of the current log entry.
type outcomeLists struct {
	lists   []outcomeList
	indexOf map[idBlock]int
	stored  blockSummaries // summaries of the rows written by earlier entries
}

type outcomeList struct {
	idBlock
	version uint64
	items   []byte
}

// of returns the outcome list for block b. If the block has no list yet, it creates one with the given version.
func (l *outcomeLists) of(b idBlock, version uint64) *outcomeList {
	n := len(l.lists)
	if n > 0 && l.lists[n-1].idBlock == b {
		return &l.lists[n-1]
	}
	if i, ok := l.indexOf[b]; ok {
		return &l.lists[i]
	}
	if l.indexOf == nil {
		l.indexOf = map[idBlock]int{}
	}
	var spare []byte
	if n < cap(l.lists) {
		spare = l.lists[:n+1][n].items[:0]
	}
	l.indexOf[b], l.lists = n, append(l.lists, outcomeList{b, version, spare})
	return &l.lists[n]
}

func (o *op) addOutcome(id kv.WriteID, out *kv.Outcome) {
	b, place := blockOf(id)
	l := o.outcomes.of(b, o.version)
	l.items = append(binary.BigEndian.AppendUint16(l.items, place), 0)
	at, plain := len(l.items), out.Version == l.version && out.Plain()
	if !plain || id.Owner != 0 {
		l.items = binary.BigEndian.AppendUint32(l.items, id.Owner)
	}
	if !plain {
		l.items = appendOutcome(l.items, out)
	}
	if l.items[at-1] = byte(min(len(l.items)-at, outcomeApart)); l.items[at-1] == outcomeApart {
		o.putOutcomes(b, apartTag, uint32(place), out.Version, l.items[at:])
		l.items = l.items[:at]
	}
}

func (o *op) putOutcomes(b idBlock, tag byte, last uint32, version uint64, value []byte) {
	k := o.run.keep(func(dst []byte) []byte { return b.appendKey(dst, tag, last) })
	o.putRow(k, o.run.clone(value), record.Header{Expire: (b.period + 1) << periodBits, Index: version, WriteTimeMS: o.stampMS})
}

// storeOutcomes writes the outcome lists at the end of a log entry, and resets them.
func (o *op) storeOutcomes() {
	l, held := &o.outcomes, 0
	for i := range l.lists {
		list := &l.lists[i]
		o.putOutcomes(list.idBlock, listedTag, uint32(list.version), list.version, list.items)
		l.stored.addRow(list.idBlock, list.items)
		held += cap(list.items)
	}
	clear(l.indexOf)
	if l.lists = l.lists[:0]; cap(l.lists) > maxIdleLists || held > maxIdleRecord {
		*l = outcomeLists{stored: l.stored}
	}
}

// findOutcome looks up the stored outcome of id. The ID must have passed timely, which guarantees that its
// rows have not expired.
func (o *op) findOutcome(id kv.WriteID) (out kv.Outcome, exists bool, err error) {
	b, place := blockOf(id)
	var item []byte
	item, out.Version, err = o.findItem(b, place)
	if item == nil || err != nil {
		return kv.Outcome{}, false, err
	}
	prefix, encoded := b.appendPrefix(nil, listedTag), item[listItemLen:]
	if item[listItemLen-1] == outcomeApart {
		rec, ok, err := o.unresolved(b.appendKey(nil, apartTag, uint32(place)))
		if !ok {
			return out, false, cmp.Or(err, corrupt("outcome", prefix, kv.ErrMalformed))
		}
		encoded = rec.value
	}
	if len(encoded) >= ownerLen {
		if owner := binary.BigEndian.Uint32(encoded); owner != id.Owner && owner != 0 && id.Owner != 0 {
			return kv.Outcome{Refusal: kv.ErrIDTaken}, true, nil
		}
		encoded = encoded[ownerLen:]
	}
	if out.Repeated = true; len(encoded) > 0 {
		if err := decodeOutcome(&out, encoded); err != nil {
			return out, false, corrupt("outcome", prefix, err)
		}
	}
	return out, true, nil
}

// findItem returns the list item for the given position in block b, and the version of its list. It returns
// nil if there is no such item.
func (o *op) findItem(b idBlock, place uint16) (item []byte, version uint64, err error) {
	o.made += searchCost
	if i, ok := o.outcomes.indexOf[b]; ok {
		list := &o.outcomes.lists[i]
		o.made += listCost(list.items)
		if item := itemAt(list.items, place); item != nil {
			return item, list.version, nil
		}
	}
	if known := o.outcomes.stored[b]; known != nil && !known.has(place) {
		o.made += known.cost
		return nil, 0, nil
	}
	prefix, seen := b.appendPrefix(nil, listedTag), new(blockSummary)
	rows := engine.IterOptions{Lower: prefix, Upper: key.Successor(prefix)}
	err = o.walkRows(rows, func(_ []byte, rec found) (bool, error) {
		seen.addRow(rec.value)
		item, version = bytes.Clone(itemAt(rec.value, place)), rec.Index
		return item == nil, nil
	})
	o.made += seen.cost
	if item == nil && err == nil { // all rows were read, so the summary is complete
		o.outcomes.stored.keep(b, seen)
	}
	return item, version, err
}

// listCost returns the cost, in bytes, of searching one list of write outcomes. The cost counts towards maxMade,
// the byte budget of a log entry.
func listCost(items []byte) int { return overhead + len(items) }

func firstItemLen(items []byte) int {
	return min(listItemLen+int(items[listItemLen-1]%outcomeApart), len(items))
}

// itemAt returns the item in items for the given position in the block, or nil if there is none.
func itemAt(items []byte, place uint16) []byte {
	for len(items) >= listItemLen {
		end := firstItemLen(items)
		if binary.BigEndian.Uint16(items) == place {
			return items[:end]
		}
		items = items[end:]
	}
	return nil
}

// dropOutcomes cleans up stored outcomes after the shard's clock has moved from beforeMS. Compactions
// normally drop expired outcomes. While duplication or a deferred rule prevents compactions from dropping
// expired rows, dropOutcomes deletes each period's rows when the period ends.
func (o *op) dropOutcomes(beforeMS uint64) {
	if o.stampMS < beforeMS || o.nowSec>>periodBits != record.SecondsAt(beforeMS)>>periodBits {
		o.outcomes.stored = nil
	}
	switch period := o.nowSec >> periodBits; {
	case o.stampMS < beforeMS:
		o.setIDMarks(IDMarks{min(o.state.IDs.RetriedMS, o.stampMS+kv.MaxIDAheadMS), o.stampMS})
	case period > record.SecondsAt(beforeMS)>>periodBits && o.state.PurgeSec() < o.nowSec:
		o.batch.DeleteRange(appendPeriod(nil, 0), appendPeriod(nil, period))
	}
}
