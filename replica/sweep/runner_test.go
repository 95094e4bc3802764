package sweep

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/record"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const now = 1000

// shard applies steps at once, without raft.
type shard struct {
	t      *testing.T
	engine engine.Engine
	mu     sync.Mutex
	apply  *apply.Applier
	steps  int
	refuse error // of the next steps
	before func()
}

func newShard(t *testing.T, records int) *shard {
	e, err := mem.Opener{}.Open(t.TempDir()+"/p", engine.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	p := &shard{t: t, engine: e, apply: apply.New(apply.Identity{TableID: 1}, apply.State{Slots: key.AllSlots})}
	var b engine.Batch
	for i := range records {
		b.PutHeader(encoded(i), record.Header{Expire: now + 500, Index: uint64(i + 1), WriteTimeMS: 5}, []byte("v"))
	}
	require.NoError(t, e.Apply(&b))
	return p
}

func encoded(i int) []byte { return key.AppendStored(nil, fmt.Appendf(nil, "k%06d", i), nil) }

func (p *shard) sweep(s command.Sweep, done func(error)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.before != nil {
		p.before()
	}
	if p.refuse != nil {
		done(p.refuse)
		return
	}
	p.steps++
	p.write(s.AppendTo(command.AppendHeader(nil, command.Header{Kind: command.KindSweep, StampMS: (now + record.EpochUnix) * 1000})))
	done(nil)
}

// write applies an entry.
func (p *shard) write(raw []byte) {
	e, err := command.Decode(raw)
	require.NoError(p.t, err)
	var b engine.Batch
	_, err = p.apply.Apply(p.engine, e, p.apply.State().AppliedIndex+1, &b, nil)
	require.NoError(p.t, err)
	p.apply.AppendState(&b)
	require.NoError(p.t, p.engine.Apply(&b))
}

type view struct{ engine.Engine }

func (view) Release() {}

func (p *shard) target(text string) Target {
	v, err := setting.Parse(map[string]string{"user_specified_compaction": text})
	require.NoError(p.t, err)
	return Target{
		Table: 1, Rules: v.Rules, NowSec: func() uint32 { return now }, Sweep: p.sweep,
		Acquire: func() (View, error) { return view{p.engine}, nil },
		Barrier: func(done func(error)) { done(nil) },
	}
}

func (p *shard) expiry(i int) uint32 {
	b, found, err := p.engine.Get(encoded(i), nil)
	require.NoError(p.t, err)
	if !found {
		return 0
	}
	h, _, err := record.Decode(b)
	require.NoError(p.t, err)
	return h.Expire
}

func (p *shard) stored() command.Pass {
	pass, err := apply.LoadPass(p.engine)
	require.NoError(p.t, err)
	return pass
}

// Everything gains 100 seconds, which shows how often each record was changed.
const longer = `{"ops":[{"type":"COT_UPDATE_TTL","params":"{\"type\":\"UTOT_FROM_CURRENT\",\"value\":100}",
	"rules":[{"type":"FRT_HASHKEY_PATTERN","params":"{\"pattern\":\"k\",\"match_type\":\"SMT_MATCH_PREFIX\"}"}]}]}`

func (p *shard) run(t Target) (time.Time, error) {
	return (&pass{Target: t, ctx: p.t.Context()}).run()
}

func TestPassChangesEachRecordOnce(t *testing.T) {
	const n = 5000
	p := newShard(t, n)
	target := p.target(longer)
	// The leader goes away in the middle, and once more.
	for _, steps := range []int{3, 7} {
		p.before = func() {
			if p.steps >= steps {
				p.refuse = fmt.Errorf("not the leader")
			}
		}
		_, err := p.run(target)
		require.ErrorContains(t, err, "not the leader")
		p.refuse = nil
		require.False(t, p.stored().Done)
	}
	p.before = nil
	next, err := p.run(target)
	require.NoError(t, err)
	require.WithinDuration(t, time.Now().Add(again), next, time.Minute)
	require.True(t, p.stored().Done)
	for i := range n {
		require.EqualValues(t, now+600, p.expiry(i), i)
	}
	steps := p.steps
	_, err = p.run(target)
	require.NoError(t, err)
	require.Equal(t, steps, p.steps, "nothing is due for a day")
}

func TestOvertaken(t *testing.T) {
	p := newShard(t, 2000)
	target := p.target(longer)
	other := command.Pass{Rules: 99, Began: 1, From: []byte("x")}
	p.before = func() {
		if p.steps == 2 {
			p.before = nil
			p.mu.Unlock()
			p.sweep(command.Sweep{Expect: p.stored(), Next: other}, func(error) {})
			p.mu.Lock()
		}
	}
	_, err := p.run(target)
	require.ErrorIs(t, err, errOvertaken)
	require.True(t, other.Equal(p.stored()), "the late step is void")
}

func TestNothingToDoCostsTwoEntries(t *testing.T) {
	p := newShard(t, 10000)
	_, err := p.run(p.target(`{"ops":[{"type":"COT_DELETE","params":"","rules":[{"type":"FRT_HASHKEY_PATTERN",
		"params":"{\"pattern\":\"no\",\"match_type\":\"SMT_MATCH_PREFIX\"}"}]}]}`))
	require.NoError(t, err)
	require.Equal(t, 2, p.steps, "the beginning and the end")
}

// TestDropsAreForgotten once what they hide is deleted. One that came meanwhile stays.
func TestDropsAreForgotten(t *testing.T) {
	p := newShard(t, 3000)
	wipe := func(rule kv.WipeRule) {
		w := &kv.Wipe{Slots: key.AllSlots, WipeRule: rule}
		header := command.Header{Kind: command.KindWrites, StampMS: (now + record.EpochUnix) * 1000}
		p.write(command.AppendWrite(command.AppendHeader(nil, header), w, nil))
	}
	p.apply = apply.New(apply.Identity{TableID: 1}, apply.State{Slots: key.AllSlots, Base: 3000})
	wipe(kv.WipeRule{What: kv.WipeAll, BeforeMS: 6})
	wipe(kv.WipeRule{What: kv.WipeName, Name: []byte("x")})
	target := p.target("")
	target.Drops = p.apply.State().Drops
	p.before = func() {
		if p.steps == 2 {
			p.steps++
			wipe(kv.WipeRule{What: kv.WipeName, Name: []byte("later")})
		}
	}
	_, err := p.run(target)
	require.NoError(t, err)
	for i := range 3000 {
		require.Zero(t, p.expiry(i), i)
	}
	left := p.apply.State().Drops
	require.True(t, left.Wiped(key.AppendStored(nil, []byte("h"), []byte("later")), 1, 1))
	require.False(t, left.Wiped(encoded(0), 1, 1))
	target.Drops = left
	_, err = p.run(target)
	require.NoError(t, err)
	require.Nil(t, p.apply.State().Drops)
	st, err := apply.Load(p.engine, key.AllSlots)
	require.NoError(t, err)
	require.Nil(t, st.Drops)
}

// An operator who corrects a rule does not want the wrong one carried out to the end.
func TestChangedRulesEndThePass(t *testing.T) {
	drops, _ := (*kv.Drops)(nil).With([]byte("set"), 1, 1)
	for rules, want := range map[string]uint32{longer: now + 600, strings.Replace(longer, "100", "200", 1): now + 500, "": now + 500} {
		p, r := newShard(t, 1), newRunner()
		old, next, barrier := p.target(longer), p.target(rules), make(chan func(error), 1)
		old.Barrier = func(done func(error)) { barrier <- done }
		next.Drops = drops // which alone ends no pass
		next.Barrier = func(done func(error)) { done(kv.ErrNotLeader) }
		r.Tick([]Target{old}, time.Now())
		r.Tick([]Target{next}, time.Now())
		(<-barrier)(nil)
		r.jobs.Wait()
		r.Close()
		require.Equal(t, want, p.expiry(0), rules)
	}
}

// A table for large values takes sort keys that are as large. An entry that cannot be decoded would
// stop all replicas.
func TestSweepOfAVeryLongKey(t *testing.T) {
	p, long := newShard(t, 0), key.AppendStored(nil, []byte("k"), make([]byte, 3<<20))
	header := command.AppendHeader(nil, command.Header{Kind: command.KindWrites})
	p.write(command.AppendWrite(header, &kv.Put{Key: long, Expire: now + 1}, nil))
	_, err := p.run(p.target(longer))
	require.NoError(t, err)
	require.True(t, p.stored().Done)
}

// Only one pass runs on a node.
func TestSilentShardDoesNotHoldUpOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, r := newShard(t, 1), newRunner()
		defer r.Close()
		var asked atomic.Int32
		silent := p.target(longer)
		silent.Shard, silent.Barrier = 1, func(func(error)) { asked.Add(1) }
		for range (stepTimeout+retryDelay)/time.Second + 2 {
			r.Tick([]Target{silent, p.target(longer)}, time.Now())
			time.Sleep(time.Second)
			synctest.Wait()
		}
		require.EqualValues(t, now+600, p.expiry(0))
		require.EqualValues(t, 2, asked.Load())
	})
}

