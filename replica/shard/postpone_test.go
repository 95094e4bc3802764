package shard

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine/mem"
)

// Their callers do not notice that writes did not fit in the memory of one entry.
func TestPostponedWritesAreCarriedOut(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 1)
		c.openAll(0)
		c.put(0, "large", strings.Repeat("v", 1<<20))
		_, p := c.leader(0)
		const writes = 30
		served := make(chan bool, writes)
		for range writes {
			p.Write(&kv.Txn{HashKey: []byte("large"), Then: []kv.Mutation{{Kind: kv.KindGet}}}, func(out kv.Outcome, err error) {
				served <- len(out.Got) == 1 || errors.Is(err, kv.ErrBusy) // on a slow machine
			})
		}
		for range writes {
			require.True(t, <-served)
		}
	})
}

// submitLargeRead submits a write of which one entry has room for only a few, and sends n when it is answered.
// The writes of one channel share a line.
func submitLargeRead(t *testing.T, p *Shard, n int, answered chan<- int) {
	get := &kv.Txn{HashKey: []byte("large"), Then: []kv.Mutation{{Kind: kv.KindGet}}}
	p.Submit(get, nil, overload.Ticket{Line: answered}, nil, func(_ kv.Outcome, err error) {
		assert.NoError(t, err)
		answered <- n
	})
}

func TestPostponedWritesKeepTheirOrderAndLetOthersPass(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 1)
		c.tune = func(o *Options) { o.entryOps = 40 }
		c.openAll(0)
		c.put(0, "large", strings.Repeat("v", 1<<20))
		_, p := c.leader(0)
		const writes = 100
		answered := make(chan int, writes)
		others := []overload.Ticket{{}, {Line: new(int)}}
		ahead := make(chan int, len(others))
		p.proposer.turn.Lock() // so that the entries are full
		for i := range writes {
			submitLargeRead(t, p, i, answered)
		}
		for _, ticket := range others {
			p.Submit(putOf("small", "v"), nil, ticket, nil, func(_ kv.Outcome, err error) {
				assert.NoError(t, err)
				ahead <- len(answered)
			})
		}
		p.proposer.turn.Unlock()
		for range others {
			require.Less(t, <-ahead, writes/2, "the small writes are in the third entry")
		}
		for i := range writes {
			require.Equal(t, i, <-answered)
		}
	})
}

func TestPostponedLinesTakeTurns(t *testing.T) {
	// A capital names a line, and a small letter a write without one. A digit is the rank of a postponed write.
	for _, c := range []struct{ name, queued, want string }{
		{"a line regains its order", "A A1 A2", "A1 A2 A"},
		{"new writes keep their places", "x B B A y A1 z", "x B B A1 y A z"},
		{"short lines pass a long one", "A1 A2 A3 x4 y5 B6 B7", "A1 x4 y5 B6 A2 B7 A3"},
		{"the oldest goes first", "B8 B9 x1 A2 A3", "x1 A2 B8 A3 B9"},
	} {
		q := newQueue(100, time.Hour)
		for name := range strings.FieldsSeq(c.queued) {
			w := write{body: []byte(name)}
			if unicode.IsUpper(rune(name[0])) {
				w.ticket.Line = name[0]
			}
			if len(name) > 1 {
				w.rank = uint64(name[1] - '0')
			}
			q.writes.Push(w, writeCost, time.Now())
		}
		q.restoreOrder()
		var got []string
		for w := range q.writes.All() {
			got = append(got, string(w.body))
		}
		assert.Equal(t, c.want, strings.Join(got, " "), c.name)
	}
}

// The first entry postpones some of the ordered writes. It then runs out of room for old values, so the others wait.
func TestWaitingWritesDoNotOvertakePostponedOnes(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 1)
		c.openAll(0)
		replaced := strings.Split("abcdefghijkl", "")
		for _, name := range append(replaced, "large") {
			c.put(0, name, strings.Repeat("v", 1<<20))
		}
		_, p := c.leader(0)
		p.KeepChanges(true)
		p.KeepDetails(setting.Changes{Keep: time.Hour, OldValues: true})
		const writes = 40
		answered := make(chan int, writes)
		p.proposer.turn.Lock() // so that all share an entry
		for i := range writes {
			submitLargeRead(t, p, i, answered)
			if i == writes/2 {
				for _, name := range replaced {
					p.Write(putOf(name, ""), func(kv.Outcome, error) {})
				}
			}
		}
		p.proposer.turn.Unlock()
		for i := range writes {
			require.Equal(t, i, <-answered)
		}
	})
}

// countInLine submits an ordered increment, whose entry is a barrier, and returns the channel of its answer.
func (p *proposing) countInLine() <-chan error {
	answer := make(chan error, 1)
	p.Submit(incrOf("n"), nil, overload.Ticket{Line: p}, nil, func(_ kv.Outcome, err error) { answer <- err })
	synctest.Wait()
	return answer
}

