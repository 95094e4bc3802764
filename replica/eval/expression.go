package eval

import (
	"cmp"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/object"
)

// An expression is charged its worst-case cost before it runs, so that no expression can run past the Meter's
// limit.

// match evaluates a kv.IfMatch condition. It returns Invalid if the evaluation would exceed the Meter's
// limit.
func (e *Evaluator) match(c *kv.Condition, rec *object.Record, exists bool) (kv.Status, error) {
	f, err := e.Decoded.Filter(c.Operand)
	if err != nil {
		return kv.Invalid, err
	}
	keys := len(e.hashKey) + len(c.SortKey) // each term of the filter may search the keys
	if !e.Meter.spend(len(c.Operand) + f.Cost()*(itemCost+len(rec.Value)+f.Growth()) + expr.MaxTerms*keys) {
		return kv.Invalid, nil
	}
	if f.ReadsClock() {
		f = f.At(time.UnixMilli(int64(e.Store.Moment().NowMS)))
	}
	return met(f.Match(e.rowOf(c.SortKey, rec, exists))), nil
}

func (e *Evaluator) rowOf(sortKey []byte, rec *object.Record, exists bool) expr.Row {
	expire := headerWith(rec.Expiry).Expire
	return expr.Row{
		HashKey: e.hashKey, SortKey: sortKey, Value: rec.Value, Expire: expire, Absent: !exists,
		Former: !e.Rules.Has(TermRules),
	}
}

// patch applies a mutation of kind kv.KindPatch.
func (e *Evaluator) patch(m *kv.Mutation, rec *object.Record, exists bool) (object.Fault, error) {
	u, err := e.Decoded.Update(m.Value)
	if err != nil || !e.Meter.spend(u.Cost()*(itemCost+len(rec.Value)+len(m.Value))) {
		return object.TooMuch, err
	}
	result, fault := u.Run(e.rowOf(m.SortKey, rec, exists), expr.Env{
		NowMS: e.Store.Moment().NowMS, MaxValue: cmp.Or(e.maxValue, int(m.MaxValue)), Spend: e.Meter.spend,
	})
	switch {
	case fault != expr.NoFault:
		return kv.PatchFault(fault), nil
	case result.Absent && exists:
		err = e.Store.Change(txn.Effect{Kind: kv.KindRemove, SortKey: m.SortKey})
	case result.Absent:
	case result.SetsExpiry && (!exists || !e.keepsExpiry(rec.Expiry, result.Expire)):
		_, err = e.put(m.SortKey, result.Value, lifetime{result.Expire, result.Expire == 0}, false, rec.Expiry)
	default:
		_, err = e.put(m.SortKey, result.Value, lifetimeOf(m), exists, rec.Expiry)
	}
	return object.None, err
}