// A wipe that comes during a pass hides records that the pass has left. Forgetting it would bring them back.
func TestPassForgetsOnlyTheWipesItWentBy(t *testing.T) {
	p, hidden := newShard(t, 0), key.AppendStored(nil, []byte("k"), []byte("second"))
	write := func(w kv.Write) {
		p.write(command.AppendWrite(command.AppendHeader(nil, command.Header{Kind: command.KindWrites}), w, nil))
	}
	wipe := func(name string) {
		write(&kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeName, Name: []byte(name)}})
	}
	write(&kv.Put{Key: hidden})
	wipe("first")
	target := p.target("")
	target.Drops = p.apply.State().Drops
	wipe("second")
	_, err := p.run(target)
	require.NoError(t, err)
	require.True(t, p.apply.State().Drops.Wiped(hidden, 1, 0))
	require.False(t, p.apply.State().Drops.Wiped(key.AppendStored(nil, []byte("k"), []byte("first")), 1, 0))
}

// ticking is a Runner in the time of synctest.
func ticking(t *testing.T, test func(t *testing.T, tick func(...Target))) {
	synctest.Test(t, func(t *testing.T) {
		r := newRunner()
		defer r.Close()
		test(t, func(targets ...Target) {
			r.Tick(targets, time.Now())
			synctest.Wait()
		})
	})
}

