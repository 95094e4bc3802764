package txn

import (
	"encoding/hex"
	"maps"
	"slices"
	"strconv"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// Tracker finds the transactions that were only partly applied at a target time. It reads the transaction marks
// in the change feeds of all shards of a table.
//
// A transaction is complete if it holds no locks at the target time and cannot have any locks that the Tracker
// has not seen. Unseen locks are ruled out once the transaction has rolled forward all records that its commit
// lists, or once its deadline has passed in every shard. The shards' clocks are not assumed to agree.
//
// A transaction is settled once it is complete and all earlier transactions that wrote the same records are
// settled. The Tracker discards the state of settled transactions.
type Tracker struct {
	// AwaitRepeats retains a transaction for one second after its last mark. The mark of a hash key is repeated
	// after each rule. Without the delay, the repeated mark would look like a second transaction that has no
	// commit.
	AwaitRepeats bool

	untilMS  uint64
	nowSec   uint32 // all marks from earlier seconds have been processed
	finished map[uint64]bool
	open     map[uint64]*tracked
	last     map[string]*tracked // by stored key: the unsettled transaction that last wrote it
}

// tracked is the state of a transaction that is not settled yet.
type tracked struct {
	id       uint64
	deadline uint32
	keepSec  uint32          // must not be settled before this second
	listed   int             // number of records in the commit; 0 until the commit is seen
	locks    map[string]bool // locks not rolled forward by the target time
	written  []string
	sinceMS  uint64 // time of the first write
	waitsFor int    // number of earlier writes by unsettled transactions that it depends on
	next     []*tracked
}

// Incomplete describes the partly applied transactions that a Tracker has found, and the transactions that
// depend on them.
type Incomplete struct {
	IDs map[uint64]bool
	// Unwritten lists additional transactions that committed, but had not written anything by the target time.
	Unwritten []uint64
	// Records lists the sorted stored keys of the records that the transactions in IDs had written, or had yet
	// to write, at the target time.
	Records []string
	// SinceMS is the time of the earliest write by any transaction in IDs.
	SinceMS uint64
	// HashKeys is true if each element of Records represents a whole hash key; see MarkKey.
	HashKeys bool
}

// Lacks reports whether the restored table is missing all changes of the committed transaction with the given
// ID.
func (in *Incomplete) Lacks(id uint64) bool {
	_, unwritten := slices.BinarySearch(in.Unwritten, id)
	return unwritten || in.IDs[id]
}

// Name formats an element of Records for display, as a quoted hash key or a hexadecimal digest.
func (in *Incomplete) Name(stored string) string {
	if _, hashKey, _, err := key.DecodeStored([]byte(stored)); in.HashKeys && err == nil {
		return strconv.Quote(string(hashKey))
	}
	return hex.EncodeToString([]byte(stored[min(key.SlotLen, len(stored)):]))
}

// NewTracker returns a Tracker for the target time untilMS. The finished argument lists the IDs of transactions
// that the Tracker ignores, because they are treated as fully applied. The locks argument describes the locks
// that already exist when tracking starts: it maps each transaction ID to the stored keys of the locked records.
func NewTracker(untilMS uint64, finished []uint64, locks map[uint64][][]byte) *Tracker {
	k := &Tracker{untilMS: untilMS, finished: map[uint64]bool{}, open: map[uint64]*tracked{}, last: map[string]*tracked{}}
	for _, id := range finished {
		k.finished[id] = true
	}
	for id, keys := range locks {
		for _, stored := range keys {
			k.note(stored, feed.Txn{ID: id, Step: feed.Locked}, 0)
		}
	}
	return k
}

// Take processes one batch. Batches must be passed in timestamp order, and may be later than the target time.
// Errors wrap feed.ErrMalformed.
func (k *Tracker) Take(batch []byte) error {
	stamp := feed.Stamp(batch)
	k.advance(stamp)
	return feed.Marks(batch, func(stored []byte, mark feed.Txn) error {
		k.note(stored, mark, stamp)
		return nil
	})
}

// End returns the result. All batches with timestamps up to horizonMS must have been passed to Take.
func (k *Tracker) End(horizonMS uint64) Incomplete {
	k.advance(horizonMS)
	for _, t := range k.open {
		t.keepSec = 0
		k.settle(t)
	}
	out := Incomplete{IDs: map[uint64]bool{}, Records: slices.Collect(maps.Keys(k.last))}
	for id, t := range k.open {
		if len(t.written) == 0 {
			if t.listed > 0 {
				out.Unwritten = append(out.Unwritten, id)
			}
			continue
		}
		if out.IDs[id] = true; out.SinceMS == 0 || t.sinceMS < out.SinceMS {
			out.SinceMS = t.sinceMS
		}
		out.Records = slices.AppendSeq(out.Records, maps.Keys(t.locks))
	}
	slices.Sort(out.Unwritten)
	slices.Sort(out.Records)
	out.Records = slices.Compact(out.Records)
	return out
}

// advance moves the current time forward, and settles the transactions that were only waiting for time to
// pass.
func (k *Tracker) advance(unixMS uint64) {
	sec := uint32(max(int64(unixMS/1000)-key.EpochUnix, 0))
	if sec <= k.nowSec {
		return
	}
	k.nowSec = sec
	for _, t := range k.open {
		k.settle(t)
	}
}

func (k *Tracker) note(stored []byte, mark feed.Txn, stampMS uint64) {
	if k.finished[mark.ID] {
		return
	}
	t := k.open[mark.ID]
	if t == nil {
		t = &tracked{id: mark.ID, locks: map[string]bool{}}
		k.open[mark.ID] = t
	}
	t.deadline = max(t.deadline, mark.Deadline)
	if k.AwaitRepeats {
		t.keepSec = k.nowSec + 2 // a rule can advance the shard's clock to the next second
	}
	switch name := string(stored); {
	case mark.Step == feed.Committed:
		t.listed = int(mark.Records)
	case mark.Step == feed.RolledBack:
		delete(t.locks, name)
	case mark.Step == feed.Locked || stampMS > k.untilMS:
		t.locks[name] = true
	case k.last[name] == t: // a hash key's mark is repeated if its changes span several batches
	default:
		delete(t.locks, name)
		if len(t.written) == 0 {
			t.sinceMS = stampMS
		}
		if before := k.last[name]; before != nil && before != t {
			before.next = append(before.next, t)
			t.waitsFor++
		}
		t.written, k.last[name] = append(t.written, name), t
	}
	k.settle(t)
}

func (k *Tracker) complete(t *tracked) bool {
	return len(t.locks) == 0 && (t.listed > 0 && len(t.written) >= t.listed || k.nowSec > t.deadline)
}

// settle discards a transaction if it is settled, and then does the same for the transactions that were
// waiting for it.
func (k *Tracker) settle(first *tracked) {
	for todo := []*tracked{first}; len(todo) > 0; {
		t := todo[len(todo)-1]
		if todo = todo[:len(todo)-1]; k.open[t.id] != t || t.waitsFor > 0 || k.nowSec < t.keepSec || !k.complete(t) {
			continue
		}
		delete(k.open, t.id)
		for _, name := range t.written {
			if k.last[name] == t {
				delete(k.last, name)
			}
		}
		for _, next := range t.next {
			next.waitsFor--
		}
		todo = append(todo, t.next...)
	}
}
