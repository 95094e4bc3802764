package object

import "bytes"

// An operation that walks all records of a large object is too slow to run in apply. A transaction therefore
// locks the object and runs only its other operations. The leader then computes the results of the walks in a
// read, called a rehearsal. The rehearsal repeats the transaction's writes in memory, so that each walk sees
// the state of the object at its position in the list of operations.
//
// Records may expire between the lock and the rehearsal. The rehearsal therefore repeats the other reads too,
// and is only valid if all repeated operations return the same results as before.

// LargeFields is the number of fields above which an object is too large to iterate over while a log entry is
// applied. For such an object, the leader runs the iteration in a separate read; see Rehearsal.
const LargeFields = 16 << 10

// rehearsalMark is the first byte of a rehearsal. It is not a valid Code, so both Check and servers of older
// releases reject a rehearsal.
const rehearsalMark = 0

// walks reports whether the operation iterates over the object's records, rather than looking them up by name,
// and may read more than LargeFields of them.
func (op *Op) walks() bool {
	switch op.Code {
	case Fingerprint, Guard, AllFields, CountFields:
		return true
	}
	return op.Code == ScanFields && op.Number > LargeFields
}

// EachOp calls visit for each operation in ops, together with its encoding. ops must have passed Check.
func EachOp(ops []byte, visit func(op *Op, encoded []byte)) {
	for len(ops) > 0 {
		op, rest, _ := cutOp(ops)
		visit(&op, ops[:len(ops)-len(rest)])
		ops = rest
	}
}

// witness returns an extra read operation that reports which of the fields incremented by ops already exist. The
// extra read is placed before ops, both in the step that locks the object and in the later Rehearsal, so that a
// difference between the two runs is detected.
//
// The results of the increments would not show such a difference. An increment returns the same result for a
// missing field as for a field with the value 0, although only an existing field keeps its expiry.
func witness(ops []byte) []byte {
	names := [][]byte{nil} // GetFields needs at least one name
	EachOp(ops, func(op *Op, _ []byte) {
		if op.Code == AddInteger || op.Code == AddFloat {
			name, _, _ := op.Args.two()
			names = append(names, name)
		}
	})
	return AppendOp(nil, GetFields, Lengths, 0, names...)
}

// WithoutWalks returns the operations to run in the transaction step that locks the object. These are the extra
// read that the witness function builds, followed by ops. Each operation in ops that would iterate over a large
// object is replaced by a cheap read. The cheap read requests a value, so that read limits still apply to the
// step even if the step also writes.
func WithoutWalks(ops []byte) []byte {
	cheap := witness(ops)
	EachOp(ops, func(op *Op, encoded []byte) {
		if op.walks() {
			cheap = AppendOp(cheap, GetFields, 0, 0, nil)
		} else {
			cheap = append(cheap, encoded...)
		}
	})
	return cheap
}

// Rehearsal encodes a rehearsal: a read that repeats ops in memory, to compute the results of the operations
// that iterate over a large object. It consists of the extra read that the witness function builds, followed by
// ops. Operations that failed because of the table's value size limit are omitted. The results argument must
// hold the results of running WithoutWalks(ops).
func Rehearsal(ops []byte, results Results) []byte {
	rehearsal := []byte{rehearsalMark}
	EachOp(append(witness(ops), ops...), func(_ *Op, encoded []byte) {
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

// Rehearse runs the operations of a Rehearsal without changing src, and appends their results to dst. The
// operations must have passed Check. They run on the draft store, which must pass reads through to src and keep
// its own changes in a buffer.
//
// If src has no fields at the end, Rehearse appends nothing, because the results may be wrong. Expiry and wipes
// ignore locks, so they may have removed the object while Rehearse was running, before the operations that
// iterate over the object had read it.
func Rehearse(dst []byte, src Source, draft Store, ops []byte, env Env) (encoded []byte, err error) {
	env.MaxValue = MaxResults // the writes were already checked against the table's limit
	out := results{b: dst, limit: len(dst) + MaxResults}
	EachOp(ops, func(op *Op, one []byte) {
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

// WithWalks combines the results of two runs: the run of WithoutWalks(ops), and the later call to Rehearse. An
// operation that iterates over the object gets its result from Rehearse, and every other operation keeps its
// result from the first run. WithWalks also reports whether those other operations had matching results in both
// runs.
func WithWalks(ops []byte, results, rehearsed Results) (all Results, agree bool) {
	before, _ := results.Cut() // the result of the witness read
	after, _ := rehearsed.Cut()
	agree = bytes.Equal(before, after)
	EachOp(ops, func(op *Op, _ []byte) {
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

// agree reports whether two runs of the operation produced matching results. The result of an operation that
// reads expiries depends on the current time, so for such an operation agree only checks that the same records
// exist.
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
