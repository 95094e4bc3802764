package client

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

// The servers treat a missing record as {} when they update it. The client therefore adds the condition that the record
// of an UpdateMutation exists.

func (m *Mutation) needsRecord() bool { return m.kind == kv.KindPatch && !m.creates }

func mustExist(sortKey []byte) kv.Condition { return kv.Condition{Test: kv.IfExists, SortKey: sortKey} }

func errNothingToUpdate(hashKey, sortKey []byte) error {
	return fmt.Errorf("the record to update, %.64q %.64q, does not exist", hashKey, sortKey)
}

// A guard is the condition for one update of a Transaction.
type guard struct {
	hashKey []byte
	kv.Condition
}

func (x *Transaction) addGuards() {
	if x.guarded {
		return
	}
	x.guarded = true
	for _, g := range x.guards {
		x.builder.If(g.hashKey, g.Condition)
	}
}

// need adds sortKey to needs, unless the earlier mutations of the branch decide whether its record exists.
func (x *Txn) need(needs *[][]byte, earlier []kv.Mutation, sortKey []byte) error {
	for _, m := range slices.Backward(earlier) {
		same := bytes.Equal(m.SortKey, sortKey)
		inRange := bytes.Compare(m.SortKey, sortKey) <= 0 && (len(m.Value) == 0 || bytes.Compare(sortKey, m.Value) < 0)
		switch {
		case m.Kind == kv.KindRemove && same, m.Kind == kv.KindRemoveRange && inRange:
			return invalid(opTxn.name, x.t.name,
				"%.64q is updated after it was deleted; use UpsertMutation to create it again", sortKey)
		case same && (m.Kind == kv.KindPut || m.Kind == kv.KindAdd || m.Kind == kv.KindPatch):
			return nil
		}
	}
	*needs = append(*needs, sortKey)
	return nil
}

// holdsIfMissing reports whether c holds if its record does not exist.
func (x *Txn) holdsIfMissing(c kv.Condition) bool {
	if c.Test == kv.IfMatch {
		filter, _ := expr.DecodeFilter(c.Operand) // cannot fail: the client has encoded it
		return filter.Match(expr.Row{HashKey: x.txn.HashKey, SortKey: c.SortKey, Absent: true})
	}
	return c.Test == kv.IfAbsent || c.Test == kv.IfAbsentOrEmpty || (c.Test == kv.IfVersion && !c.NamesVersion())
}

// unchecked returns the sort keys that Then needs, and that may be missing although all checks pass. It fails if a
// record that Else needs may be missing, because a Txn has no conditions for Else. It also fails if Else writes and the
// result is not empty, because a missing record would then cause those writes.
func (x *Txn) unchecked() ([][]byte, error) {
	keys := slices.DeleteFunc(slices.Clone(x.thenNeeds), func(k []byte) bool {
		return slices.ContainsFunc(x.txn.If, func(c kv.Condition) bool {
			return bytes.Equal(c.SortKey, k) && !x.holdsIfMissing(c)
		})
	})
	const undecided = "Else writes, so the checks must decide whether the updated record %.64q exists; " +
		"add IsPresent or IsAbsent, or use UpsertMutation"
	if len(keys) > 0 && writesElse(&x.txn) {
		return nil, invalid(opTxn.name, x.t.name, undecided, keys[0])
	}
	for _, k := range x.elseNeeds {
		mayFail := func(c kv.Condition) bool { return !bytes.Equal(c.SortKey, k) || !x.holdsIfMissing(c) }
		if slices.ContainsFunc(x.txn.If, mayFail) {
			return nil, invalid(opTxn.name, x.t.name, undecided, k)
		}
	}
	return keys, nil
}

// prepareGuarded encodes the Txn with the conditions that its updates need. If there are several conditions, Else reads
// the updated records, to find out whether one of them is missing.
func (x *Txn) prepareGuarded() prepared[TxnResult] {
	keys, err := x.unchecked()
	switch {
	case err != nil:
		return prepared[TxnResult]{err: err}
	case len(keys) == 0:
		return prepareTxn(x.t, &opTxn, &x.txn, decodeTxn)
	}
	txn, ownReads := x.txn, len(x.txn.Else)
	txn.If, txn.Else = slices.Clip(txn.If), slices.Clip(txn.Else)
	reads := len(txn.If)+len(keys) > 1
	for i, k := range keys {
		keys[i] = clone(k) // the caller may reuse k before the reply arrives
		txn.If = append(txn.If, mustExist(k))
		if reads {
			txn.Else = append(txn.Else, kv.Mutation{Kind: kv.KindGet, SortKey: k})
		}
	}
	return prepareTxn(x.t, &opTxn, &txn, func(c *pendingCall, body []byte) (TxnResult, error) {
		r, err := decodeTxn(c, body)
		if err != nil || r.Held {
			return r, err
		}
		if len(r.Records) != len(txn.Else) {
			return TxnResult{}, c.badDecode(errNoField)
		}
		for i, k := range keys {
			if !reads || r.Records[ownReads+i].Value == nil {
				e := c.describe()
				e.Class, e.Kind, e.Cause = code.ClassPermanent, ErrNotFound, errNothingToUpdate(txn.HashKey, k)
				return TxnResult{}, e
			}
		}
		r.Records = r.Records[:ownReads]
		return r, nil
	})
}
