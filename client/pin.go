package client

import (
	"errors"
	"sync/atomic"
)

// ErrTableReplaced is the cause of an ErrTableNotFound: the table's name has passed to another table
// in the middle of an operation that takes several calls, such as a scan. Begin it anew.
var ErrTableReplaced = errors.New("its name has passed to another table meanwhile")

// pin keeps the calls of one operation with the table that has answered the first of them. A Table
// follows its name, so a scan would otherwise deliver half of one table and half of another, and a
// wipe delete half of each. Tables are told apart by their numbers; 0 is one that is not known.
type pin struct{ number atomic.Int64 }

// admits reports whether a call may go to the table with that number. A nil pin admits all.
func (p *pin) admits(number int64) bool {
	if p == nil || number == 0 {
		return true
	}
	held := p.number.Load()
	return held == 0 || held == number
}

// answered notes that a table has served a call, and reports whether it is the operation's.
func (p *pin) answered(number int64) bool {
	if p != nil {
		p.number.CompareAndSwap(0, number)
	}
	return p.admits(number)
}

// pinned makes the call a part of the operation that to belongs to.
func (p prepared[T]) pinned(to *pin) prepared[T] {
	if p.err == nil {
		p.op.c.pin = to
	}
	return p
}
