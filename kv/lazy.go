package kv

import (
	"slices"

	"github.com/arionkv/arion/kv/release"
)

// A Txn or an Edit with Lazy set deletes a large range, or sets the expiry of a large hash key, at constant
// cost. Apply defers the per-record work to RocksDB or to later log entries; see package replica/deferred.

// UseFeatures sets the optional feature flags on w that a cluster at the given release level supports. It
// applies to writes from all clients.
func UseFeatures(w Write, releaseLevel int32) {
	switch w := w.(type) {
	case *TxnStep:
		w.Marked = release.WholeRestores.In(releaseLevel)
	case *KeyStep:
		w.Metered, w.Lazy = release.MeteredSteps.In(releaseLevel), release.LazySteps.In(releaseLevel)
	default:
		UseLazy(w, releaseLevel)
	}
}

// UseLazy sets Lazy on w if the write benefits from it and the cluster supports release.LazyWrites.
func UseLazy(w Write, releaseLevel int32) {
	if !release.LazyWrites.In(releaseLevel) {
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

// kindOf returns the kind byte of a write that has both an eager and a lazy encoding.
func kindOf(lazy bool, eager, ifLazy Kind) byte {
	if lazy {
		return byte(ifLazy)
	}
	return byte(eager)
}
