package core

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/arionkv/arion/internal/raft/proto"
)

// MaxCommandBytes bounds a command, so that a message with it fits into a frame.
const MaxCommandBytes = 28 << 20

type proposals struct {
	proposed []proposal
	// lastChange is the index of the last change of members that this leader has proposed, or of its
	// first entry. The next change has to wait until that is applied.
	lastChange uint64

	// acknowledged is set while the library handles an acknowledgement, and announced is a commit
	// index that followers must hear of at once; see holdCommit.
	acknowledged bool
	announced    uint64
}

// proposal is an entry whose proposer waits for its outcome.
type proposal struct {
	position
	token any
}

// Propose appends a copy of cmd to the log. If it returns nil, token is answered later: with nil once
// the command is applied, with ErrNotLeader if another entry has been committed in its place, or with
// ErrUnknown.
func (c *Core) Propose(cmd []byte, token any) error {
	size := uint64(len(cmd))
	switch {
	case !c.leads() || c.leaving():
		return ErrNotLeader
	case size == 0:
		return ErrRejected // the library could not tell it from a leader's first entry
	case size > min(MaxCommandBytes, c.cfg.MaxUnapplied):
		return ErrTooLarge
	case c.log.recentBytes > 0 && c.log.recentBytes+size > c.cfg.MaxUnapplied:
		return ErrBusy
	}
	return c.track(token, func() error { return c.node.Propose(cmd) })
}

// ProposeChange is Propose for a change of members. Its token may also be answered with ErrRejected.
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

// track has propose append an entry, and waits for its outcome. The token is noted first, so that Stop
// answers it after a panic.
func (c *Core) track(token any, propose func() error) error {
	c.proposed = append(c.proposed, proposal{position{c.log.last + 1, c.state.Term}, token})
	if propose() != nil {
		c.proposed = c.proposed[:len(c.proposed)-1]
		return ErrNotLeader // it is handing leadership over
	}
	c.wake()
	c.advance()
	return nil
}

// finishProposals answers the proposals up to the applied index. An entry has only ever one index, so
// one whose index went to another term has certainly had no effect.
func (c *Core) finishProposals(rejected []uint64) {
	c.proposed = slices.DeleteFunc(c.proposed, func(p proposal) bool {
		switch term, err := c.log.Term(p.index); {
		case p.index > c.applied.Index && p.term >= c.applied.Term:
			return false
		case p.index > c.applied.Index: // terms never fall within a log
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
