package shard

import (
	"fmt"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

// manyFields are too many for one step of a pass.
const manyFields = 5000

func fieldsOf(name string) kv.Write {
	w := &kv.Mutate{HashKey: []byte(name)}
	for i := range manyFields {
		w.Mutations = append(w.Mutations, kv.Mutation{Kind: kv.KindPut, SortKey: fmt.Append(nil, i), Value: []byte("v")})
	}
	return w
}

func lazily(name string, code object.Code, flags object.Flags, number int64) kv.Write {
	return &kv.Edit{HashKey: []byte(name), Ops: object.AppendOp(nil, code, flags, number), Lazy: true}
}

// expiries counts the live records of a hash key by their Expire.
func expiries(t *testing.T, p *Shard, name string) map[uint32]int {
	h, err := p.Acquire()
	require.NoError(t, err)
	defer h.Release()
	span, counts := kv.SpanOf([]byte(name), nil), map[uint32]int{}
	require.NoError(t, scanRecords(h, engine.IterOptions{Lower: span.Lower, Upper: span.Upper}, func(_, _ []byte, r record.Header) error {
		if !r.ExpiredAt(record.SecondsAt(p.ClockMS())) {
			counts[r.Expire]++
		}
		return nil
	}))
	return counts
}

// step applies one step of a pass, and reports whether there was any to make.
func (s *solo) step() bool {
	rule := s.rewriter.next(s.machine.rules.Load())
	if rule != nil {
		s.update(s.entry(command.KindRewrite, s.rewriter.stepOf(rule).AppendTo(nil)))
		require.NoError(s.t, s.halted)
	}
	return rule != nil
}

func (s *solo) compact() {
	require.NoError(s.t, s.live().Compact(s.t.Context(), engine.CompactOptions{}))
}

// kinds lists the kinds of the changes in a page.
func kinds(t *testing.T, page []byte) (all []feed.Kind) {
	for len(page) > 0 {
		_, batch, rest, err := feed.CutBatch(page)
		require.NoError(t, err)
		rule, _ := feed.NoteOf(batch)
		require.Nil(t, rule, "older readers reject a note")
		require.NoError(t, feed.Read(batch, func(c *feed.Change) error {
			require.Zero(t, c.Origin.Table)
			all = append(all, c.Kind)
			return nil
		}))
		page = rest
	}
	return all
}

func TestEveryMomentOfALargeChangeCanBeRestored(t *testing.T) {
	skip.IfShort(t)
	for name, change := range map[string]kv.Write{"delete": lazily("h", object.Delete, 0, 0), "expire": lazily("h", object.Expire, object.Timed, 3_600_000)} {
		t.Run(name, func(t *testing.T) {
			s := newSolo(t)
			s.KeepChanges(true)
			s.write(fieldsOf("h"))
			var before []*solo
			const steps = 10
			for range steps + 1 {
				before = append(before, s.restoring())
			}
			s.write(change)
			want := expiries(t, s.Shard, "h")
			require.Zero(t, want[0])
			during := s.restoring()
			check := func(restored *solo, replay Replay) {
				require.NoError(t, restored.machine.adoptRestored(replay))
				restored.restart()
				for more := true; more; more = restored.step() {
					require.Equal(t, want, expiries(t, restored.Shard, "h"))
				}
				require.Nil(t, restored.machine.rules.Load())
			}
			check(s.restoring(), nil)
			for i, restored := range before {
				check(restored, &ReplaySteps{Changes: s.replay})
				require.Equal(t, i < steps, s.step())
			}
			s.write(&kv.Put{Key: key.AppendStored(nil, []byte("h"), []byte("later")), Value: []byte("v")})
			want = expiries(t, s.Shard, "h")
			check(during, &ReplaySteps{Changes: s.replay})
		})
	}
}

func TestFeedIsBehindWhileItIsOwedRecords(t *testing.T) {
	s := newSolo(t)
	s.Shard.id.Number, s.machine.applier.Number = 7, 7
	s.KeepChanges(true)
	s.update(s.entry(command.KindSent, command.Sent{Duplication: 1, Cursor: []byte("c")}.AppendTo(nil)))
	s.write(fieldsOf("h"))
	start, err := s.ChangesAfter(feed.Position{}, 0)
	require.NoError(t, err)
	s.stampMS += 10
	deleted := s.stampMS
	s.write(lazily("h", object.Delete, 0, 0))
	for s.stampMS += 1000; s.machine.rules.Load() != nil; s.step() {
		out, err := s.MarkedChangesAfter(start.At, math.MaxInt)
		require.NoError(t, err)
		require.True(t, out.Owed)
		require.Equal(t, deleted, out.UntilMS)
	}
	out, err := s.ChangesAfter(start.At, math.MaxInt)
	require.NoError(t, err)
	require.False(t, out.Owed)
	require.Len(t, kinds(t, out.Page), manyFields)
}

// The records have an expiry of ten seconds stored, and a rule has lifted it.
func TestPersistOutlastsCompactionsAndARestart(t *testing.T) {
	s := newSolo(t)
	s.write(&kv.Put{Key: key.AppendStored(nil, []byte("h"), []byte("0"))}, lazily("h", object.Expire, object.Timed, 10_000), fieldsOf("h"))
	s.write(lazily("h", object.Expire, object.Persist, 0))
	s.stampMS += 100_000
	s.write(putOf("tick", ""))
	s.compact()
	require.Equal(t, map[uint32]int{0: manyFields}, expiries(t, s.Shard, "h"))

	for s.step() {
		require.Equal(t, s.machine.rules.Load() == nil, s.machine.clockSec == record.SecondsAt(s.stampMS), "the hold ends with the rule")
	}
	require.NoError(t, s.machine.Sync())
	s.restart()
	s.compact()
	require.Equal(t, map[uint32]int{0: manyFields}, expiries(t, s.Shard, "h"))
}

func TestRuleOfTheOtherHalfStaysUntilTheSplitIsOver(t *testing.T) {
	s, name := newSolo(t), nameOf(1, 0)
	s.KeepChanges(true)
	s.write(fieldsOf(name), lazily(name, object.Delete, 0, 0))
	s.update(s.entry(command.KindSplit, firstSplit.AppendTo(nil)))
	require.False(t, s.step())
	s.update(s.entry(command.KindRewrite, command.Rewrite{Prefix: recordKey(name)}.AppendTo(nil)))
	require.NotNil(t, s.machine.rules.Load())

	child := closedSolo(t, identity{Group: 2, Slots: key.Slots{From: half, To: key.SlotCount}, Rooted: true})
	require.NoError(t, child.machine.adopt(s.dir, firstSplit))
	child.KeepChanges(true)
	_, from := child.ChangesBegin()
	for more := true; more; more = child.step() {
		require.Empty(t, expiries(t, child.Shard, name))
	}
	out, err := child.ChangesAfter(from, math.MaxInt)
	require.NoError(t, err)
	require.Len(t, kinds(t, out.Page), manyFields)

	s.Purge(half)
	require.True(t, s.step())
	require.Nil(t, s.machine.rules.Load())
}

func TestLaterWriteFollowsTheRemovesInTheFeed(t *testing.T) {
	skip.IfShort(t)
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		for _, n := range c.nodes {
			n.shard(0).KeepChanges(true)
		}
		c.put(0, "first", "v")
		old, p := c.leader(0)
		for _, name := range []string{"h", "left to the next leader"} {
			_, err := do(p, fieldsOf(name))
			require.NoError(t, err)
		}
		start, err := p.ChangesAfter(feed.Position{}, 0)
		require.NoError(t, err)
		for _, w := range []kv.Write{lazily("h", object.Delete, 0, 0), putOf("h", "later")} {
			_, err = do(p, w)
			require.NoError(t, err)
		}
		out, err := p.ChangesAfter(start.At, math.MaxInt)
		require.NoError(t, err)
		all := kinds(t, out.Page)
		require.Len(t, all, manyFields+1)
		require.Equal(t, feed.Put, all[manyFields])

		p.rewriter.stepping.Store(true) // it makes no step
		_, err = do(p, lazily("left to the next leader", object.Delete, 0, 0))
		require.NoError(t, err)
		answer := make(chan error, 1)
		p.Write(putOf("left to the next leader", "v"), func(_ kv.Outcome, err error) { answer <- err })
		time.Sleep(time.Second)
		require.Empty(t, answer)
		old.stop()
		require.ErrorIs(t, <-answer, kv.ErrNotLeader)

		_, p = c.leader(0)
		eventually(t, "end of the pass", func() bool {
			p.PushClockForExpiry()
			return p.machine.rules.Load() == nil
		})
		out, err = p.ChangesAfter(out.At, math.MaxInt)
		require.NoError(t, err)
		require.Len(t, kinds(t, out.Page), manyFields)
	})
}

