package core

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/arionkv/arion/internal/raft/proto"
)

// MaxCommandBytes limits the size of a command, so that a message containing it fits into one frame.
const MaxCommandBytes = 28 << 20

type proposals struct {
	proposed []proposal
	// lastChange is the index of the last membership change that this leader proposed or, if there is none, of
	// its first entry. The next change must wait until that entry is applied.
	lastChange uint64

	// acknowledged is set while the library processes an acknowledgement. announced is a commit index that must
	// be sent to followers without delay; see holdCommit.
	acknowledged bool
	announced    uint64
}

// proposal is a log entry whose proposer is waiting for the outcome.
type proposal struct {
	position
	token any
}

// Propose appends a copy of cmd to the log. If Propose returns nil, the core later emits an Answer with the
// given token. The Answer's error is nil if the command was applied, ErrNotLeader if another entry was committed
// in its place, and otherwise ErrUnknown.
func (c *Core) Propose(cmd []byte, token any) error {
	size := uint64(len(cmd))
	switch {
	case !c.leads() || c.leaving():
		return ErrNotLeader
	case size == 0:
		return ErrRejected // an empty command would be indistinguishable from a new leader's first entry
	case size > min(MaxCommandBytes, c.cfg.MaxUnapplied):
		return ErrTooLarge
	case c.log.recentBytes > 0 && c.log.recentBytes+size > c.cfg.MaxUnapplied:
		return ErrBusy
	}
	return c.track(token, func() error { return c.node.Propose(cmd) })
}

// ProposeChange is like Propose, but for a membership change. The Answer's error may also be ErrRejected.
func (c *Core) ProposeChange(change proto.Change, token any) error {
	switch {
	case !c.leads():
		return ErrNotLeader
	case change.Founding || validateChange(change) != nil:
		return ErrRejected
	case c.applied.Index < c.lastChange:
		return ErrBusy
	}
	err := c.track(token, func() error { return c.node.ProposeConfChange(&raftpb.ConfChange{Context: change.AppendTo(nil)}) })
	if err == nil {
		c.lastChange = c.log.last
	}
	return err
}

// track calls the propose function to append an entry, and registers the token for that entry's Answer. The
// token is registered first, so that Stop still emits an Answer if the function panics.
func (c *Core) track(token any, propose func() error) error {
	c.proposed = append(c.proposed, proposal{position{c.log.last + 1, c.state.Term}, token})
	if propose() != nil {
		c.proposed = c.proposed[:len(c.proposed)-1]
		return ErrNotLeader // a leadership transfer is in progress
	}
	c.wake()
	c.advance()
	return nil
}

// finishProposals emits an Answer for each proposal whose outcome is now known. If a proposal's log index now
// holds an entry from another term, the proposal definitely had no effect, because an entry never moves to a
// different index.
func (c *Core) finishProposals(rejected []uint64) {
	c.proposed = slices.DeleteFunc(c.proposed, func(p proposal) bool {
		switch term, err := c.log.Term(p.index); {
		case p.index > c.applied.Index && p.term >= c.applied.Term:
			return false
		case p.index > c.applied.Index: // terms never decrease within a log
			c.answer(p.token, 0, ErrNotLeader)
		case err != nil:
			c.answer(p.token, 0, ErrUnknown)
		case term != p.term:
			c.answer(p.token, 0, ErrNotLeader)
		case slices.Contains(rejected, p.index):
			c.answer(p.token, 0, ErrRejected)
		default:
			c.answer(p.token, p.index, nil)
		}
		return true
	})
}

func (c *Core) abandonProposals() {
	for _, p := range c.proposed {
		c.answer(p.token, 0, ErrUnknown)
	}
	c.proposed = nil
}
