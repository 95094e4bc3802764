package redis

import (
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/gate"
)

// A transaction that reads a whole hash, as WATCH and HLEN do, would hold up its shard for as long as that takes.
// So the front finds the large hashes first, and the router reads them under their locks; see kv.Part.Large.

// LargeFields is the number of fields above which a hash is large. Only the simulation lowers it, before any
// server starts.
var LargeFields int64 = object.LargeFields

// isLarge is false after an error, which is left to the transaction.
func (s *session) isLarge(key []byte) bool {
	// The scan gives the name of the field that follows the first LargeFields, or nil.
	results, err := s.callKey(reads, gate.Further, key, object.AppendOp(nil, object.ScanFields, object.NoNames|object.NoValues, LargeFields, nil))
	return err == nil && results.Next().Kind == object.Array && results.Next().Kind == object.Text
}

// findLarge sets unit.large, and reports whether any unit is large.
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

// concurrently makes n calls, about maxInFlight at a time, and waits for them.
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
	_ = calls.Wait() // none fails
	relay.Raise()
}

// mayLockFor reports whether operations on one large hash are better run as a transaction than as a kv.Edit. Below
// release.LazySteps they are not if they change its expiry, since the transaction would rewrite each field.
func (s *session) mayLockFor(ops []byte) bool {
	traits, _ := object.Check(ops)
	return traits.Writes && s.front.o.Router.Transacts() && (!traits.Expires || release.LazySteps.In(s.front.o.Gate.ReleaseLevel()))
}

// runLockingLarge is runAtOnce, except that each large hash has a transaction of its own, for as long as there is
// memory for their results. A kv.Edit has wider limits, and takes over at those.
func (b *batch) runLockingLarge(units []*unit) (resultBytes int) {
	if !b.findLarge(slices.DeleteFunc(slices.Clone(units), func(u *unit) bool { return !b.s.mayLockFor(u.ops) })) {
		return b.runAtOnce(units)
	}
	var rest []*unit
	for i, u := range units {
		if !u.large {
			rest = append(rest, u)
			continue
		}
		if resultBytes > 0 && !b.onAfford(resultBytes) {
			u.err = errReplyMemory
			continue
		}
		var err error
		switch resultBytes, err = b.transactOn(units[i:i+1], alone); {
		case isLimit(err):
			rest = append(rest, u)
		case err != nil:
			u.fail(err)
		}
	}
	return resultBytes + b.runAtOnce(rest)
}
