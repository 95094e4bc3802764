package apply

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// txn applies a transaction within one hash key. If all conditions hold it runs w.Then; otherwise
// it runs w.Else and the status is Unmet. With status Invalid, for a condition that cannot be
// evaluated or a branch that is too large, nothing has been written.
func (o *op) txn(w *kv.Txn, out *kv.Outcome) error {
	for i := range w.If {
		rec, exists, err := o.lookup(o.keyOf(w.HashKey, w.If[i].SortKey))
		if err != nil {
			return err
		}
		if s := holds(&w.If[i], rec, exists); s != kv.OK {
			out.Status = s
			break
		}
	}
	branch := w.Then
	switch out.Status {
	case kv.Unmet:
		branch = w.Else
	case kv.Invalid:
		return nil
	}
	if fits, err := o.fits(w.HashKey, branch); !fits {
		out.Status = kv.Invalid
		return err
	}
	for i := range branch {
		o.told.add(o.slot)
		if err := o.txnStep(w.HashKey, &branch[i], out); err != nil {
			return err
		}
	}
	return nil
}

// txnStep applies one mutation of a kv.Txn, which sees the effects of those before it. It is
// unrelated to kv.TxnStep, for which see transact.
func (o *op) txnStep(hashKey []byte, m *kv.Mutation, out *kv.Outcome) error {
	k := o.keyOf(hashKey, m.SortKey)
	switch m.Kind {
	case kv.KindPut:
		o.store(k, m.Value, m.Expire)
	case kv.KindRemove:
		o.erase(k)
	case kv.KindRemoveRange:
		return o.walk(k, o.rangeEnd(hashKey, m), false, func(k []byte, _ found) (bool, error) {
			o.erase(o.run.keep(func(b []byte) []byte { return append(b, k...) }))
			return true, nil
		})
	case kv.KindExpire:
		rec, exists, err := o.lookup(k)
		if err != nil || !exists {
			return err
		}
		o.store(k, o.run.keep(func(b []byte) []byte { return append(b, rec.value...) }), m.Expire)
	case kv.KindGet:
		rec, exists, err := o.lookup(k)
		if err != nil {
			return err
		}
		got := kv.Got{Exists: exists}
		if exists {
			got.Record = kv.Record{Value: bytes.Clone(rec.value), Expire: rec.expire, Version: rec.index, WriteTimeMS: rec.timeMS}
		}
		out.Got = append(out.Got, got)
	}
	return nil
}

// rangeEnd is the stored key below which a KindRemoveRange removes.
func (o *op) rangeEnd(hashKey []byte, m *kv.Mutation) []byte {
	if len(m.Value) == 0 {
		return key.Successor(o.keyOf(hashKey, nil))
	}
	return o.keyOf(hashKey, m.Value)
}
