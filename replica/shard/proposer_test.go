package shard

import (
	"bytes"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/test/seed"
)

// proposing is a leader whose proposals go to the test.
type proposing struct {
	*solo
	rounds playedRounds

	// The proposer uses these fields under mu. The test uses them after synctest.Wait, while the
	// proposer is blocked.
	mu      sync.Mutex
	refusal error
	entries [][]byte
	dones   []func(any, error)
	answers map[string]error // by the name of the counter that was written
}

// whileLeading runs a test in simulated time.
func whileLeading(t *testing.T, test func(*testing.T, *proposing)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.UnixMilli(soloStartMS)))
		p := &proposing{solo: newSolo(t), answers: map[string]error{}}
		p.group = proposals{p.raft, p}
		p.wg.Go(p.proposer.run)
		defer func() {
			close(p.closing)
			p.kill()
			p.wg.Wait()
		}()
		p.elect(1, 2)
		test(t, p)
	})
}

// proposals is the group of a proposing replica.
type proposals struct {
	*stillGroup
	to *proposing
}

func (g proposals) Propose(cmd []byte, done func(any, error)) error {
	p := g.to
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refusal == nil {
		p.entries, p.dones = append(p.entries, bytes.Clone(cmd)), append(p.dones, done)
	}
	return p.refusal
}

func (p *proposing) elect(leader, term uint64) {
	p.onLeader(leader, term)
	synctest.Wait()
}

func (p *proposing) pass(d time.Duration) {
	p.mu.Lock() // a timer that wakes the proposer does not order it after what the test has done
	timer := time.After(d)
	p.mu.Unlock()
	<-timer
	synctest.Wait()
}

// count increments counters, without waiting for the answers.
func (p *proposing) count(names ...string) {
	for _, name := range names {
		p.Write(incrOf(name), func(_ kv.Outcome, err error) {
			p.mu.Lock()
			defer p.mu.Unlock()
			_, twice := p.answers[name]
			assert.False(p.t, twice, "%s is answered twice", name)
			if p.answers[name] = err; err == nil {
				assert.Equal(p.t, "1", p.value(name), "acknowledged before it can be read")
				assert.Equal(p.t, p.index, p.AppliedIndex())
			}
		})
		synctest.Wait()
	}
}

// commit applies the ith proposal.
func (p *proposing) commit(i int) {
	p.index++
	p.update(raft.Command{Index: p.index, Cmd: p.entries[i]})
	synctest.Wait()
	if p.halted != nil {
		p.report(i, raft.ErrUnknown)
	}
	p.report(i, nil)
}

// report is raft's word on the ith proposal. Only the first counts.
func (p *proposing) report(i int, err error) {
	if done := p.dones[i]; done != nil {
		p.dones[i] = nil
		done(nil, err)
		synctest.Wait()
	}
}

// sizes are the numbers of writes in the proposals.
func (p *proposing) sizes() []int {
	sizes := make([]int, len(p.entries))
	for i, cmd := range p.entries {
		_, e, err := decodeEntry(cmd)
		require.NoError(p.t, err)
		for c := e.Writes(); c.Next(); {
			sizes[i]++
		}
	}
	return sizes
}

func TestLoneWriterNeverWaits(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		for i := range 20 {
			p.count(strconv.Itoa(i))
			require.Len(t, p.entries, i+1)
			p.pass(time.Millisecond)
			p.commit(i)
		}
	})
}

func TestEntryWaitsForTheCallersJustAnswered(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.proposer.entryTime.Store(int64(longWay / 2))
		p.count("a", "b", "c")
		p.commit(0)
		require.Equal(t, []int{1}, p.sizes())
		p.count("a again")
		require.Equal(t, []int{1, 3}, p.sizes(), "all three are back")

		p.commit(1)
		p.count("b again")
		p.pass(4*time.Millisecond - 1)
		require.Len(t, p.entries, 2)
		p.pass(1)
		require.Equal(t, []int{1, 3, 1}, p.sizes(), "the others do not come")
	})
}

