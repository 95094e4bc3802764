package sweep

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

var errInjected = errors.New("injected")

// faults fails the nth call that a pass makes, and counts what the pass holds open.
type faults struct{ n, open int }

func (f *faults) next() error {
	if f.n--; f.n == 0 {
		return errInjected
	}
	return nil
}

// around returns t with faults. A step can fail before it is applied, and after.
func (f *faults) around(t Target) Target {
	faulty := t
	faulty.Barrier = func(done func(error)) { done(f.next()) }
	faulty.Acquire = func() (View, error) {
		if err := f.next(); err != nil {
			return nil, err
		}
		f.open++
		v, err := t.Acquire()
		return faultyView{v, f}, err
	}
	faulty.Sweep = func(s command.Sweep, done func(error)) {
		if err := f.next(); err != nil {
			done(err)
			return
		}
		t.Sweep(s, func(error) { done(f.next()) })
	}
	return faulty
}

type faultyView struct {
	View
	*faults
}

func (v faultyView) Release() { v.open-- }

func (v faultyView) Get(k, dst []byte) ([]byte, bool, error) {
	if err := v.next(); err != nil {
		return nil, false, err
	}
	return v.View.Get(k, dst)
}

func (v faultyView) NewIter(o engine.IterOptions) (engine.Iter, error) {
	if err := v.next(); err != nil {
		return nil, err
	}
	v.open++
	it, err := v.View.NewIter(o)
	return faultyIter{it, v.faults}, err
}

type faultyIter struct {
	engine.Iter
	*faults
}

func (it faultyIter) Close() {
	it.open--
	it.Iter.Close()
}

func (it faultyIter) Next(rows, size int, p *engine.Page) error {
	if err := it.next(); err != nil {
		return err
	}
	return it.Iter.Next(rows, size, p)
}

func TestPassResumesAfterAFaultInAnyCall(t *testing.T) {
	for n := 1; ; n++ {
		p, f := newShard(t, 3), &faults{n: n}
		_, err := p.run(f.around(p.target(longer)))
		require.Zero(t, f.open, "call %d", n)
		if f.n > 0 {
			require.NoError(t, err)
			require.Greater(t, n, 15)
			return
		}
		require.ErrorIs(t, err, errInjected, "call %d", n)

		_, err = p.run(p.target(longer))
		require.NoError(t, err)
		for i := range 3 {
			require.EqualValues(t, now+600, p.expiry(i), "call %d: each record is changed once", n)
		}
	}
}

func (p *shard) do(writes ...kv.Write) {
	raw := command.AppendHeader(nil, command.Header{Kind: command.KindWrites, StampMS: (now + record.EpochUnix) * 1000})
	for _, w := range writes {
		raw = command.AppendWrite(raw, w, nil)
	}
	p.write(raw)
}

// changesPerStep runs a pass.
func (p *shard) changesPerStep(t Target) (counts []int) {
	t.Sweep = func(s command.Sweep, done func(error)) {
		counts = append(counts, len(s.Changes))
		p.sweep(s, done)
	}
	_, err := p.run(t)
	require.NoError(p.t, err)
	return counts
}

func TestStepsAreBoundedByCountAndBytes(t *testing.T) {
	many, long := newShard(t, stepChanges+1), newShard(t, 0)
	for i := range 5 {
		long.do(&kv.Put{Key: append(encoded(i), make([]byte, stepBytes/2)...), Expire: now + 1})
	}
	require.Equal(t, []int{0, stepChanges, 1, 0}, many.changesPerStep(many.target(longer)))
	require.Equal(t, []int{0, 2, 2, 1, 0}, long.changesPerStep(long.target(longer)))
}

func TestFinishedPassIsRepeatedAfterADay(t *testing.T) {
	const day, began = 24 * 60 * 60, 1_000_000
	for later, due := range map[int]bool{day - 1: false, day: true, -60: false, -day: true} {
		p, sec := newShard(t, 0), began
		target := p.target(longer)
		target.NowSec = func() uint32 { return uint32(sec) }
		p.changesPerStep(target)
		sec += later
		require.Equal(t, due, p.changesPerStep(target) != nil, "%d s later", later)
	}
}

func TestForgettingItsDropsDoesNotMakeAPassDue(t *testing.T) {
	p := newShard(t, 1)
	p.do(&kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeName, Name: []byte("other")}})
	for range 2 {
		target := p.target(longer)
		target.Drops = p.apply.State().Drops
		p.changesPerStep(target)
		require.EqualValues(t, now+600, p.expiry(0))
	}
}

