package gate

import (
	"slices"

	"github.com/arionkv/arion/kv"
)

// freesSpace reports whether w stores no new value: it deletes records, changes when they expire, or
// finishes a transaction, whose locks would keep deletes out.
func freesSpace(w kv.Write) bool {
	switch w := w.(type) {
	case *kv.Remove, *kv.Wipe, *kv.Drop:
		return true
	case *kv.Mutate:
		return !puts(w.Mutations)
	case *kv.Txn:
		return !puts(w.Then) && !puts(w.Else)
	case *kv.Operate:
		return w.Mode&kv.RemoveRecord != 0
	case *kv.TxnStep:
		return isEndStep(w)
	case *kv.Update:
		return !slices.ContainsFunc(w.Steps, func(s kv.Step) bool {
			return s.Act == kv.ActPut || s.Act == kv.ActAppend || s.Act == kv.ActOpenSession
		})
	case interface{ FreesSpace() bool }:
		return w.FreesSpace()
	}
	return false
}

func puts(mutations []kv.Mutation) bool {
	return slices.ContainsFunc(mutations, func(m kv.Mutation) bool { return m.Kind == kv.KindPut })
}
