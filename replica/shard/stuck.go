package shard

import (
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/replica/command"
)

// StuckError is the reason of a replica that stopped in front of a log entry which it
// cannot read. If the entry is committed, all replicas stop there; an operator may let
// them go on behind it, see Skip.
type StuckError struct {
	Index uint64
	Err   error
}

func (e *StuckError) Error() string {
	return fmt.Sprintf("log entry %d cannot be applied: %v", e.Index, e.Err)
}

func (e *StuckError) Unwrap() error { return e.Err }

// StuckIndex is the entry in front of which a replica has stopped, or 0 if err is
// another reason.
func StuckIndex(err error) int64 {
	if stuck, ok := errors.AsType[*StuckError](err); ok {
		return int64(stuck.Index)
	}
	return 0
}

// stuck stores the writes that precede an undecodable entry and returns the StuckError for it.
func (m *machine) stuck(h *Handle, e raft.Command, err error) error {
	if err := m.endRun(h); err != nil {
		return err
	}
	return &StuckError{e.Index, fmt.Errorf("%w (%d bytes: %.32x)", err, len(e.Cmd), e.Cmd)}
}

// Skip names the entries that count as applied if they cannot be read, by order of an
// operator. Every replica of the shard must get the same order.
func (p *Shard) Skip(entries []int64) { p.machine.skip.Store(&entries) }

// skips reports whether an entry is to be passed over.
func (m *machine) skips(index uint64) bool {
	order := m.skip.Load()
	if order == nil || !slices.Contains(*order, int64(index)) {
		return false
	}
	m.log.WithField("index", index).Warn("skipping an unreadable log entry at an operator's request")
	return true
}

// passOver applies an entry as an empty one, and flushes, so that no replay meets it again. The
// order may be gone by then: the catalog drops it when the shard is recovered from a survivor, which
// would stop here and lose the writes that follow.
func (m *machine) passOver(h *Handle, index uint64) error {
	empty := command.Entry{Header: command.Header{Kind: command.KindNoop}}
	if _, err := m.applier.Apply(h, empty, index, m.batch, nil); err != nil {
		return fmt.Errorf("entry %d: %w", index, err)
	}
	m.pending = true
	if err := m.endRun(h); err != nil {
		return err
	}
	return m.withSpace(h.Flush)
}