func TestEntryOfAFormerTermLiftsNoLaterBarrier(t *testing.T) {
	for name, end := range map[string]func(*proposing){
		"applied":  func(p *proposing) { p.commit(0) },
		"replaced": func(p *proposing) { p.report(0, raft.ErrNotLeader) },
		"given up": func(p *proposing) { p.pass(p.o.uncertainTimeout) },
	} {
		whileLeading(t, func(t *testing.T, p *proposing) {
			p.countInLine()
			p.elect(1, 4)
			for range 1 + worthwhile {
				p.countInLine()
			}
			end(p)
			require.Equal(t, []int{1, 1}, p.sizes(), name)
			p.commit(1)
			require.Equal(t, []int{1, 1, worthwhile}, p.sizes(), name)
		})
	}
}

func TestOrderedWriteOfAFormerTermIsNotProposedAgain(t *testing.T) {
	for _, turnedBack := range []kv.Outcome{{Postponed: true}, {Waits: true}} {
		whileLeading(t, func(t *testing.T, p *proposing) {
			first := p.countInLine()
			p.elect(1, 4)
			second := p.countInLine()
			p.proposer.applied(1, []kv.Outcome{turnedBack}, runTimes{})
			p.commit(1)
			require.NoError(t, <-second)
			require.ErrorIs(t, <-first, kv.ErrNotLeader)
			require.Len(t, p.entries, 2)
		})
	}
}

// The barrier of a roll ends early if its term ends or its outcome is unknown, and yet the roll may be applied.
func TestLineKeepsItsOrderBehindARollThatIsNoLongerABarrier(t *testing.T) {
	for name, endBarrier := range map[string]func(*proposing){
		"new term": func(p *proposing) { p.elect(1, 4) },
		"given up": func(p *proposing) { p.report(2, raft.ErrUnknown) },
	} {
		whileLocked(t, func(t *testing.T, p *proposing) {
			var sums [2]int64
			submit := func(i int) {
				p.Submit(incrOf("k"), nil, overload.Ticket{Line: p}, nil, func(out kv.Outcome, _ error) { sums[i] = out.Sum })
				p.pass(maxLinger)
			}
			submit(0)
			p.commit(1)
			p.stepOnKey(1, kv.KeyRollForward)
			endBarrier(p)
			submit(1)
			for i := 2; i < len(p.entries); i++ {
				p.commit(i)
			}
			assert.Equal(t, [2]int64{1, 2}, sums, name)
		})
	}
}

func TestLargeOldValuesKeepPipelinedWritesInOrder(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 1)
		c.tune = func(o *Options) { o.entryOps = 16 }
		c.openAll(0)
		large := strings.Split("abcdefghijkl", "")
		for _, name := range large {
			c.put(0, name, strings.Repeat("v", 1<<20))
		}
		_, p := c.leader(0)
		p.KeepChanges(true)
		p.KeepDetails(setting.Changes{Keep: time.Hour, OldValues: true})
		sums := make([]chan int64, 200)
		p.proposer.turn.Lock() // so that the entries are full
		for i := range sums {
			if i < len(large) {
				p.Write(putOf(large[i], ""), func(kv.Outcome, error) {})
			}
			sums[i] = make(chan int64, 1)
			p.Write(incrOf("counter"), func(out kv.Outcome, _ error) { sums[i] <- out.Sum })
		}
		p.proposer.turn.Unlock()
		for i, sum := range sums {
			require.EqualValues(t, i+1, <-sum)
		}
	})
}

// Each of these has about 100 KB, and would be stored as 128 MB.
func TestWritesThatRepeatALongKeyAreRefused(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 1)
		c.openAll(0)
		c.put(0, "k", "v")
		_, p := c.leader(0)
		long, many := make([]byte, key.MaxHashKeyLen), slices.Repeat([]kv.Mutation{{Kind: kv.KindRemove}}, 2048)
		indexes := slices.Repeat([]kv.IndexKey{{Key: []byte{0, 0}}}, 2048)
		for i, w := range []kv.Write{
			&kv.Mutate{HashKey: long, Mutations: many},
			&kv.Txn{HashKey: long, Else: many},
			&kv.Txn{HashKey: long, If: slices.Repeat([]kv.Condition{{Test: kv.IfAny}}, 2048)},
			&kv.Update{Steps: []kv.Step{{Act: kv.ActPut, Key: long, Indexes: indexes}}},
			&kv.Update{Steps: []kv.Step{{Act: kv.ActAppend, Key: long[:2], Deltas: slices.Repeat([]uint64{1}, 3000), Indexes: indexes}}},
		} {
			require.True(t, w.Valid(), i)
			done := make(chan error, 1)
			p.Write(w, func(_ kv.Outcome, err error) { done <- err })
			require.ErrorIs(t, <-done, kv.ErrTooLarge, i)
		}
	})
}