// A pass reads a whole shard, so several at once would take the disk from the clients.
func TestOnePassRunsAtATime(t *testing.T) {
	ticking(t, func(t *testing.T, tick func(...Target)) {
		first, second := newShard(t, 1), newShard(t, 1)
		held, barrier := first.target(longer), make(chan func(error), 2)
		held.Shard, held.Barrier = 1, func(done func(error)) { barrier <- done }

		tick(held, second.target(longer))
		tick(second.target(longer), held)
		require.Len(t, barrier, 1)
		require.Zero(t, second.steps)

		(<-barrier)(nil)
		synctest.Wait()
		tick(held, second.target(longer))
		require.True(t, first.stored().Done)
		require.True(t, second.stored().Done)
	})
}

// The pause of a day belongs to the rules and drops that the last pass went by.
func TestNewRulesAndWipesDoNotWaitForTomorrow(t *testing.T) {
	ticking(t, func(t *testing.T, tick func(...Target)) {
		p := newShard(t, 1)
		tick(p.target(longer))
		require.EqualValues(t, now+600, p.expiry(0))

		target := p.target(strings.Replace(longer, "100", "7", 1))
		tick(target)
		require.EqualValues(t, now+607, p.expiry(0))

		p.do(&kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll}})
		target.Drops = p.apply.State().Drops
		tick(target)
		require.Zero(t, p.expiry(0))
	})
}

// If each new leader waited a day of its own, a shard that moves daily would never be swept.
func TestNewLeaderWaitsOnlyForTheRestOfTheDay(t *testing.T) {
	ticking(t, func(t *testing.T, tick func(...Target)) {
		p, began := newShard(t, 0), time.Now()
		target := p.target(longer)
		target.NowSec = func() uint32 { return now + uint32(time.Since(began).Seconds()) }
		_, err := p.run(target) // by the former leader
		require.NoError(t, err)

		time.Sleep(20 * time.Hour)
		tick(target)
		require.EqualValues(t, now, p.stored().Began)

		time.Sleep(4 * time.Hour)
		tick(target)
		require.Equal(t, target.NowSec(), p.stored().Began)
	})
}

// runner is a Runner with a scheduler of its own.
type runner struct {
	*Runner
	*jobs.Scheduler
}

func newRunner() runner {
	s := jobs.New(jobs.Options{})
	return runner{NewRunner(s, obs.Discard()), s}
}

func TestRunner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, r := newShard(t, 1000), newRunner()
		target := p.target(longer)
		r.Tick([]Target{target}, time.Now())
		r.jobs.Wait()
		require.True(t, p.stored().Done)

		target.Barrier = func(func(error)) {}
		runs := func(targets ...Target) bool {
			r.Tick(targets, time.Now())
			synctest.Wait()
			return len(r.Status()) > 0
		}
		require.False(t, runs(target), "not due")
		require.False(t, runs())
		require.True(t, runs(target), "no memory of shards led by others")
		require.False(t, runs(), "a pass over a shard that is led elsewhere is cancelled")
		r.Close()
		require.False(t, runs(target), "closed")
	})
}

// A standby that is full of old rules must recover as soon as its cluster is finalized, and not a day later.
func TestDropsAreSweptAgainOnceTheyCanBeRetired(t *testing.T) {
	p, r := newShard(t, 1), newRunner()
	defer r.Close()
	target, passes := p.target(""), 0
	target.Drops, _ = target.Drops.With([]byte("set"), 1, 1)
	target.Barrier = func(done func(error)) {
		passes++
		done(nil)
	}
	for i, retires := range []bool{false, false, true, true} {
		target.Retires = retires
		r.Tick([]Target{target}, time.Now())
		r.jobs.Wait()
		require.Equal(t, 1+i/2, passes)
	}
}
