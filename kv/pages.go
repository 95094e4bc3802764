package kv

import "iter"

// Pages reads a range one page after the other, and yields each with the error of its read. It ends after an
// error, or after a page that is not Incomplete.
//
// read reads the first page of q as it is by then. Before a page is yielded, q is narrowed to the keys that are
// left, and aliases the page's Next. The loop may therefore change the limits of q, or stop and keep q as a cursor.
// If a page has no Next, read must narrow q itself, as it does to go on behind the last record that it has taken.
// The loop releases the rows.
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

// ContinueAt narrows q to the keys from next on, in the direction in which it is read. It never widens q.
func (q *Range) ContinueAt(next []byte) {
	rest := Span{Lower: next, Upper: q.Upper}
	if q.Reverse {
		rest = Span{Lower: q.Lower, Upper: append(next[:len(next):len(next)], 0)}
	}
	q.Span = q.And(rest)
}
