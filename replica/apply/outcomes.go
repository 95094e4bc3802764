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

// The writes that one sender has in one entry share a row, which lists their outcomes. A large outcome has a row of
// its own, so that the search for another one need not read it:
//
//	OutcomeRow │ period u32 │ 'l' │ sender u64 │ block u32 │ version u32  ─►  place u16 │ length u8 │ outcome │ …
//	OutcomeRow │ period u32 │ 'o' │ sender u64 │ block u32 │ place u32    ─►  outcome
//
// Block and place are the upper and lower bits of the id's sequence number. An outcome begins with its owner u32. A success
// at the row's version has nothing else, and without an owner it is empty.
//
// The id ends within the period, and the row expires with that. The keys are too short to have a slot, so both
// halves of a split keep all rows.

// OutcomeRow holds the outcomes of writes with ids.
const OutcomeRow TxnRow = 'i'

const (
	placeBits  = 10 // bounds the search for an outcome
	periodBits = 6  // of seconds
	// outcomeApart is the length in a list that stands for an outcome with a row of its own.
	outcomeApart = 0xFF
	ownerLen     = 4
	listItemLen  = 3
	listedTag    = 'l'
	apartTag     = 'o'
	// searchCost is what the search for an outcome counts towards maxMade, beside the rows that it reads.
	searchCost = 4 << 10
	// maxIdleLists bounds the lists that an Applier keeps for the next entry.
	maxIdleLists = 64
)

// idBlock is the ids whose outcomes lie together.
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

// outcomeLists collects the rows of the current entry.
type outcomeLists struct {
	lists   []outcomeList
	indexOf map[idBlock]int
	stored  blockSummaries // of the rows of earlier entries
}

type outcomeList struct {
	idBlock
	version uint64
	items   []byte
}

// of returns the list of a block, and begins it at a version if there is none.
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

// storeOutcomes ends the lists of an entry.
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

// findOutcome looks for the outcome of a timely id, whose rows therefore have not expired.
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

// findItem returns the item of a place with the version of its list, or nil.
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
	if item == nil && err == nil { // the walk has seen all rows
		o.outcomes.stored.keep(b, seen)
	}
	return item, version, err
}

// listCost is what the search of a list counts towards maxMade.
func listCost(items []byte) int { return overhead + len(items) }

func firstItemLen(items []byte) int {
	return min(listItemLen+int(items[listItemLen-1]%outcomeApart), len(items))
}

// itemAt returns the item of a list that has a place, or nil.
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

// dropOutcomes follows a move of the clock. Compactions drop expired outcomes, unless a duplication or a deferred rule
// holds them back. In that case each period is deleted when it ends.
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
