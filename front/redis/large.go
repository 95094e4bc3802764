package redis

import (
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
)

// A transaction that reads an entire hash, as WATCH and HLEN do, would block its shard for the whole read.
// The front therefore identifies large hashes in advance, and the router reads them separately while holding
// their locks; see kv.Part.Large.

// LargeFields is the number of fields above which a hash is considered large. Only the simulation tests
// change it, before any server starts.
var LargeFields int64 = object.LargeFields

// isLarge reports whether key is a hash with more than LargeFields fields. It returns false on error, leaving
// the transaction to report the error.
func (s *session) isLarge(key []byte) bool {
	// The scan skips LargeFields fields and returns the name of the next field, or nil if there is none.
	results, err := s.callKey(reads, gate.Further, key, object.AppendOp(nil, object.ScanFields, object.NoNames|object.NoValues, LargeFields, nil))
	return err == nil && results.Next().Kind == object.Array && results.Next().Kind == object.Text
}

// findLarge sets unit.large for the units that read an entire large hash, and reports whether there are any.
func (b *batch) findLarge(units []*unit) bool {
	var walking []*unit
	for _, u := range units {
		if traits, _ := object.Check(u.ops); traits.Walks {
			walking = append(walking, u)
		}
	}
	concurrently(len(walking), func(i int) { walking[i].large = b.s.isLarge(walking[i].key) })
	return slices.ContainsFunc(units, func(u *unit) bool { return u.large })
}

// concurrently runs call(i) for every i from 0 to n-1, about maxInFlight at a time, and waits for all calls
// to return.
func concurrently(n int, call func(i int)) {
	if n == 0 {
		return
	}
	var calls errgroup.Group
	var relay panics.Relay
	calls.SetLimit(maxInFlight)
	for i := range n - 1 {
		calls.Go(func() error {
			defer relay.Catch()
			call(i)
			return nil
		})
	}
	call(n - 1)
	_ = calls.Wait() // the calls never return an error
	relay.Raise()
}

// mayLockFor reports whether the given operations should run as a transaction instead of as a kv.Edit if their
// key is a large hash.
func mayLockFor(ops []byte) bool {
	traits, _ := object.Check(ops)
	return traits.Writes
}

// keepWhole sets unit.whole if the unit has several operations, because a kv.Edit that exceeds a limit otherwise
// keeps the changes of the earlier ones. guarded is true if the first operation is a guard, which changes nothing.
func (u *unit) keepWhole(guarded bool) {
	traits, _ := object.Check(u.ops)
	if guarded {
		traits.Ops--
	}
	u.whole = traits.Writes && traits.Ops > 1
}

// runEachAtomically is like runAtOnce, but applies each unit whole, and uses a separate transaction for each large
// hash. Once there is no memory left for results, the operations on the remaining large hashes fail.
func (b *batch) runEachAtomically(units []*unit) (resultBytes int) {
	b.findLarge(slices.DeleteFunc(slices.Clone(units), func(u *unit) bool { return !mayLockFor(u.ops) }))
	var plain []*unit
	for _, u := range units {
		switch {
		case !u.large:
			u.keepWhole(false)
			plain = append(plain, u)
		case resultBytes > 0 && !b.onAfford(resultBytes):
			u.err = errReplyMemory
		default:
			resultBytes = b.transactAlone(u)
		}
	}
	return resultBytes + b.runAtOnce(plain)
}

// transactAlone runs one unit as a transaction of its own, and stores the outcome in the unit.
func (b *batch) transactAlone(u *unit) (resultBytes int) {
	resultBytes, err := b.transactOn([]*unit{u}, alone)
	if err != nil {
		u.fail(err)
	}
	return resultBytes
}
