package apply

import (
	"strconv"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
)

// write carries out one operation on records.
//
// Three outcomes mean that it was not attempted: Foreign, if the shard does not own its keys;
// Postponed, if the entry has used up its memory budget; and Waits, if its hash key is locked or the feed
// is owed earlier changes of it. In the last two cases the leader queues the write again.
func (o *op) write(encoded []byte) (out kv.Outcome, err error) {
	w, err := o.decoder.Decode(encoded)
	if err != nil {
		return out, err
	}
	if !o.owns(w) {
		return kv.Outcome{Foreign: true}, nil
	}
	if (o.state.Deferred != nil || len(o.txns.Locks) > 0) && o.mustWait(w) {
		return kv.Outcome{Waits: true}, nil
	}
	if o.made > maxMade && amplifies(w) {
		return kv.Outcome{Postponed: true}, nil
	}
	if o.restamp || o.told.some && o.outdatesTold(w) {
		if err := o.nextVersion(); err != nil {
			return out, err
		}
	}
	out.Version, o.heritage = o.version, heritage{}
	err = o.dispatch(w, &out)
	o.ahead.focus(nil)
	return out, err
}

// dispatch applies a decoded write. It does not know the table's model; that a write fits it has
// been checked before it was proposed.
func (o *op) dispatch(w kv.Write, out *kv.Outcome) (err error) {
	switch w := w.(type) {
	case *kv.Put:
		o.store(w.Key, w.Value, w.Expire)
	case *kv.Remove:
		o.erase(w.Key)
	case *kv.Add:
		err = o.add(w, out)
	case *kv.Mutate:
		err = o.mutate(w, out)
	case *kv.Txn:
		err = o.txn(w, out)
		out.Version = o.version // a deferred rule takes a new one
	case *kv.Edit:
		err = o.edit(w, out)
		out.Version = o.version
	case *kv.Operate:
		err = o.operate(w, out)
	case *kv.TxnStep:
		err = o.transact(w, out)
	case *kv.KeyStep:
		err = o.keyStep(w, out)
	case *kv.Update:
		err = o.update(w, out)
	case *kv.Wipe:
		err = o.wipe(w, out)
	case *kv.Duplicate:
		before := o.stampMS
		err = o.duplicate(w, out)
		o.restamp = o.stampMS > before
	case *kv.Drop:
		o.drop(w, out)
		err = o.dropProvisional()
	case *kv.Index:
		err = o.index(w, out)
	}
	return err
}

// add increments a counter, which is stored as decimal text. An absent or empty record counts as 0.
func (o *op) add(w *kv.Add, out *kv.Outcome) error {
	rec, exists, err := o.lookup(w.Key)
	if err != nil {
		return err
	}
	if out.Sum, out.Status = add(rec.value, w.Delta, parserFor(w.Decimal)); out.Status != kv.OK {
		return nil
	}
	text := o.run.keep(func(b []byte) []byte { return strconv.AppendInt(b, out.Sum, 10) })
	switch {
	case !exists || !w.KeepExpire:
		o.store(w.Key, text, w.Expire)
	case o.keepsExact(&rec):
		o.putExact(w.Key, text, rec.Exact)
	default:
		o.store(w.Key, text, rec.Expire)
	}
	return nil
}

// keepsExact reports whether a counter that keeps its expiry does so to the millisecond.
func (o *op) keepsExact(rec *found) bool {
	return rec.Exact != object.Expiry{} && !rec.Exact.Over(o.stampMS)
}

// add adds delta to a stored number. The status is Invalid if the value is not an integer, with
// result 0, or if the sum overflows, with the old number as the result.
func add(stored []byte, delta int64, parse integerParser) (int64, kv.Status) {
	if len(stored) == 0 {
		return delta, kv.OK
	}
	old, ok := parse(stored)
	if !ok {
		return 0, kv.Invalid
	}
	sum := old + delta
	if (sum > old) != (delta > 0) {
		return old, kv.Invalid
	}
	return sum, kv.OK
}

// mutate applies the puts and removes of w in order, or none of them if its condition does not
// hold.
func (o *op) mutate(w *kv.Mutate, out *kv.Outcome) error {
	o.ahead.focus(w.HashKey)
	if w.If.Test != kv.NoTest {
		if err := o.check(w, out); err != nil || out.Status != kv.OK {
			return err
		}
	}
	for i := range w.Mutations {
		m := &w.Mutations[i]
		k := o.keyOf(w.HashKey, m.SortKey)
		if m.Kind == kv.KindRemove {
			o.erase(k)
		} else {
			o.store(k, m.Value, m.Expire)
		}
	}
	return nil
}
