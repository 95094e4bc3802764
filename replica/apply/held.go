package apply

import (
	"bytes"
	"encoding/binary"
	"maps"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// Every read and write in a table that uses the records model must check whether its hash key is locked. A shard
// has few locks and transaction monitors, so they are kept in memory as well as in their rows. A shard that has
// never had a lock or monitor does not search for such rows when it loads.

// An Attempt identifies one attempt to run a transaction, and holds the parameters that its steps need; see
// kv.KeyStep.
type Attempt struct {
	ID       uint64
	Home     uint16
	Deadline uint32
}

// Held describes a transaction's lock on a hash key, without the pending writes. The zero value means no
// lock.
type Held struct {
	Attempt
	HoldSec uint8
	Writes  bool
}

// Decided describes a transaction monitor, the row that records whether an attempt committed or aborted, in a
// table that uses the records model. The zero value means no monitor.
type Decided struct {
	Attempt
	State    txn.State
	HashKeys [][]byte
}

// Transactions holds a shard's locks, keyed by hash key, and its transaction monitors, keyed by attempt ID.
type Transactions struct {
	Locks    map[string]Held
	Monitors map[uint64]Decided
}

// TransactionNews lists the changes to a shard's Transactions. A zero value in either map means that the lock
// or monitor was removed.
type TransactionNews struct {
	Transactions
	// All is set if the maps are a complete list rather than a delta. A missing lock or monitor has not
	// necessarily ended: it may now belong to another shard.
	All bool
}

// transactions is the Applier's in-memory index of its lock and monitor rows.
type transactions struct {
	Transactions
	loaded bool
	news   TransactionNews
	slots  []uint16 // see TakeChangedSlots
	// effects caches the encoded pending writes of some locks, which saves a read when the lock is rolled
	// forward. The cache may differ between replicas.
	effects map[string][]byte
}

// These constants limit transactions.effects to 1 MB. Caching a larger lock would gain little, because
// applying its writes takes longer than reading them.
const (
	maxKeptLocks       = 1 << 10
	maxKeptEffectBytes = 1 << 10
)

// transactsKey is the key of a row that exists if State.Transacts is set.
var transactsKey = internalKey("transacts")

// LoadTransactions loads the shard's transaction locks and monitors from storage. A monitor is the row that
// records a transaction's outcome. Calling this method is optional: if they have not been loaded, the first call
// of Apply loads them.
func (a *Applier) LoadTransactions(storage Storage) error {
	t := &a.txns
	*t = transactions{loaded: true, news: TransactionNews{All: true}}
	if !a.state.Transacts {
		return nil
	}
	o := op{Applier: a, storage: storage}
	err := o.eachRow(LockRow, func(_ []byte, rec found) error {
		l, err := txn.DecodeLock(rec.value)
		if err == nil && l.Key != nil {
			t.setLock(l.Key.HashKey, heldOf(&l))
		}
		return err
	})
	if err != nil {
		return err
	}
	return o.eachRow(MonitorRow, func(name []byte, rec found) error {
		m, err := txn.DecodeMonitor(rec.value)
		if err == nil && m.Key != nil {
			t.setMonitor(binary.BigEndian.Uint16(name), &m)
		}
		return err
	})
}

// eachRow calls visit for each row of the given kind in the shard's slots. An error from visit is reported as
// corruption.
func (o *op) eachRow(kind TxnRow, visit func(name []byte, rec found) error) error {
	lower, upper := kind.Bounds(o.state.Slots)
	return o.walkRows(engine.IterOptions{Lower: lower, Upper: upper}, func(k []byte, rec found) (bool, error) {
		if err := visit(k[len(k)-engine.IndexedLen:], rec); err != nil {
			return false, corrupt("row of a transaction", k, err)
		}
		return true, nil
	})
}

// TakeTransactionNews returns the changes to locks and monitors since the previous call, or nil if there are
// none.
func (a *Applier) TakeTransactionNews() *TransactionNews {
	t := &a.txns
	if !t.news.All && len(t.news.Locks)+len(t.news.Monitors) == 0 {
		return nil
	}
	news := t.news
	if t.news = (TransactionNews{}); news.All {
		news.Transactions = Transactions{maps.Clone(t.Locks), maps.Clone(t.Monitors)}
	}
	return &news
}

// TakeChangedSlots returns the slots in which transactions have changed records since the previous call. The
// slice is valid until the next entry is applied.
func (a *Applier) TakeChangedSlots() []uint16 {
	slots := a.txns.slots
	a.txns.slots = slots[:0]
	return slots
}

func heldOf(l *txn.Lock) Held {
	return Held{Attempt{l.ID, l.Key.Home, l.Deadline}, l.Key.HoldSec, l.Key.Writes}
}

func (t *transactions) setLock(hashKey []byte, h Held) {
	k := string(hashKey)
	delete(t.effects, k)
	if enter(&t.news.Locks, k, h); h == (Held{}) {
		delete(t.Locks, k)
	} else {
		enter(&t.Locks, k, h)
	}
}

// keepEffects caches a lock's encoded pending writes if there is room, and takes ownership of the slice. Call
// it after setLock, which clears the cached value.
func (t *transactions) keepEffects(hashKey, effects []byte) {
	if len(hashKey)+len(effects) <= maxKeptEffectBytes && len(t.effects) < maxKeptLocks {
		enter(&t.effects, string(hashKey), effects)
	}
}

func (t *transactions) setMonitor(home uint16, m *txn.Monitor) {
	d := Decided{Attempt: Attempt{m.ID, home, m.Deadline}, State: m.State}
	for _, k := range m.Key.HashKeys {
		d.HashKeys = append(d.HashKeys, bytes.Clone(k))
	}
	enter(&t.Monitors, m.ID, d)
	enter(&t.news.Monitors, m.ID, d)
}

func (t *transactions) endMonitor(id uint64) {
	delete(t.Monitors, id)
	enter(&t.news.Monitors, id, Decided{})
}

func enter[K comparable, V any](m *map[K]V, k K, v V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[k] = v
}

// confine removes the locks and monitors that a split has moved to another shard.
func (t *transactions) confine(slots key.Slots) {
	maps.DeleteFunc(t.Locks, func(hashKey string, _ Held) bool { return !slots.Has(key.SlotOf(key.Hash([]byte(hashKey), nil))) })
	maps.DeleteFunc(t.Monitors, func(_ uint64, d Decided) bool { return !slots.Has(d.Home) })
	t.news.All, t.effects = true, nil
}

// noteTransacts records that the shard has been used for transactions. It sets State.Transacts, and stores that
// flag in the write batch.
func (o *op) noteTransacts() {
	if !o.state.Transacts {
		o.state.Transacts = true
		o.batch.PutHeader(transactsKey, record.Header{}, nil)
	}
}

// mustWait reports whether w is blocked, either because another transaction has locked one of its hash keys
// or by a deferred rule.
func (o *op) mustWait(w kv.Write) bool {
	var own uint64
	if s, ok := w.(*kv.KeyStep); ok {
		own = s.ID
	}
	locks := o.txns.Locks
	return o.state.Deferred.HoldUp(w, o.state.Slots, o.level) || kv.AnyHashKey(w, func(hashKey []byte) bool {
		h, locked := locks[string(hashKey)]
		return locked && (own == 0 || h.ID != own)
	})
}