// Small entries overlap only if the followers are far away.
func TestWindowOfEntries(t *testing.T) {
	for roundTrip, want := range map[time.Duration][]int{0: {1, 64, 64, 64}, 2 * longWay: {1, 1, 64, 64, 64, 64, 42}} {
		whileLeading(t, func(t *testing.T, p *proposing) {
			p.proposer.roundTrip.Store(int64(roundTrip))
			for i := range 300 {
				p.count(strconv.Itoa(i))
			}
			p.pass(roundTrip / entriesPerTrip)
			require.Equal(t, want, p.sizes())
			if p.commit(0); roundTrip == 0 {
				want = append(want, 107)
			}
			require.Equal(t, want, p.sizes())
		})
	}
}

// The same replica may lead again without having heard of those who led in between.
func TestNewTermRefusesTheQueueAndWaitsForWhatWasProposed(t *testing.T) {
	for _, leader := range []uint64{0, 1, 2} {
		whileLeading(t, func(t *testing.T, p *proposing) {
			p.count("proposed", "queued")
			p.elect(leader, 4)
			p.pass(p.o.uncertainTimeout - 1)
			require.Equal(t, map[string]error{"queued": kv.ErrNotLeader}, p.answers)
			p.pass(1)
			require.Equal(t, kv.ErrTimeout, p.answers["proposed"])
		})
	}
}

func TestEntryCommittedByTheNextLeaderIsAcknowledged(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.count("n")
		p.elect(2, 3)
		p.commit(0)
		require.Equal(t, map[string]error{"n": nil}, p.answers)
	})
}

// Sequence numbers begin anew in every life of a replica.
func TestEntryOfAnotherLifeAnswersNobody(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.count("n")
		old := p.entryOf(incrOf("n"))
		envelope{p.proposer.id + 1, 1}.append(old.Cmd[:0])
		p.update(old)
		require.Empty(t, p.answers)
	})
}

func TestWriteThatCouldNotBeStoredHasAnUnknownOutcome(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.count("n")
		p.faults.Add(faulty.Fault{Op: faulty.Apply, Err: errInjected})
		p.commit(0)
		require.Equal(t, kv.ErrTimeout, p.answers["n"], "the other replicas have applied it")
	})
}

func TestEntryThatIsTooLargeNamesTheSettings(t *testing.T) {
	require.ErrorContains(t, proposeError(raft.ErrTooLarge), "raft.max_in_mem_log, which is 5% of node.memory")
}

func TestProposalsThatRaftRefuses(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		for refusal, want := range map[error]error{
			raft.ErrBusy: kv.ErrBusy, raft.ErrTooLarge: kv.ErrTooLarge,
			raft.ErrNotLeader: kv.ErrNotLeader, raft.ErrStopped: kv.ErrNotLeader,
		} {
			p.refusal = refusal
			p.count(refusal.Error())
			require.ErrorIs(t, p.answers[refusal.Error()], want)
			require.Empty(t, p.proposer.flights)
		}
	})
}

func TestLeaderStampsItsClockAndSettingsIntoTheEntry(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.SetDefaultTTL(60)
		p.KeepChanges(true)
		p.count("n")
		_, e, err := decodeEntry(p.entries[0])
		require.NoError(t, err)
		require.Equal(t, command.Header{
			Kind: command.KindWrites, StampMS: soloStartMS, DefaultTTL: 60, Follow: true,
			Level: release.Minimum, Allowance: allowance(),
		}, e.Header)
	})
}

func TestTraceTellsRaftFromTheEngine(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		var trace Trace
		p.faults.Add(faulty.Fault{Op: faulty.Apply, Delay: 3 * time.Millisecond})
		p.Submit(incrOf("n"), nil, overload.Ticket{}, &trace, func(kv.Outcome, error) {})
		p.pass(7 * time.Millisecond)
		p.commit(0)
		require.Equal(t, 7*time.Millisecond, trace.Applying.Sub(trace.Proposed))
		require.Equal(t, 3*time.Millisecond, trace.Stored.Sub(trace.Applying))
	})
}

