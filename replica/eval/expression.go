package eval

import (
	"cmp"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/object"
)

// An expression is charged its worst-case cost before it runs, so that no expression can run past the Meter's
// limit.

// match evaluates a kv.IfMatch condition. It returns Invalid if the evaluation would exceed the Meter's
// limit.
func (e *Evaluator) match(c *kv.Condition, value []byte, exists bool) (kv.Status, error) {
	f, err := expr.DecodeFilter(c.Operand)
	if err != nil {
		return kv.Invalid, err
	}
	keys := len(e.hashKey) + len(c.SortKey) // each term of the filter may search the keys
	if !e.Meter.spend(len(c.Operand) + f.Cost()*(itemCost+len(value)) + expr.MaxTerms*keys) {
		return kv.Invalid, nil
	}
	return met(f.Match(expr.Row{HashKey: e.hashKey, SortKey: c.SortKey, Value: value, Absent: !exists})), nil
}

// patch applies a mutation of kind kv.KindPatch.
func (e *Evaluator) patch(m *kv.Mutation, rec *object.Record, exists bool) (object.Fault, error) {
	u, err := expr.DecodeUpdate(m.Value)
	if err != nil || !e.Meter.spend(u.Cost()*(itemCost+len(rec.Value)+len(m.Value))) {
		return object.TooMuch, err
	}
	value, fault := u.Apply(expr.Row{Value: rec.Value, Absent: !exists})
	switch {
	case fault != expr.NoFault:
		return kv.PatchFault(fault), nil
	case len(value) > cmp.Or(e.maxValue, int(m.MaxValue)):
		return object.TooLarge, nil
	}
	_, err = e.put(m.SortKey, value, 0, exists, rec.Expiry)
	return object.None, err
}
