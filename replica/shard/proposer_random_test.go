package shard

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// Clients repeat a write that was refused. So whatever raft and elections do, a refused write never takes effect, an
// acknowledged one does exactly once, and each gets one answer. The writes of a line take effect in their order,
// although apply postpones some, and others wait for locks. In half of the histories, rounds begin and end.
func TestAnswersAreTrueWhateverRaftDoes(t *testing.T) {
	skip.IfShort(t)
	random, seen := seed.Rand(t), map[any]bool{}
	for i := range 24 {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			whileLeading(t, func(_ *testing.T, p *proposing) {
				h := newRandomHistory(p, rand.New(rand.NewPCG(random.Uint64(), 0)), seen)
				for range 300 {
					h.submitSomething()
					if i%4 >= 2 {
						h.playRounds()
					}
					h.playRaft()
					h.checkQueue()
				}
				if i%2 == 0 {
					h.finishAsLeader()
				} else {
					h.finishAsFollower()
				}
				h.checkAnswers()
			})
		})
	}
	events := []any{nil, kv.ErrTimeout, kv.ErrNotLeader, errBusy, errSlow, sawPostponed, sawWaiting, sawRound}
	for _, event := range events {
		assert.True(t, seen[event], "no history has had: %v", event)
	}
}

const (
	sawPostponed = "a postponed write of a line"
	sawWaiting   = "a waiting write"
	sawRound     = "an entry in a round"
)

// randomHistory plays the clients and raft against a real proposer and state machine.
type randomHistory struct {
	*proposing
	random  *rand.Rand
	seen    map[any]bool // answers and states, shared by all histories
	distant bool         // the followers are far away, so small entries overlap
	term    uint64
	next    int // the first proposal that is neither committed nor replaced
	writes  []*drawnWrite
}

// drawnWrite is a submitted write and its answer, which proposing.mu guards.
type drawnWrite struct {
	counter  []byte // the key of a record that only this write increments, or nil
	line     any
	admitted bool // Submit has returned without an answer
	answers  int
	err      error
	place    int // among the writes of its line that have taken effect
}

// largeValue is read to use up the memory budget of an entry, so that apply postpones the Txns and steps behind it.
var largeValue = strings.Repeat("v", 8<<20)

func newRandomHistory(p *proposing, random *rand.Rand, seen map[any]bool) *randomHistory {
	p.write(putOf("large", largeValue))
	p.proposer.turn.Lock()
	defer p.proposer.turn.Unlock()
	p.o.entryOps = 3 + random.IntN(12)
	p.proposer.queue.maxOps = 2 * p.o.entryOps
	return &randomHistory{proposing: p, random: random, seen: seen, distant: random.IntN(3) > 0, term: 2}
}

func (h *randomHistory) submitSomething() {
	hashKey, name := fmt.Append(nil, "k", h.random.IntN(2)), fmt.Append(nil, len(h.writes))
	counter := key.AppendStored(nil, hashKey, name)
	switch choice := h.random.IntN(20); {
	case choice < 1:
		h.submit(&kv.Txn{HashKey: []byte("large"), Then: []kv.Mutation{{Kind: kv.KindGet}}}, &drawnWrite{})
	case choice < 3:
		h.submitStep(kv.KeyLock, uint64(1+len(h.writes)), hashKey)
	case choice < 6:
		h.unlockAll()
	case choice < 9:
		h.submit(&kv.Add{Key: counter, Delta: 1}, &drawnWrite{counter: counter})
	default:
		w := &drawnWrite{counter: counter}
		if choice > 10 {
			w.line = string(hashKey)
		}
		h.submit(&kv.Txn{HashKey: hashKey, Then: []kv.Mutation{
			{Kind: kv.KindAdd, SortKey: []byte("place"), Delta: 1}, {Kind: kv.KindAdd, SortKey: name, Delta: 1},
		}}, w)
	}
}

func (h *randomHistory) submitStep(do kv.KeyAction, id uint64, hashKey []byte) {
	part := kv.Part{HashKey: hashKey, Do: []kv.Mutation{{Kind: kv.KindPut, SortKey: []byte("locked")}}}
	step := &kv.KeyStep{Do: do, ID: id, Deadline: math.MaxUint32, Parts: []kv.Part{part}, Places: []uint16{0}}
	h.submit(step, &drawnWrite{})
}

func (h *randomHistory) unlockAll() {
	for _, hashKey := range [][]byte{[]byte("k0"), []byte("k1")} {
		for _, lock := range h.WriteLocks(hashKey) {
			h.submitStep(kv.KeyRollForward, lock.ID, hashKey)
		}
	}
}

