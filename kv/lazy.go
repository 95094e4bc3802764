package kv

import "slices"

// A Txn or an Edit with Lazy set deletes a large range, or sets the expiry of a large hash key, at constant
// cost. Apply defers the per-record work to RocksDB or to later log entries; see package replica/deferred.

// UseFeatures sets the flags on w that the log entries of early release levels lack. It applies to writes from all
// clients.
func UseFeatures(w Write) {
	switch w := w.(type) {
	case *TxnStep:
		w.Marked = true
	case *KeyStep:
		w.Metered, w.Lazy = true, true
	default:
		UseLazy(w)
	}
}

// UseLazy sets Lazy on w if the write benefits from it.
func UseLazy(w Write) {
	switch w := w.(type) {
	case *Edit:
		w.Lazy = true
	case *Txn:
		w.Lazy = slices.ContainsFunc(w.Then, isRange) || slices.ContainsFunc(w.Else, isRange)
	}
}

func isRange(m Mutation) bool { return m.Kind == KindRemoveRange }

// kindOf returns the kind byte of a write that has both an eager and a lazy encoding.
func kindOf(lazy bool, eager, ifLazy Kind) byte {
	if lazy {
		return byte(ifLazy)
	}
	return byte(eager)
}
