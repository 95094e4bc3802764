package object

import "bytes"

// An operation that walks all records of a large object is too slow to run in apply. A transaction therefore
// locks the object and runs only its other operations. The leader then computes the results of the walks in a
// read, called a rehearsal. The rehearsal repeats the transaction's writes in memory, so that each walk sees
// the state of the object at its position in the list of operations.
//
// Records may expire between the lock and the rehearsal. The rehearsal therefore repeats the other reads too,
// and is only valid if all repeated operations return the same results as before.

// LargeFields is the number of fields above which walks over an object run in a rehearsal instead of in
// apply.
const LargeFields = 16 << 10

// rehearsalMark is the first byte of a rehearsal. It is not a valid Code, so both Check and servers of older
// releases reject a rehearsal.
const rehearsalMark = 0

// walks reports whether the operation may read more than LargeFields records without naming them.
func (op *Op) walks() bool {
	switch op.Code {
	case Fingerprint, Guard, AllFields, CountFields:
		return true
	}
	return op.Code == ScanFields && op.Number > LargeFields
}

// eachOp calls visit for each operation in ops, together with its encoding. ops must have passed Check.
func eachOp(ops []byte, visit func(op *Op, encoded []byte)) {
	for len(ops) > 0 {
		op, rest, _ := cutOp(ops)
		visit(&op, ops[:len(ops)-len(rest)])
		ops = rest
	}
}

// witness returns an extra read operation that reports, for each field that ops increment, whether the field
// exists. The read runs before ops, both under the lock and in the rehearsal. It is needed because an increment
// gives the same result for a missing field as for a field with the value 0, but only an existing field keeps
// its expiry.
func witness(ops []byte) []byte {
	names := [][]byte{nil} // GetFields needs at least one name
	eachOp(ops, func(op *Op, _ []byte) {
		if op.Code == AddInteger || op.Code == AddFloat {
			name, _, _ := op.Args.two()
			names = append(names, name)
		}
	})
	return AppendOp(nil, GetFields, Lengths, 0, names...)
}

// WithoutWalks returns the operations to run when the object is locked: the read from witness, followed by ops.
// Each operation that walks a large object is replaced by a cheap read. The cheap read requests a value, so that
// read limits apply to the locking step even if that step also writes.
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

// Rehearsal builds the rehearsal for ops: the witness read, followed by ops without the operations that
// failed because of the table's value size limit. results must be the results of running WithoutWalks(ops).
func Rehearsal(ops []byte, results Results) []byte {
	rehearsal := []byte{rehearsalMark}
	eachOp(append(witness(ops), ops...), func(_ *Op, encoded []byte) {
		if _, fault := results.Cut(); fault != TooLarge {
			rehearsal = append(rehearsal, encoded...)
		}
	})
	return rehearsal
}

// CutRehearsal returns the operations in a Rehearsal. If b is not a rehearsal, it returns b unchanged.
func CutRehearsal(b []byte) (ops []byte, isRehearsal bool) {
	if len(b) == 0 || b[0] != rehearsalMark {
		return b, false
	}
	return b[1:], true
}

// Rehearse runs the operations of a Rehearsal, and appends their results to dst. The operations must have passed
// Check. The draft store must pass reads through to src, and buffer its own changes without writing them to src.
//
// If src has no fields afterwards, Rehearse appends nothing. Expiry and wipes ignore locks, so in that case the
// object may have been removed after the other operations ran but before the walks did.
func Rehearse(dst []byte, src Source, draft Store, ops []byte, env Env) (encoded []byte, err error) {
	env.MaxValue = MaxResults // the writes were already checked against the table's limit
	out := results{b: dst, limit: len(dst) + MaxResults}
	eachOp(ops, func(op *Op, one []byte) {
		switch {
		case err != nil:
		case out.full():
			err = ErrTooMuch
		case op.walks(): // hide the Store methods, so that the walk is not charged as work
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

// WithWalks combines the results of WithoutWalks(ops) with the results of Rehearse, taking the result of each
// walk from the latter. It also reports whether the two runs agree on all other operations.
func WithWalks(ops []byte, results, rehearsed Results) (all Results, agree bool) {
	before, _ := results.Cut() // the result of the witness read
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

// agree reports whether two results of the operation match. Expiries depend on the current time, so for them
// it only checks that the same records exist.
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
