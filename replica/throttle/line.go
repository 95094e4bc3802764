package throttle

import "time"

// A Line keeps a series of writes to one table in order: once the throttle has delayed one write, every later
// write is delayed behind it. The zero value is ready to use. Writes must call Join and Hold one at a time.
type Line struct {
	due     time.Time // when the most recently delayed write is due
	limiter *limiter  // the first write's limiter, so that a rule change releases either all writes or none
}

// Join adds p, a write to table t, to the end of l. l may be nil. Join must be called before Free and Hold.
func (p *Pass) Join(l *Line, t *Table) {
	if l == nil || p.refused {
		return
	}
	p.line = l
	if l.due.IsZero() {
		l.limiter = p.limiter
		return
	}
	// An earlier write may be due but still queued, so this write must go through the queue too.
	p.wait = max(p.wait, time.Until(l.due), time.Nanosecond)
	p.limiter = l.limiter
	p.table, p.outcome = t, &t.Counts.Write
}

// due returns the time at which p's delay ends, and records it in p's Line.
func (p *Pass) due() time.Time {
	due := time.Now().Add(p.wait)
	if p.line != nil {
		p.line.due = due
	}
	return due
}