// When raft lets go of a replica, what it was given may still be committed by the others. What was
// only queued is safe to repeat elsewhere.
func TestRemovalAnswersEachWriteByHowFarItGot(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		p.count("proposed", "queued")
		p.kill()
		synctest.Wait()
		p.count("late")

		require.Equal(t, map[string]error{"proposed": kv.ErrTimeout, "queued": errRemoved, "late": errRemoved}, p.answers)
	})
}

// A write may be let in before a split and reach the log behind it. Acknowledging it would lose it,
// because the child begins with what precedes the split.
func TestWriteOvertakenByASplitIsRefused(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		stays, moves := nameOf(0, 0), nameOf(1, 0)
		p.Split(firstSplit, func(err error) { assert.NoError(t, err) })
		p.count(moves, stays)
		p.commit(0)
		p.commit(1)

		require.Equal(t, map[string]error{moves: kv.ErrForeign, stays: nil}, p.answers)
		require.Empty(t, p.value(moves))
	})
}

// Raft may give an entry up, or never speak of it again. The writes behind it go on all the same.
func TestLostEntryDoesNotBlockTheQueue(t *testing.T) {
	for name, tc := range map[string]struct {
		lose func(*proposing)
		want error
	}{
		"replaced": {func(p *proposing) { p.report(0, raft.ErrNotLeader) }, kv.ErrNotLeader},
		"unknown":  {func(p *proposing) { p.report(0, raft.ErrUnknown) }, kv.ErrTimeout},
		"silence":  {func(p *proposing) { p.pass(1) }, kv.ErrTimeout},
	} {
		whileLeading(t, func(t *testing.T, p *proposing) {
			p.count("earlier")
			p.commit(0)
			p.entries, p.dones = nil, nil
			p.pass(time.Second) // the alarm is set for an entry that is over
			p.count("lost", "next")
			p.pass(p.o.proposalTimeout - 1)
			require.Len(t, p.answers, 1, name)
			tc.lose(p)

			require.Equal(t, []int{1, 1}, p.sizes(), "%s: it is not proposed again", name)
			p.commit(1)
			require.Equal(t, map[string]error{"earlier": nil, "lost": tc.want, "next": nil}, p.answers, name)
		})
	}
}

// Waking a goroutine costs a lone writer more than all else that the proposer does.
func TestLoneWriterWakesNobody(t *testing.T) {
	p := &proposing{solo: newSolo(t)} // the proposer's goroutine does not run
	p.group = proposals{p.raft, p}
	p.onLeader(1, 2)
	<-p.proposer.queue.wake
	p.proposer.step()
	answered := 0
	for i := range 3 {
		p.Write(incrOf("n"), func(kv.Outcome, error) { answered++ })
		require.Len(t, p.entries, i+1)
		p.update(raft.Command{Index: uint64(i + 1), Cmd: p.entries[i]})
		p.dones[i](nil, nil)
		require.Equal(t, i+1, answered)
		require.Empty(t, p.proposer.queue.wake)
	}
}

// A write must not take the short way past those that wait.
func TestWritesKeepTheirOrderWhicheverWayTheyGo(t *testing.T) {
	random := seed.Rand(t)
	virtual(t, func(t *testing.T) {
		inMemory(t)
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		c.put(0, "warm", "1")
		_, p := c.leader(0)
		var all sync.WaitGroup
		for i := range int64(500) {
			all.Add(1)
			p.Write(incrOf("n"), func(out kv.Outcome, err error) {
				defer all.Done()
				assert.NoError(t, err)
				assert.Equal(t, i+1, out.Sum)
			})
			time.Sleep(time.Duration(random.IntN(6)) * testLatency)
		}
		all.Wait()
	})
}

// A postponed write has changed nothing, so it can be refused if the queue has closed meanwhile.
func TestPostponedWriteOfAFormerLeaderIsRefused(t *testing.T) {
	s := closedSolo(t, identity{})
	var answers []error
	w := write{done: func(_ kv.Outcome, err error) { answers = append(answers, err) }}
	s.proposer.flights = []*flight{{sequence: 1, writes: []write{w, w}}}

	s.proposer.applied(1, []kv.Outcome{{}, {Postponed: true}}, runTimes{})
	require.Equal(t, []error{nil, kv.ErrNotLeader}, answers)
}
