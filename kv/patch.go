package kv

import (
	"slices"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/object"
)

// Writes contain expressions from package expr in two places: in a Condition with the test IfMatch, and in a
// Mutation of kind KindPatch.

func validFilter(encoded []byte) bool {
	f, err := expr.DecodeFilter(encoded)
	return err == nil && f != nil
}

func validPatch(encoded []byte) bool {
	_, err := expr.DecodeUpdate(encoded)
	return err == nil
}

// patchGrows reports whether an encoded update may store a new value, rather than only change an expiry.
func patchGrows(encoded []byte) bool {
	u, err := expr.DecodeUpdate(encoded)
	return err != nil || u.ChangesValue()
}

// HasFilter reports whether any condition in list uses the test IfMatch.
func HasFilter(list []Condition) bool {
	return slices.ContainsFunc(list, func(c Condition) bool { return c.Test == IfMatch })
}

// HasPatch reports whether a write may update fields of a document.
func HasPatch(w Write) bool {
	switch w := w.(type) {
	case *Txn:
		return CountKind(w.Then, KindPatch)+CountKind(w.Else, KindPatch) > 0
	case *KeyStep:
		return slices.ContainsFunc(w.Parts, func(p Part) bool { return CountKind(p.Do, KindPatch) > 0 })
	}
	return false
}

// Updates returns the encoded updates of both branches.
func (t *Txn) Updates() (encoded [][]byte) {
	for _, branch := range [...][]Mutation{t.Then, t.Else} {
		for i := range branch {
			if branch[i].Kind == KindPatch {
				encoded = append(encoded, branch[i].Value)
			}
		}
	}
	return encoded
}

// LimitValues sets Mutation.MaxValue on every patch in the Txn; see Edit.LimitValues.
func (t *Txn) LimitValues(maxBytes int) {
	for _, branch := range [...][]Mutation{t.Then, t.Else} {
		for i := range branch {
			if branch[i].kind().limit {
				branch[i].MaxValue = uint32(maxBytes)
			}
		}
	}
}

// patchFaults is the offset that is added to an expr.Fault to make it a Verdict.Fault. The resulting values
// are stored in receipts.
const patchFaults object.Fault = 64

// PatchFault returns the Verdict.Fault for a patch that could not be applied.
func PatchFault(f expr.Fault) object.Fault {
	switch f {
	case expr.TooLarge:
		return object.TooLarge
	case expr.TooMuch:
		return object.TooMuch
	}
	return patchFaults + object.Fault(f)
}

// FaultResults encodes f as the Outcome.Results of a Txn whose selected branch of mutations has failed. It
// returns nil unless the branch contains a KindPatch mutation, because replaying log entries from older releases
// must still produce their original outcomes.
func FaultResults(branch []Mutation, f object.Fault) []byte {
	if CountKind(branch, KindPatch) == 0 {
		return nil
	}
	return []byte{byte(f)}
}

// TxnFault returns the reason why a Txn has status Invalid, or object.None if the outcome does not include a
// reason.
func (o *Outcome) TxnFault() object.Fault {
	if len(o.Results) != 1 {
		return object.None
	}
	return object.Fault(o.Results[0])
}

// ExplainFault returns a message that explains why a mutation failed, and whether it failed because of a size
// limit. With the encoded updates of the failed write, the message can name the field.
func ExplainFault(f object.Fault, encoded ...[]byte) (reason string, tooLarge bool) {
	switch {
	case f > patchFaults:
		var updates []*expr.Update
		for _, one := range encoded {
			if u, err := expr.DecodeUpdate(one); err == nil {
				updates = append(updates, u)
			}
		}
		return expr.Fault(f - patchFaults).Explain(updates...), false
	case f == object.TooLarge:
		return "the updated value would exceed the table's replica.max_value_size", true
	case f == object.TooMuch:
		return "the operation reads or changes too many bytes for one step", true
	}
	return "the value is not a 64-bit integer, or the sum would overflow", false
}
