package track

import "time"

// NoteManualMove records that an operator is moving a leader or a replica now.
func (t *Tracker) NoteManualMove() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.manual = t.now()
}

// LastManualMove returns the time of the last NoteManualMove, or the zero time.
func (t *Tracker) LastManualMove() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.manual
}
