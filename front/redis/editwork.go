package redis

import (
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
)

// A kv.Edit that reaches object.MaxWork keeps the changes of its earlier operations, whereas a transaction changes
// nothing. An Edit is still preferable if its work is known to fit, because a transaction rewrites up to 16 times as
// many fields for an EXPIRE. From release.WholeEdits on, an Edit can be whole, and the estimates of this file and of
// view.fitsEdit are not used.

const (
	// workUnit is the least work, in bytes, that maxRecords counts as one record.
	workUnit = 1 << 20
	// keyAllowance is the room that a write has for its keys, in addition to the table's largest value.
	keyAllowance = 128 << 10
)

// maxRecords returns an upper bound of an operation's work in an Edit, as a number of records of the largest size.
// The bound does not include the operation's arguments, and does not apply to one that reads an entire hash.
func maxRecords(key []byte, code object.Code, args int) int {
	const (
		head       = 1 // the key's first record, which has its type and expiry
		recordCost = 64
	)
	switch code {
	case object.Expire, object.Delete, object.SetString:
		return head + object.EagerRemoveBytes/workUnit + 2 + lazyWork/workUnit
	case object.TakeFields, object.ExpireFields:
		return head + args
	}
	return head + 1 + args*(len(key)+recordCost)/workUnit
}

// hasWholeEdits reports whether the cluster supports kv.Edit.Whole.
func (s *session) hasWholeEdits() bool { return release.WholeEdits.In(s.front.o.Gate.ReleaseLevel()) }

// needsTransaction reports whether a kv.Edit could apply the unit in part. It prevents that by setting unit.whole if
// it can. The Boolean argument is true if the first operation is a guard, which changes nothing.
func (b *batch) needsTransaction(u *unit, guarded bool) bool {
	traits, _ := object.Check(u.ops)
	if guarded {
		traits.Ops--
	}
	if !traits.Writes || traits.Ops <= 1 {
		return false
	}
	if b.s.hasWholeEdits() {
		u.whole = true
		return false
	}
	t, err := b.s.selectedTable()
	if err != nil || traits.Walks || traits.Values {
		return true
	}
	largest := max(t.Settings.MaxValueSize, workUnit) + keyAllowance
	return u.maxRecords*largest+len(u.ops) > object.MaxWork
}
