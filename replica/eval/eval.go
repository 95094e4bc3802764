// Package eval defines the semantics of writes to tables of model records: conditions, increments, the expiry
// that a record is stored with, and which records are visible. Package object does the same for Redis
// operations.
//
// The package has no storage engine and no clock. An [Evaluator] works on a [Store], which is either a shard
// that is modified immediately or a [Buffer] whose changes can be rolled back. Apply, dry runs, Redis scripts
// and package fakekv all use it.
//
// Replaying the log must always give the same results, so the behaviour of this package is part of the log
// format. Any change to it needs a new rule in [Rules].
package eval

import (
	"bytes"
	"strconv"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/object"
)

// A Store provides the records of one hash key, addressed by sort key.
type Store interface {
	// Get returns a record if it is live in the current second. The result is valid until the next call.
	Get(sortKey []byte) (r object.Record, found bool, err error)
	// Change applies an effect. It retains the effect's byte slices.
	Change(e txn.Effect) error
	// KeyExpiry returns the hash key's expiry, as stored in its first live field, or 0 if it has none.
	KeyExpiry() (ms uint64, err error)
	// Moment returns the current Moment. A call of Change may advance it.
	Moment() Moment
}

// An Evaluator runs conditions and mutations against a Store. Its methods return errors only from the Store.
type Evaluator struct {
	Store Store
	Rules Rules
	// Meter, if not nil, limits the amount of work.
	Meter *Meter
	// Decoded, if not nil, caches expressions.
	Decoded *Decoded
	// FilterWork is the Meter.Work used by the last call of Branch if its conditions included a filter, and
	// otherwise 0.
	FilterWork int

	hashKey  []byte // needed to evaluate filters
	maxValue int    // value size limit for patches, if the write sets one for all mutations
	sums     arena
}

var tooMuch = kv.Verdict{Status: kv.Invalid, Fault: object.TooMuch}

// Test evaluates the conditions in order, and returns the verdict for the first one that fails.
func (e *Evaluator) Test(conditions []kv.Condition) (kv.Verdict, error) {
	for i, c := range conditions {
		rec, exists, err := e.Store.Get(c.SortKey)
		if err != nil || !e.Meter.spend(len(rec.Value)) {
			return tooMuch, err
		}
		if c.Test == kv.IfMatch {
			switch status, err := e.match(&c, &rec, exists); status {
			case kv.Invalid:
				return tooMuch, err
			case kv.Unmet:
				return kv.Verdict{Status: status, Index: i}, nil
			}
			continue
		}
		c.Decimal = c.Decimal || e.Rules.Has(DecimalConditions)
		switch status := holds(&c, &rec, exists); status {
		case kv.Invalid:
			return kv.Verdict{Status: status, Index: i, Fault: object.NotInteger}, nil
		case kv.Unmet:
			return kv.Verdict{Status: status, Index: i}, nil
		}
	}
	return kv.Verdict{}, nil
}

// Do applies the mutations in order, and appends the results of gets and increments to *got. It stops at the
// first failure, which can only come from an increment, a patch or the Meter's limits. Changes made before the
// failure remain in the Store.
func (e *Evaluator) Do(mutations []kv.Mutation, got *[]kv.Got) (kv.Verdict, error) {
	for i := range mutations {
		fault, err := e.mutate(&mutations[i], got)
		if fault == object.None && (e.Meter.exhausted() || e.Meter.tooManyRanges()) {
			fault = object.TooMuch
		}
		if err != nil || fault != object.None {
			return kv.Verdict{Status: kv.Invalid, Index: i, Fault: fault}, err
		}
	}
	return kv.Verdict{}, nil
}

// Mutate applies w if its condition holds.
func (e *Evaluator) Mutate(w *kv.Mutate, out *kv.Outcome) error {
	if w.If.Test != kv.NoTest {
		rec, exists, err := e.Store.Get(w.If.SortKey)
		if w.If.Show {
			out.Shown = kv.Shown{Asked: true, Exists: exists, Value: bytes.Clone(rec.Value)}
		}
		out.Status = holds(&w.If, &rec, exists)
		if err != nil || out.Status != kv.OK {
			return err
		}
	}
	_, err := e.Do(w.Mutations, nil)
	return err
}

