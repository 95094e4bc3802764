package shard

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine/faulty"
)

// proposing is a leader whose proposals go to the test.
type proposing struct {
	*solo
	dragonboat.INodeUser

	// The proposer uses these fields under mu. The test uses them after synctest.Wait, while the
	// proposer is blocked.
	mu      sync.Mutex
	refusal error
	entries [][]byte
	states  []*dragonboat.RequestState
	answers map[string]error // by the name of the counter that was written
}

// whileLeading runs a test in simulated time.
func whileLeading(t *testing.T, test func(*testing.T, *proposing)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.UnixMilli(soloStartMS)))
		p := &proposing{solo: newSolo(t), answers: map[string]error{}}
		p.proposer.raft = p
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

func (p *proposing) Propose(_ *client.Session, cmd []byte, _ time.Duration) (*dragonboat.RequestState, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refusal != nil {
		return nil, p.refusal
	}
	state := &dragonboat.RequestState{CompletedC: make(chan dragonboat.RequestResult, 1)}
	p.entries, p.states = append(p.entries, bytes.Clone(cmd)), append(p.states, state)
	return state, nil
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
	p.update(statemachine.Entry{Index: p.index, Cmd: p.entries[i]})
	synctest.Wait()
	p.report(i, (*dragonboat.RequestResult).Completed)
}

// report is raft's word on the ith proposal. Only the first counts.
func (p *proposing) report(i int, is func(*dragonboat.RequestResult) bool) {
	if state := p.states[i]; state != nil {
		p.states[i] = nil
		state.CompletedC <- resultThat(is)
		synctest.Wait()
	}
}

// resultThat finds a result of a kind, for which dragonboat has no constructor.
func resultThat(is func(*dragonboat.RequestResult) bool) (r dragonboat.RequestResult) {
	kind := (*dragonboat.RequestResultCode)(reflect.ValueOf(&r).Elem().FieldByName("code").Addr().UnsafePointer())
	for !is(&r) {
		*kind++
	}
	return r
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

// Clients repeat a write that was refused. So whatever raft and elections do, a refused write never takes
// effect, an acknowledged one does exactly once, and each gets one answer.
func TestAnswersAreTrueWhateverRaftDoes(t *testing.T) {
	seen := map[error]bool{}
	for seed := range uint64(6) {
		whileLeading(t, func(t *testing.T, p *proposing) {
			r, next := rand.New(rand.NewPCG(seed, 0)), 0
			const writes = 150
			for i := range writes {
				p.count(strconv.Itoa(i))
				switch choice := r.IntN(16); {
				case choice == 0:
					p.elect(1+r.Uint64N(4)/3, uint64(3+i))
				case choice < 3:
					p.pass(time.Duration(r.IntN(1500)) * time.Millisecond)
				case next == len(p.entries):
				case choice == 3:
					p.report(next, (*dragonboat.RequestResult).Dropped)
					next++
				case choice == 4:
					p.report(next, (*dragonboat.RequestResult).Timeout) // it may still be committed
				case choice < 10:
					p.commit(next)
					next++
				}
			}
			p.elect(2, 1000)
			p.pass(time.Minute)
			for ; next < len(p.entries); next++ {
				p.commit(next)
			}
			require.Len(t, p.answers, writes, "seed %d", seed)
			require.Empty(t, p.proposer.flights)
			for name, err := range p.answers {
				seen[err] = true
				allowed := map[error][]string{nil: {"1"}, kv.ErrTimeout: {"", "1"}, kv.ErrNotLeader: {""}, errSlow: {""}}
				require.Contains(t, allowed[err], p.value(name), "seed %d, write %s: %v", seed, name, err)
			}
		})
	}
	require.True(t, seen[nil] && seen[kv.ErrTimeout] && seen[kv.ErrNotLeader], seen)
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
	for entryTime, want := range map[time.Duration][]int{0: {1, 64, 64, 64, 107}, 2 * longWay: {1, 1, 1, 1, 296}} {
		whileLeading(t, func(t *testing.T, p *proposing) {
			p.proposer.entryTime.Store(int64(entryTime))
			for i := range 300 {
				p.count(strconv.Itoa(i))
			}
			require.Equal(t, want[:4], p.sizes())
			p.commit(0)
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
			p.pass(p.o.uncertainTimeout)
			require.Equal(t, map[string]error{"queued": kv.ErrNotLeader}, p.answers)
			p.pass(uncertainPoll)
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
		p.pass(lookAgain)
		require.Equal(t, kv.ErrTimeout, p.answers["n"], "the other replicas have applied it")
	})
}

func TestProposalsThatRaftRefuses(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		for refusal, want := range map[error]error{
			dragonboat.ErrSystemBusy: kv.ErrBusy, dragonboat.ErrPayloadTooBig: kv.ErrTooLarge,
			dragonboat.ErrShardNotReady: kv.ErrNotLeader, dragonboat.ErrShardClosed: kv.ErrNotLeader,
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
		require.Equal(t, command.Header{Kind: command.KindWrites, StampMS: soloStartMS, DefaultTTL: 60, Follow: true}, e.Header)
	})
}

func TestTraceTellsRaftFromTheEngine(t *testing.T) {
	whileLeading(t, func(t *testing.T, p *proposing) {
		var trace Trace
		p.faults.Add(faulty.Fault{Op: faulty.Apply, Delay: 3 * time.Millisecond})
		p.WriteTraced(incrOf("n"), &trace, func(kv.Outcome, error) {})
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

// Nothing wakes the proposer when raft gives an entry up. Unless it looks by itself, the writes
// behind that entry wait for ever.
func TestLostEntryDoesNotBlockTheQueue(t *testing.T) {
	type result = dragonboat.RequestResult
	for want, is := range map[error]func(*result) bool{kv.ErrNotLeader: (*result).Dropped, kv.ErrTimeout: (*result).Timeout} {
		whileLeading(t, func(t *testing.T, p *proposing) {
			p.count("lost", "next")
			p.pass(3 * lookAgain)
			p.report(0, is)
			p.pass(lookAgain)

			require.Equal(t, []int{1, 1}, p.sizes(), "it is not proposed again")
			p.commit(1)
			require.Equal(t, map[string]error{"lost": want, "next": nil}, p.answers)
		})
	}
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