func (h *randomHistory) submit(op kv.Write, w *drawnWrite) {
	h.writes = append(h.writes, w)
	ticket := overload.Ticket{Line: w.line, Followed: w.line != nil && h.random.IntN(4) == 0}
	h.Submit(op, nil, ticket, nil, func(out kv.Outcome, err error) {
		h.mu.Lock()
		defer h.mu.Unlock()
		w.answers, w.err = w.answers+1, err
		if err == nil && w.counter != nil {
			assert.Equal(h.t, "1", h.stored(w.counter), "acknowledged before it can be read")
			assert.Equal(h.t, h.index, h.AppliedIndex())
		}
		if err == nil && w.line != nil {
			w.place, err = strconv.Atoi(string(out.Got[0].Value))
			assert.NoError(h.t, err)
		}
	})
	synctest.Wait()
	w.admitted = w.answers == 0
}

// stored returns the value of a record, which is empty if there is none.
func (h *randomHistory) stored(storedKey []byte) string {
	row, found, err := h.live().Get(storedKey, nil)
	if !assert.NoError(h.t, err) || !found {
		return ""
	}
	_, value, err := record.Decode(row)
	assert.NoError(h.t, err)
	return string(value)
}

func (h *randomHistory) playRounds() {
	h.rounds.active.Store(h.random.IntN(8) > 0)
	h.rounds.full.Store(h.random.IntN(8) == 0)
	if h.random.IntN(2) == 0 {
		return
	}
	before := len(h.entries)
	h.round()
	h.seen[sawRound] = h.seen[sawRound] || len(h.entries) > before
}

func (h *randomHistory) playRaft() {
	if h.distant {
		h.proposer.roundTrip.Store(int64(2 * longWay))
	}
	h.pass(time.Millisecond)
	switch choice := h.random.IntN(40); {
	case choice < 2, choice < 10 && !h.leadership.get().mine:
		h.term++
		h.elect(1+h.random.Uint64N(4)/3, h.term)
	case choice < 4:
		h.pass(time.Duration(h.random.IntN(1500)) * time.Millisecond)
	case h.next == len(h.entries):
	case choice == 4:
		h.report(h.next, raft.ErrNotLeader)
		h.next++
	case choice == 5:
		h.report(h.next, raft.ErrUnknown) // it may still be committed
	case choice < 18:
		h.commit(h.next)
		h.next++
	}
}

// checkQueue requires that only writes that have left the queue before can exceed its limit.
func (h *randomHistory) checkQueue() {
	q, fresh := h.proposer.queue, 0
	q.mu.Lock()
	defer q.mu.Unlock()
	for w := range q.writes.All() {
		if w.rank == 0 {
			fresh++
		} else if isOrdered(*w) {
			h.seen[sawPostponed] = true
		}
	}
	require.LessOrEqual(h.t, fresh, q.maxOps)
	if h.proposer.waiting.count.Load() > 0 {
		h.seen[sawWaiting] = true
	}
}

func (h *randomHistory) commitAll() {
	for ; h.next < len(h.entries); h.next++ {
		h.commit(h.next)
	}
}

// finishAsLeader has no further faults, and lets no timeout pass. So a write that is stuck gets no answer.
func (h *randomHistory) finishAsLeader() {
	for busy := true; busy; busy = h.next < len(h.entries) {
		h.commitAll()
		h.unlockAll()
		h.round()
		h.pass(maxLinger + time.Duration(h.proposer.roundTrip.Load())/entriesPerTrip)
	}
}

func (h *randomHistory) finishAsFollower() {
	h.elect(2, h.term+1)
	h.pass(time.Minute)
	h.commitAll()
}

func (h *randomHistory) checkAnswers() {
	require.Empty(h.t, h.proposer.flights)
	allowed := map[error][]string{
		nil: {"1"}, kv.ErrTimeout: {"", "1"}, kv.ErrNotLeader: {""}, kv.ErrContended: {""}, errBusy: {""}, errSlow: {""},
	}
	lastPlace := map[any]int{}
	for i, w := range h.writes {
		h.seen[w.err] = true
		require.Equal(h.t, 1, w.answers, "answers to write %d", i)
		require.Contains(h.t, allowed, w.err, "write %d", i)
		if w.counter != nil {
			require.Contains(h.t, allowed[w.err], h.stored(w.counter), "write %d: %v", i, w.err)
		}
		if w.admitted {
			require.NotErrorIs(h.t, w.err, overload.ErrOverloaded, "write %d had been admitted", i)
		}
		if w.line != nil && w.err == nil {
			require.Greater(h.t, w.place, lastPlace[w.line], "write %d has overtaken one of its line", i)
			lastPlace[w.line] = w.place
		}
	}
}
