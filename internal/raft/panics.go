package raft

import (
	"errors"
	"fmt"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// dragonboat panics when a message contradicts a replica's state, which would end the process and
// every other replica in it. recovering wraps the function that passes messages to the core, and
// recovers from such panics.

// checksFirst are the messages on which the core panics before it has changed
// anything, so that it can go on without them.
func checksFirst(t raftpb.MessageType) bool {
	return t == raftpb.Heartbeat || t == raftpb.Replicate || t == raftpb.InstallSnapshot
}

// recovering returns next with its panics caught. If a panic left the core unchanged (see checksFirst), only the
// message is dropped. Any other panic or error is fatal to it: the replica ignores all further
// messages and is stopped. Host.Fail runs on its own goroutine, since the handler is called with
// the replica's raft mutex held.
func (h *Host) recovering(shardID, replicaID uint64, next handler) handler {
	failed := false
	var log disputed
	return func(m raftpb.Message) error {
		if failed {
			return nil
		}
		err := guarded(func() error { return next(m) })
		if errors.Is(err, errPanic) && checksFirst(m.Type) {
			h.refusals.note(&m, nil, err)
			err = log.dispute(&m, err, time.Now())
		} else if m.Type == raftpb.Replicate && len(m.Entries) > 0 {
			log = disputed{}
		}
		if err != nil {
			failed = true
			go h.Fail(shardID, replicaID, fmt.Errorf("raft cannot go on after %v: %w", m.Type, err))
		}
		return nil
	}
}

// ErrDisputed: the leader and this replica disagree about entries that both take for
// committed. One of them has lost what it promised to keep, or was told lies.
var ErrDisputed = errors.New("the log contradicts the leader's")

// disputed notices when all entries that arrive contradict the log. A single message
// may be a stranger's; a leader repeats itself.
type disputed struct {
	since time.Time
	count int
}

const (
	disputeTime  = 10 * time.Second
	disputeCount = 20
)

// dispute counts a message on which the core panicked. It returns ErrDisputed once Replicate
// messages have failed at least disputeCount times and for at least disputeTime.
func (d *disputed) dispute(m *raftpb.Message, err error, now time.Time) error {
	if m.Type != raftpb.Replicate {
		return nil
	}
	if d.count++; d.count == 1 {
		d.since = now
	}
	if d.count < disputeCount || now.Sub(d.since) < disputeTime {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrDisputed, err)
}

var errPanic = errors.New("raft gave up")

// guarded turns a panic of f into an error.
func guarded(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", errPanic, r)
		}
	}()
	return f()
}
