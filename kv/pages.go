package kv

import "iter"

// Pages reads a range page by page, and yields each page together with the error from reading it. It stops after
// an error, or after a page whose status is not Incomplete.
//
// Each call of the read function must return the first page of q as it is at that time. Before Pages yields a
// page, it narrows q to the remaining keys, so q then shares memory with the page's Next field. The loop body
// may therefore change the limits of q, or stop and keep q as a cursor. If a page's Next field is nil, the read
// function is responsible for narrowing q, for example to continue after the last record that it consumed. The
// loop body is responsible for releasing the rows.
func (q *Range) Pages(read func() (Rows, error)) iter.Seq2[Rows, error] {
	return func(yield func(Rows, error) bool) {
		for {
			rows, err := read()
			more := err == nil && rows.Status == Incomplete
			if more && rows.Next != nil {
				q.ContinueAt(rows.Next)
			}
			if !yield(rows, err) || !more {
				return
			}
		}
	}
}

// ContinueAt narrows q so that it starts at the given key, in the direction of the read. It never widens q.
func (q *Range) ContinueAt(next []byte) {
	rest := Span{Lower: next, Upper: q.Upper}
	if q.Reverse {
		rest = Span{Lower: q.Lower, Upper: append(next[:len(next):len(next)], 0)}
	}
	q.Span = q.And(rest)
}
