package bench

import (
	"errors"
	"sync"
	"time"
)

var (
	errStale = errors.New("read returned a value older than an acknowledged write")
	errLost  = errors.New("record is missing despite an acknowledged write")
)

// ledger remembers the last acknowledged write of each record that this run has written, so that
// reads can be checked for staleness. At most one write of a record is in flight, so sequence
// numbers are in the order in which the writes take effect.
//
// A write with an unknown outcome breaks that order, as it may take effect after later ones. From
// then on the record is checked for corruption only. The ledger assumes that nobody else writes the
// same records, and grows by one account for each record written.
type ledger struct {
	mu       sync.Mutex
	sequence uint64 // of the last write begun
	records  map[int64]*account
}

type account struct {
	acked   uint64 // sequence of the last acknowledged write, 0 = none
	writing bool
	// unsure is set for good by a write with an unknown outcome.
	unsure bool
}

// newLedger takes its first sequence number from the clock, so that a value left by an earlier run
// counts as older than every write of this one.
func newLedger(now time.Time) *ledger {
	return &ledger{sequence: uint64(now.UnixNano()), records: map[int64]*account{}}
}

// begin admits a write of a record and numbers it. ok is false if another write
// of the record is under way.
func (l *ledger) begin(record int64) (sequence uint64, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.records[record]
	if a == nil {
		a = new(account)
		l.records[record] = a
	}
	if a.writing {
		return 0, false
	}
	a.writing = true
	l.sequence++
	return l.sequence, true
}

// end notes the outcome of a write.
func (l *ledger) end(record int64, sequence uint64, acked, unknown bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.records[record]
	a.writing = false
	a.unsure = a.unsure || unknown
	if acked {
		a.acked = sequence
	}
}

// least is the oldest sequence a read that begins now may return, 0 = any.
func (l *ledger) least(record int64) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a := l.records[record]; a != nil && !a.unsure {
		return a.acked
	}
	return 0
}

// judge returns the violation that a read reveals, or nil. least must have been obtained before the
// read was sent, as a write that is acknowledged later need not be visible to it. The ledger is
// consulted again in case a write has ended with an unknown outcome in the meantime.
func (l *ledger) judge(record int64, value []byte, found bool, least uint64) error {
	if !found {
		if least > 0 && l.least(record) > 0 {
			return errLost
		}
		return nil
	}
	sequence, err := check(value, record)
	if err != nil {
		return err
	}
	if sequence < least && l.least(record) > 0 { // still sure
		return errStale
	}
	return nil
}