// The increments arrive before, during and after the pass.
func TestWritesThatWaitForAPassKeepTheirOrder(t *testing.T) {
	virtual(t, func(t *testing.T) {
		const increments = 2000
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		c.put(0, "first", "v")
		_, p := c.leader(0)
		p.KeepChanges(true)
		_, err := do(p, fieldsOf("h"))
		require.NoError(t, err)
		var answers sync.WaitGroup
		answers.Add(increments)
		p.Write(&kv.Txn{HashKey: []byte("h"), Lazy: true, Then: []kv.Mutation{{Kind: kv.KindRemoveRange}}}, func(kv.Outcome, error) {})
		waited := false
		for i := range int64(increments) {
			p.Write(incrOf("h"), func(out kv.Outcome, err error) {
				defer answers.Done()
				assert.NoError(t, err)
				assert.Equal(t, i+1, out.Sum)
			})
			time.Sleep(testLatency / 50)
			waited = waited || p.proposer.waiting.count.Load() > 0
		}
		require.True(t, waited)
		require.Nil(t, p.machine.rules.Load())
		answers.Wait()
	})
}

func TestALockKeepsTheFieldsWhoseExpiryItRemoves(t *testing.T) {
	s := newSolo(t)
	s.write(fieldsOf("h"), lazily("h", object.Expire, object.Timed, 5000))
	lock := keyStepOf(1, kv.KeyLock, "h")
	lock.Lazy, lock.MaxResults, lock.Parts[0].Do, lock.Parts[0].Ops = true, 100, nil, object.AppendOp(nil, object.Expire, object.Persist, 0)
	s.write(lock)
	s.stampMS += 3_600_000
	s.write(&kv.Put{Key: recordKey("p")})
	require.False(t, s.step(), "no pass runs under the lock")
	s.compact()

	check := func(s *solo, want map[uint32]int) {
		for more := true; more; more = s.step() {
			s.compact()
			require.Equal(t, want, expiries(t, s.Shard, "h"))
		}
		require.Zero(t, s.machine.rules.Load().HoldMS())
	}
	for committed, want := range map[uint64]map[uint32]int{1: {0: manyFields}, 2: {}} {
		restored := s.restoring()
		require.NoError(t, restored.machine.adoptRestored(&ReplaySteps{Committed: func() ([]uint64, bool, error) { return []uint64{committed}, true, nil }}))
		restored.restart()
		check(restored, want)
	}
	s.write(keyStepOf(1, kv.KeyRollForward, "h"))
	check(s, map[uint32]int{0: manyFields})
}

func TestStepsAreShort(t *testing.T) {
	s := newSolo(t)
	s.KeepChanges(true)
	s.write(fieldsOf("h"), lazily("h", object.Delete, 0, 0))
	steps := 0
	for s.step() {
		steps++
	}
	require.Equal(t, 10, steps)
}
