package object

import "bytes"

// An operation that walks over all records of a large object must not run in apply. A transaction therefore locks
// the object with its other operations, and has the leader work out the walks by a read: a rehearsal. That read repeats
// the writes in memory, so that each walk sees the object as it is at its place among the operations.
//
// Records may expire between the lock and the rehearsal. So the rehearsal repeats the other reads too, and counts only
// if all repeated operations give what they gave before.

// LargeFields is the number of fields above which the walks of an object are rehearsed.
const LargeFields = 16 << 10

// rehearsalMark begins a rehearsal. It is no Code, so Check rejects a rehearsal, as does a server of an earlier release.
const rehearsalMark = 0

// walks reports whether the operation may read more than LargeFields records without naming them.
func (op *Op) walks() bool {
	switch op.Code {
	case Fingerprint, Guard, AllFields, CountFields:
		return true
	}
	return op.Code == ScanFields && op.Number > LargeFields
}

// eachOp visits operations that have passed Check, together with their encoded forms.
func eachOp(ops []byte, visit func(op *Op, encoded []byte)) {
	for len(ops) > 0 {
		op, rest, _ := cutOp(ops)
		visit(&op, ops[:len(ops)-len(rest)])
		ops = rest
	}
}

// witness returns a read that goes before ops, under the lock and in the rehearsal. It tells which of the fields that
// they increment exist. A sum alone does not tell a missing field from a 0, whose expiry it would keep.
func witness(ops []byte) []byte {
	names := [][]byte{nil} // the read needs at least one
	eachOp(ops, func(op *Op, _ []byte) {
		if op.Code == AddInteger || op.Code == AddFloat {
			name, _, _ := op.Args.two()
			names = append(names, name)
		}
	})
	return AppendOp(nil, GetFields, Lengths, 0, names...)
}

// WithoutWalks returns the witness of ops, and ops with a cheap read in the place of each walk. That read asks
// for a value, so that the limits on reads judge the lock even if it also writes.
func WithoutWalks(ops []byte) []byte {
	cheap := witness(ops)
	eachOp(ops, func(op *Op, encoded []byte) {
		if op.walks() {
			cheap = AppendOp(cheap, GetFields, 0, 0, nil)
		} else {
			cheap = append(cheap, encoded...)
		}
	})
	return cheap
}

// Rehearsal returns the witness, and ops without those that have failed for the table's limit on values. results are what
// WithoutWalks(ops) has given.
func Rehearsal(ops []byte, results Results) []byte {
	rehearsal := []byte{rehearsalMark}
	eachOp(append(witness(ops), ops...), func(_ *Op, encoded []byte) {
		if _, fault := results.Cut(); fault != TooLarge {
			rehearsal = append(rehearsal, encoded...)
		}
	})
	return rehearsal
}

// CutRehearsal returns the operations of a Rehearsal, or b itself if it is none.
func CutRehearsal(b []byte) (ops []byte, isRehearsal bool) {
	if len(b) == 0 || b[0] != rehearsalMark {
		return b, false
	}
	return b[1:], true
}

// Rehearse runs the operations of a Rehearsal, and appends their results to dst. draft shows src, and keeps
// its changes to itself. The operations must have passed Check.
//
// It appends nothing if src has no field at the end. An expiry or a wipe, which ignore locks, may then have come
// between the other operations and the walks.
func Rehearse(dst []byte, src Source, draft Store, ops []byte, env Env) (encoded []byte, err error) {
	env.MaxValue = MaxResults // the writes have passed the table's limit
	out := results{b: dst, limit: len(dst) + MaxResults}
	eachOp(ops, func(op *Op, one []byte) {
		switch {
		case err != nil:
		case out.full():
			err = ErrTooMuch
		case op.walks(): // which only count as work on a Store
			out.b, _, err = Run(out.b, struct{ Source }{draft}, one, env)
		default:
			out.b, _, err = Run(out.b, draft, one, env)
		}
	})
	if err != nil {
		return dst, err
	}
	if head, err := copyHead(src, env.NowMS); err != nil || !head.hasField() {
		return dst, err
	}
	return out.b, nil
}

// WithWalks puts the walks among the results of Rehearse into their places among the results of WithoutWalks(ops).
// It also reports whether the two agree on all other operations.
func WithWalks(ops []byte, results, rehearsed Results) (all Results, agree bool) {
	before, _ := results.Cut() // of the witness
	after, _ := rehearsed.Cut()
	agree = bytes.Equal(before, after)
	eachOp(ops, func(op *Op, _ []byte) {
		result, fault := results.Cut()
		if fault != TooLarge {
			again, _ := rehearsed.Cut()
			if op.walks() {
				result = again
			}
			agree = agree && op.agree(result, again)
		}
		all = append(all, result...)
	})
	return all, agree
}

// agree compares two results of the operation. Expiries, which depend on the time, need only be of the same records.
func (op *Op) agree(first, second Results) bool {
	if op.Code != ExpiryOf && op.Code != FieldExpiries {
		return bytes.Equal(first, second)
	}
	for len(first)+len(second) > 0 {
		if a, b := first.Next(), second.Next(); a.Kind != b.Kind || (a.Int == Missing) != (b.Int == Missing) {
			return false
		}
	}
	return true
}
