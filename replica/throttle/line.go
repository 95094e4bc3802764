package throttle

import "time"

// Line keeps writes to one table in their order: once one of them has been held, each later one is held behind it.
// The zero Line is ready for use. Its writes must join and be held one after the other.
type Line struct {
	due     time.Time // of the latest write that was held
	limiter *limiter  // of the first one, so that a changed rule releases all or none
}

// Join puts a write to t at the end of l, which may be nil. It must precede Free and Hold.
func (p *Pass) Join(l *Line, t *Table) {
	if l == nil || p.refused {
		return
	}
	p.line = l
	if l.due.IsZero() {
		l.limiter = p.limiter
		return
	}
	// An earlier write may be due and still be in the queue, so this one must pass through it too.
	p.wait = max(p.wait, time.Until(l.due), time.Nanosecond)
	p.limiter = l.limiter
	p.table, p.outcome = t, &t.Counts.Write
}

// due returns when the wait of p ends, and notes that in its Line.
func (p *Pass) due() time.Time {
	due := time.Now().Add(p.wait)
	if p.line != nil {
		p.line.due = due
	}
	return due
}
