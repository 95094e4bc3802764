package txn

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
)

// State is how far a transaction is. The numbers are on disk.
type State uint8

// The states.
const (
	StateNone      State = iota // there is no monitor
	StateOpen                   // undecided
	StateCommitted              // locks may be left
	StateRetired                // committed, and no lock is left
	StateAborted
)

// Monitor is where a transaction is decided. The zero Monitor is none.
//
//	┌───────────┬─────────────────┬──────────┬───────────┬────────────────────────┐
//	│ format u8 │ deadline u32 BE │ state u8 │ id u64 BE │ digests, 20 bytes each │
//	└───────────┴─────────────────┴──────────┴───────────┴────────────────────────┘
type Monitor struct {
	Deadline uint32
	State    State
	ID       uint64
	Digests  []byte // of the records that it may have locked, in order
	// Key takes the place of Digests in a table of model records; see keylock.go.
	Key *KeyMonitor
}

const (
	monitorHeadLen = 1 + 4 + 1 + 8
	// KeepDecisionSec is how long a finished monitor stays, for a client that has missed the answer.
	KeepDecisionSec = 3600
)

// AppendTo appends the stored form.
func (m Monitor) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, formatOf(m.Key != nil)), m.Deadline)
	dst = binary.BigEndian.AppendUint64(append(dst, byte(m.State)), m.ID)
	if m.Key != nil {
		return m.Key.appendTo(dst)
	}
	return append(dst, m.Digests...)
}

// DecodeMonitor reads a monitor, which aliases b.
func DecodeMonitor(b []byte) (Monitor, error) {
	if len(b) < monitorHeadLen || b[0] != format && b[0] != keyFormat {
		return Monitor{}, ErrMalformed
	}
	m := Monitor{Deadline: binary.BigEndian.Uint32(b[1:]), State: State(b[5]), ID: binary.BigEndian.Uint64(b[6:]), Digests: b[monitorHeadLen:]}
	ok := true
	if b[0] == keyFormat {
		m.Key, ok = decodeKeyMonitor(m.Digests)
		m.Digests = nil
	}
	if !ok || m.State < StateOpen || m.State > StateAborted || len(m.Digests)%kv.DigestLen != 0 {
		return Monitor{}, ErrMalformed
	}
	return m, nil
}

// Finished reports whether no lock depends on the monitor any more.
func (m Monitor) Finished() bool { return m.State == StateRetired || m.State == StateAborted }

// After returns the monitor after a step, and the step's result code. A decision never changes.
//
// The transitions are:
//
//	none       TxnOpen                       open
//	open       TxnExtend by the deadline     open
//	open       TxnCommit by the deadline     committed
//	open       TxnFence, or late TxnCommit   aborted
//	committed  TxnRetire                     retired
//	any        TxnClose                      none
//
// A code other than OK does not imply that the monitor is unchanged: the step that aborts returns
// Aborted.
func (m Monitor) After(s *kv.TxnStep, now uint32) (Monitor, uint8) {
	switch {
	case s.Do == kv.TxnClose:
		return Monitor{}, bins.OK
	case s.Do == kv.TxnOpen && m.State == StateNone:
		deadline := now + min(cmp.Or(s.Seconds, DefaultTimeoutSec), MaxTimeoutSec)
		return m.extended(s.Digests, s.ID, deadline)
	case s.Do == kv.TxnOpen:
		return m, MonitorExists
	case m.State == StateNone, s.Do == kv.TxnExtend && now > m.Deadline:
		return m, Expired
	case m.State == StateOpen:
		return m.afterOpen(s, now)
	case m.State == StateAborted:
		return m, Aborted
	case s.Do == kv.TxnRetire:
		return Monitor{Deadline: m.Deadline, State: StateRetired}, bins.OK
	}
	return m, Committed
}

// afterOpen handles the steps on an undecided monitor. What reaches its end is a fence or a late
// commit, and both abort.
func (m Monitor) afterOpen(s *kv.TxnStep, now uint32) (Monitor, uint8) {
	switch {
	case s.Do == kv.TxnExtend:
		return m.extended(s.Digests, m.ID, m.Deadline)
	case s.Do == kv.TxnRetire:
		return m, bins.Parameter
	case s.Do == kv.TxnCommit && now <= m.Deadline:
		m.State = StateCommitted
		return m, bins.OK
	}
	return Monitor{Deadline: m.Deadline, State: StateAborted}, Aborted
}

// extended returns an open monitor with digests added. The list is kept sorted and free of
// duplicates, so repeating a step is harmless.
func (m Monitor) extended(digests []byte, id uint64, deadline uint32) (Monitor, uint8) {
	all := slices.SortedFunc(slices.Chunk(slices.Concat(m.Digests, digests), kv.DigestLen), bytes.Compare)
	if all = slices.CompactFunc(all, bytes.Equal); len(all) > MaxWrites {
		return m, TooManyWrites
	}
	return Monitor{Deadline: deadline, State: StateOpen, ID: id, Digests: bytes.Join(all, nil)}, bins.OK
}