// The leader's clock is ahead of the shard's here, so apply would still take the record for live.
func TestExpiredRecordsAreWipedButNotProlonged(t *testing.T) {
	p := newShard(t, 1)
	target := p.target(longer)
	target.NowSec = func() uint32 { return now + 500 }
	p.changesPerStep(target)
	require.EqualValues(t, now+500, p.expiry(0))

	p.do(&kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll}})
	target.Drops = p.apply.State().Drops
	p.changesPerStep(target)
	require.Zero(t, p.expiry(0))
}

// A pass reads only the beginning of each record, which must hold the longest header and the longest set.
func TestSweepOfATruncatedSet(t *testing.T) {
	p, stem := newShard(t, 0), strings.Repeat("s", 254)
	digest := func(name string) []byte { return []byte("\x00\x00" + strings.Repeat(name, kv.DigestLen)) }
	var b engine.Batch
	for _, name := range []string{"a", "b"} {
		r := row.Row{Generation: 1, Set: []byte(stem + name), Bins: make([]byte, 1000)}
		b.PutHeader(digest(name), record.Header{Origin: record.Origin{Table: 9}}, r.AppendTo(nil))
	}
	require.NoError(t, p.engine.Apply(&b))
	p.do(&kv.Drop{Slots: key.AllSlots, Set: []byte(stem + "a")})

	target := p.target("")
	target.Model, target.Drops = setting.ModelBins, p.apply.State().Drops
	p.changesPerStep(target)
	for name, want := range map[string]bool{"a": false, "b": true} {
		_, found, err := p.engine.Get(digest(name), nil)
		require.NoError(t, err)
		require.Equal(t, want, found, name)
	}
}

// On the other replicas the record is whole, and would come back without the rule.
func TestDamagedRecordKeepsTheDropsInForce(t *testing.T) {
	p := newShard(t, 0)
	var b engine.Batch
	b.Put(encoded(0), []byte("no header"))
	require.NoError(t, p.engine.Apply(&b))
	p.do(&kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll}})

	target := p.target("")
	target.Drops = p.apply.State().Drops
	_, err := p.run(target)
	require.ErrorIs(t, err, engine.ErrCorruption)
	require.NotNil(t, p.apply.State().Drops)
}

func TestPassRestsAsLongAsItWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := newShard(t, 1), time.Now()
		var proposed []time.Duration
		p.before = func() {
			proposed = append(proposed, time.Since(began))
			time.Sleep(time.Second)
		}
		p.changesPerStep(p.target(longer))
		require.Equal(t, []time.Duration{0, time.Second, 3 * time.Second}, proposed)
	})
}

// A decision is about the record as it was read. What a client writes before the step is applied
// must stay as the client wrote it.
func TestRecordRewrittenDuringAStepIsLeftAlone(t *testing.T) {
	p := newShard(t, 2)
	p.before = func() {
		if p.steps == 1 {
			p.do(&kv.Put{Key: encoded(0), Expire: now + 7})
		}
	}

	require.Equal(t, []int{0, 2, 0}, p.changesPerStep(p.target(longer)))
	require.EqualValues(t, now+7, p.expiry(0))
	require.EqualValues(t, now+600, p.expiry(1))
}

// The records before the stored position have not been judged by the new rules.
func TestOtherRulesBeginAtTheFirstRecord(t *testing.T) {
	p := newShard(t, 3)
	almostDone := command.Pass{Rules: 99, Began: now, From: []byte{0xff, 0xff}}
	p.sweep(command.Sweep{Next: almostDone}, func(error) {})

	p.changesPerStep(p.target(longer))
	for i := range 3 {
		require.EqualValues(t, now+600, p.expiry(i))
	}
}

// A daily pass over large values must neither copy them nor push hot blocks out of the cache.
func TestPassReadsOnlyHeadersAndBypassesTheCache(t *testing.T) {
	p := newShard(t, 1)
	v := &optionsView{View: view{p.engine}}
	target := p.target(longer)
	target.Acquire = func() (View, error) { return v, nil }

	p.changesPerStep(target)
	require.True(t, v.last.Bulk)
	require.Equal(t, record.HeaderLen, v.last.ValuePrefix)
}

type optionsView struct {
	View
	last engine.IterOptions
}

func (v *optionsView) NewIter(o engine.IterOptions) (engine.Iter, error) {
	v.last = o
	return v.View.NewIter(o)
}
