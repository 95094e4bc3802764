package txn

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// skewSec is the assumed maximum clock skew between the servers of the source cluster.
const skewSec = 10

// Errors that explain why Arrivals cannot determine which transactions are torn.
var (
	ErrNoNotes = errors.New(
		"the table has no transaction metadata from a duplication: nothing was sent to it for a week, " +
			"it was restored to a point in time, or this cluster was at release level 0")
	ErrNotReported = errors.New("not all of its shards have reported their transactions here within the last 23 hours: " +
		"it was still being copied, is at release level 0, sends through a third table, or the marks are no longer kept")
	ErrUnmarked = errors.New("changes arrived without the marks of their transactions, as in a full copy, and some " +
		"source shards have not yet advanced beyond these changes")
)

// Arrivals finds torn transactions, which are transactions that may have been only partly duplicated from
// another table. The zero value is ready to use. Use it in three steps:
//
//   - Call Take for each note in the range ProgressNotes, from every shard of the receiving table.
//   - Call Marks, and then call Take for each note in the range that Marks returns.
//   - Call Torn.
//
// A transaction is complete if as many of its records have arrived as its commit lists. It is also complete if
// every shard of the source table has reported a settled time (see SettledNote) after the transaction's
// deadline.
type Arrivals struct {
	senders map[uint64]*progress
	txns    map[arrivalID]*arrival
}

// progress is the duplication progress of one source table, according to the notes.
type progress struct {
	unmarkedMS uint64
	settledMS  []uint64 // indexed by slot
	openSec    uint32   // transactions with an earlier deadline are complete
}

type arrivalID struct{ sender, id uint64 }

type arrival struct {
	deadline uint32
	listed   int             // number of records in the commit; 0 until the commit arrives
	records  map[string]bool // by stored key: whether the write has arrived
	partial  map[string]bool // by stored key: whether only part of the write has arrived
}

// Torn is a transaction that has changed some records in this table, while its changes to others may be
// missing.
type Torn struct {
	ID uint64
	// Arrived lists the stored keys of all records that the transaction has changed in this table. Missing
	// lists the records that it is known to have locked but has not changed here. In a table of the records
	// model, each entry is a slot followed by a hash key. A large hash key is in both lists while its changes
	// are still arriving.
	Arrived, Missing []string
	// AllNamed is true if Arrived and Missing together list all of the transaction's records. Otherwise there
	// may be more missing records, for which nothing has arrived.
	AllNamed bool
}

// Take processes one note from the shard that holds the given slots. Errors wrap ErrMalformed.
func (a *Arrivals) Take(shard key.Slots, name, value []byte) error {
	if a.senders == nil {
		a.senders, a.txns = map[uint64]*progress{}, map[arrivalID]*arrival{}
	}
	switch {
	case len(value) == 8 && len(name) == progressNameLen && (name[0] == unmarkedNote || name[0] == settledNote):
		a.takeProgress(shard, name, binary.BigEndian.Uint64(value))
	case len(value) >= 8 && len(name) == markNameLen && name[0] == markNote:
		a.takeMark(shard, name, binary.BigEndian.Uint64(value), value[8:])
	default:
		return fmt.Errorf("%w: note %x", ErrMalformed, name)
	}
	return nil
}

// HasSenders reports whether the progress notes mention any source table.
func (a *Arrivals) HasSenders() bool { return len(a.senders) > 0 }

func (a *Arrivals) takeProgress(shard key.Slots, name []byte, ms uint64) {
	be := binary.BigEndian
	sender := be.Uint64(name[1:])
	p := a.senders[sender]
	if p == nil {
		p = &progress{settledMS: make([]uint64, key.SlotCount)}
		a.senders[sender] = p
	}
	if name[0] == unmarkedNote {
		p.unmarkedMS = max(p.unmarkedMS, ms)
		return
	}
	// A note written before a split also covers slots that now belong to another shard. Skip those slots.
	for slot := max(be.Uint32(name[9:]), shard.From); slot < min(be.Uint32(name[13:]), shard.To, key.SlotCount); slot++ {
		p.settledMS[slot] = max(p.settledMS[slot], ms)
	}
}

func (a *Arrivals) takeMark(shard key.Slots, name []byte, records uint64, hashKey []byte) {
	be := binary.BigEndian
	id, step, stored := arrivalID{be.Uint64(name[5:]), be.Uint64(name[13:])}, feed.Step(name[21]), name[22:]
	if !shard.Owns(stored) {
		return
	}
	if len(hashKey) > 0 {
		stored = slices.Concat(stored[:key.SlotLen], hashKey)
	}
	t := a.txns[id]
	if t == nil {
		t = &arrival{records: map[string]bool{}, partial: map[string]bool{}}
		a.txns[id] = t
	}
	t.deadline = max(t.deadline, be.Uint32(name[1:]))
	if step == feed.Committed {
		t.listed = int(records)
	} else {
		t.records[string(stored)] = t.records[string(stored)] || step == feed.RolledForward
	}
	if step == feed.RolledForward {
		t.partial[string(stored)] = records == partly
	}
}

// Marks returns the range of names of the notes that must be passed to Take before Torn is called. The nowMS
// argument is the current time in the receiving cluster. If the stored notes are not sufficient to find partly
// duplicated transactions, the error wraps ErrNoNotes, ErrNotReported or ErrUnmarked.
func (a *Arrivals) Marks(nowMS uint64) (from, to []byte, err error) {
	if len(a.senders) == 0 {
		return nil, nil, ErrNoNotes
	}
	oldest := uint32(math.MaxUint32)
	for _, sender := range slices.Sorted(maps.Keys(a.senders)) {
		p := a.senders[sender]
		settled := slices.Min(p.settledMS)
		switch {
		case settled == 0 || settled+KeepSettledSec*1000 < nowMS:
			return nil, nil, fmt.Errorf("sending table %016x: %w", sender, ErrNotReported)
		case settled <= p.unmarkedMS+skewSec*1000:
			at := time.UnixMilli(int64(p.unmarkedMS)).UTC().Format(time.RFC3339)
			return nil, nil, fmt.Errorf("sending table %016x, up to %s: %w", sender, at, ErrUnmarked)
		}
		p.openSec = uint32(max(int64(settled/1000)-key.EpochUnix-skewSec, 0))
		oldest = min(oldest, p.openSec)
	}
	// A shard with a slow clock may have given its lock an earlier deadline than the other shards did.
	return marksFrom(oldest - min(oldest, skewSec)), []byte{markNote + 1}, nil
}

// Torn returns the transactions that are not known to be complete, sorted by ID.
func (a *Arrivals) Torn() []Torn {
	var all []Torn
	for id, t := range a.txns {
		if p := a.senders[id.sender]; p != nil && t.deadline < p.openSec {
			continue
		}
		torn := Torn{ID: id.id, AllNamed: t.listed > 0 && len(t.records) >= t.listed}
		for _, stored := range slices.Sorted(maps.Keys(t.records)) {
			if t.records[stored] {
				torn.Arrived = append(torn.Arrived, stored)
			}
			if !t.records[stored] || t.partial[stored] {
				torn.Missing = append(torn.Missing, stored)
			}
		}
		if len(torn.Arrived) > 0 && (!torn.AllNamed || len(torn.Missing) > 0) {
			all = append(all, torn)
		}
	}
	slices.SortFunc(all, func(x, y Torn) int { return cmp.Compare(x.ID, y.ID) })
	return all
}
