package shard

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
)

// playedRounds are the rounds of a proposing replica, which the test starts.
type playedRounds struct {
	active, full atomic.Bool
	joined       atomic.Pointer[func(raft.Proposer)]
}

func (*stillGroup) InRounds() bool { return false }

func (g proposals) InRounds() bool { return g.to.rounds.active.Load() }

func (g proposals) JoinRound(propose func(raft.Proposer)) bool {
	if g.to.rounds.full.Load() {
		return false
	}
	assert.Nil(g.to.t, g.to.rounds.joined.Swap(&propose), "it has joined twice")
	return true
}

// round lets the replica propose, if it has joined.
func (p *proposing) round() {
	propose := p.rounds.joined.Swap(nil)
	if propose != nil {
		(*propose)(p.group)
		synctest.Wait()
	}
}

func whileInRounds(t *testing.T, test func(*testing.T, *proposing)) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.rounds.active.Store(true)
		test(t, p)
	})
}

func TestRoundReplacesTheWaitForFewCallers(t *testing.T) {
	for names, want := range map[string][]int{"a b c": {3, 1}, "a b c d e f": {6}} {
		whileInRounds(t, func(t *testing.T, p *proposing) {
			p.proposer.entryTime.Store(int64(longWay / 2))
			p.count(strings.Fields(names)...)
			require.Empty(t, p.entries)
			p.round()
			p.commit(0)
			p.count("a again")
			p.round()
			require.Equal(t, want, p.sizes())
			p.pass(maxLinger)
			require.Len(t, p.entries, 2)
		})
	}
}

func TestWritesThatFitNoRoundAreProposedAtOnce(t *testing.T) {
	whileInRounds(t, func(t *testing.T, p *proposing) {
		p.count(strings.Repeat("long", maxRoundBytes/4))
		require.Len(t, p.entries, 1)
		p.commit(0)
		p.round()
		p.rounds.full.Store(true)
		p.count("short")
		require.Len(t, p.entries, 2)
	})
}

func TestRoundDoesNotWaitForTheProposersTurn(t *testing.T) {
	whileInRounds(t, func(t *testing.T, p *proposing) {
		p.count("a")
		p.proposer.turn.Lock()
		(*p.rounds.joined.Swap(nil))(p.group)
		p.proposer.turn.Unlock()
		synctest.Wait()
		require.Len(t, p.entries, 1)
	})
}

func TestWriteThatAwaitsARoundIsRefusedWithItsCause(t *testing.T) {
	whileInRounds(t, func(t *testing.T, p *proposing) {
		p.count("busy")
		p.refusal = raft.ErrBusy
		p.round()
		p.refusal = nil
		p.count("deposed")
		p.elect(1, 4)
		p.round()
		require.Equal(t, map[string]error{"busy": errBusy, "deposed": kv.ErrNotLeader}, p.answers)
		require.Empty(t, p.entries)
	})
}

func TestRoundDoesNotWaitForTheCallbackOfARefusal(t *testing.T) {
	for timeout, want := range map[time.Duration]error{time.Millisecond: overload.ErrLate, time.Minute: errBusy} {
		whileInRounds(t, func(t *testing.T, p *proposing) {
			p.refusal = raft.ErrBusy
			answer := make(chan error)
			ticket := overload.Ticket{Deadline: time.Now().Add(timeout)}
			p.Submit(incrOf("a"), nil, ticket, nil, func(_ kv.Outcome, err error) { answer <- err })
			p.pass(2 * time.Millisecond)
			p.round()
			require.Equal(t, want, <-answer)
		})
	}
}