// Branch tests the conditions of w, and returns the mutations to apply: w.Then or w.Else. It returns none if
// the status is Invalid.
func (e *Evaluator) Branch(w *kv.Txn) ([]kv.Mutation, kv.Status, error) {
	v, err := e.testTxn(w)
	switch v.Status {
	case kv.OK:
		return w.Then, v.Status, err
	case kv.Unmet:
		return w.Else, v.Status, err
	}
	return nil, v.Status, err
}

// testTxn tests the conditions of w. It enforces the work limit only if the conditions include a filter. Other
// conditions must stay unlimited, because logs written by earlier releases may contain arbitrarily expensive
// ones.
func (e *Evaluator) testTxn(w *kv.Txn) (kv.Verdict, error) {
	if e.FilterWork = 0; !kv.HasFilter(w.If) {
		return e.Test(w.If)
	}
	metered := Evaluator{Store: e.Store, Rules: e.Rules, Meter: new(Meter), Decoded: e.Decoded, hashKey: w.HashKey}
	v, err := metered.Test(w.If)
	e.FilterWork = metered.Meter.Work
	return v, err
}

// Add applies the increment w to the record with the given sort key.
func (e *Evaluator) Add(sortKey []byte, w *kv.Add, out *kv.Outcome) error {
	rec, exists, err := e.Store.Get(sortKey)
	if err != nil {
		return err
	}
	var fault object.Fault
	out.Sum, fault = add(rec.Value, w.Delta, e.Rules.Has(DecimalSums))
	if fault != object.None {
		out.Status = kv.Invalid
		return nil
	}
	_, err = e.put(sortKey, e.text(out.Sum), lifetime{expire: w.Expire}, exists && w.KeepExpire, rec.Expiry)
	return err
}

func (e *Evaluator) mutate(m *kv.Mutation, got *[]kv.Got) (fault object.Fault, err error) {
	var rec object.Record
	exists := false
	if m.Reads() {
		rec, exists, err = e.Store.Get(m.SortKey)
		if err != nil {
			return fault, err
		}
		e.Meter.spend(itemCost + len(rec.Value))
	}
	switch m.Kind {
	case kv.KindPut:
		_, err = e.put(m.SortKey, m.Value, lifetimeOf(m), exists, rec.Expiry)
	case kv.KindRemove, kv.KindRemoveRange:
		err = e.Store.Change(txn.Effect{Kind: m.Kind, SortKey: m.SortKey, Value: m.Value})
	case kv.KindExpire:
		if exists {
			_, err = e.put(m.SortKey, bytes.Clone(rec.Value), lifetimeOf(m), false, rec.Expiry)
		}
	case kv.KindPatch:
		return e.patch(m, &rec, exists)
	case kv.KindGet:
		rec.Value = bytes.Clone(rec.Value)
		*got = append(*got, gotOf(rec, exists))
	case kv.KindAdd:
		sum, fault := add(rec.Value, m.Delta, e.Rules.Has(DecimalSums))
		if fault != object.None {
			return fault, nil
		}
		keeps := m.KeepExpiry || lifetimeOf(m) == lifetime{}
		effect, err := e.put(m.SortKey, e.text(sum), lifetimeOf(m), exists && keeps, rec.Expiry)
		*got = append(*got, gotOf(recordOf(&effect, e.Store.Moment().NowMS), true))
		return fault, err
	}
	return fault, err
}

func (e *Evaluator) text(sum int64) []byte {
	var digits [20]byte
	return e.sums.clone(strconv.AppendInt(digits[:0], sum, 10))
}

func gotOf(r object.Record, exists bool) kv.Got {
	return kv.Got{Exists: exists, Record: kv.Record{Value: r.Value, Expire: headerWith(r.Expiry).Expire, Version: r.Version, WriteTimeMS: r.WriteTimeMS}}
}

// An arena allocates small copies from larger chunks, to save allocations. It never overwrites a copy.
type arena []byte

func (a *arena) clone(b []byte) []byte {
	const chunk = 512
	if len(b) > cap(*a)-len(*a) {
		*a = make(arena, 0, max(len(b), chunk))
	}
	n := len(*a)
	*a = append(*a, b...)
	return (*a)[n:len(*a):len(*a)]
}
