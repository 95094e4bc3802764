package kv

import "slices"

// A Txn or an Edit that is Lazy deletes a large range, or sets the expiry of a large hash key, at a fixed
// cost. Apply then leaves the work on the single records to RocksDB or to later entries; see package
// replica/deferred.

// LazyLevel is the release level from which a write can be lazy.
const LazyLevel = 4

// UseLazy makes w lazy, if it is of a kind that gains by it and the cluster has reached LazyLevel.
func UseLazy(w Write, releaseLevel int32) {
	if releaseLevel < LazyLevel {
		return
	}
	switch w := w.(type) {
	case *Edit:
		w.Lazy = true
	case *Txn:
		w.Lazy = slices.ContainsFunc(w.Then, isRange) || slices.ContainsFunc(w.Else, isRange)
	}
}

func isRange(m Mutation) bool { return m.Kind == KindRemoveRange }

// kindOf returns the kind of a write that may be lazy.
func kindOf(lazy bool, eager, ifLazy Kind) byte {
	if lazy {
		return byte(ifLazy)
	}
	return byte(eager)
}
