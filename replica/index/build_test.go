package index

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/shard"
)

// slowShard takes a second for each step.
type slowShard struct{ *fakeShard }

func (s slowShard) Write(w kv.Write, done shard.Done) {
	time.Sleep(time.Second)
	s.fakeShard.Write(w, done)
}

func TestBuildLeavesHalfOfTheTimeToClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r, began := slowShard{newShard(t, stepRows+1)}, newRunner(), time.Now()
		defer r.Close()
		r.Tick([]Target{{Shard: s, Want: []setting.Index{on("a")}}})
		r.jobs.Wait()
		require.Equal(t, (1+3*2)*time.Second, time.Since(began), "one step adds the index, and three build it")
	})
}

func TestBuildOfAnIdleShardMakesNoPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := slowShard{newShard(t, stepRows+1)}, newRunner()
		defer r.Close()
		began := time.Now()
		r.Tick([]Target{{Shard: s, Want: []setting.Index{on("a")}, Idle: func() bool { return true }}})
		r.jobs.Wait()
		require.Equal(t, (1+3)*time.Second, time.Since(began))
	})
}

// An operator who drops an index because its build hurts must not have to wait for the end of that build.
func TestBuildEndsWhenItIsNotWantedAnyMore(t *testing.T) {
	for name, end := range map[string]func(runner, Shard){
		"index dropped": func(r runner, s Shard) { r.Tick([]Target{{Shard: s, Want: nil}}) },
		"table dropped": func(r runner, _ Shard) { r.Tick(nil) },
		"closed":        func(r runner, _ Shard) { r.Close() },
	} {
		synctest.Test(t, func(t *testing.T) {
			s, r := slowShard{newShard(t, stepRows+1)}, newRunner()
			defer r.Close()
			r.Tick([]Target{{Shard: s, Want: []setting.Index{on("a")}}})
			time.Sleep(2500 * time.Millisecond) // into the pause behind the first page
			end(r, s)
			r.jobs.Wait()
			builds := slices.DeleteFunc(s.steps, func(step kv.Index) bool { return step.Do != kv.IndexBuild })
			require.Len(t, builds, 1, name)
		})
	}
}

// A build must never be the reason why writes are refused. Dropping an index is a way to make room.
func TestBuildWaitsForDiskSpace(t *testing.T) {
	s, r := newShard(t, 3*stepRows), newRunner()
	defer r.Close()
	lowFrom := 2 // steps
	tick := func(want ...setting.Index) {
		r.Tick([]Target{{Shard: s, Want: want, DiskLow: func() bool { return len(s.steps) >= lowFrom }}})
		r.jobs.Wait()
	}
	for range 2 {
		tick(on("a"))
		require.Len(t, s.steps, 2, "the index is added, and one page is built")
	}
	tick(on("b"))
	require.Len(t, s.steps, 4, "one is dropped, and the other added")
	require.False(t, s.indexes.All[0].Ready)
	lowFrom = math.MaxInt
	tick(on("b"))
	require.True(t, s.indexes.All[0].Ready)
}

func TestStepsOverLargeRecordsAreShort(t *testing.T) {
	s := newShard(t, 0)
	var b engine.Batch
	for i := range 3 {
		b.Put(keyIn(i), make([]byte, stepBytes))
	}
	require.NoError(t, s.engine.Apply(&b))
	s.run(on("a"))
	for i := range 3 {
		require.Equal(t, append(keyIn(i), 0), s.steps[1+i].To)
	}
}

// unreadable fails when an iterator is opened, or else when it is read.
type unreadable struct {
	engine.Engine
	opening error
}

func (e unreadable) NewIter(engine.IterOptions) (engine.Iter, error) {
	return unreadableIter{}, e.opening
}

type unreadableIter struct{ engine.Iter }

func (unreadableIter) Next(int, int, *engine.Page) error { return engine.ErrCorruption }
func (unreadableIter) Close()                            {}

// A step without an end would have every replica index the rest of the shard in one entry.
func TestFailedReadIsNotTheEndOfTheShard(t *testing.T) {
	for _, opening := range []error{nil, engine.ErrClosed} {
		s := &fakeShard{engine: unreadable{opening: opening}, slots: key.AllSlots, leadsFor: 100}
		s.run(on("a"))
		require.Len(t, s.steps, 1)
		require.False(t, s.indexes.All[0].Ready)
	}
}

func TestSilentShardDoesNotHoldUpOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent, s, r := &fakeShard{leadsFor: 100, hangs: true}, newShard(t, 1), newRunner()
		defer r.Close()
		want := []setting.Index{on("a")}
		r.Tick([]Target{{Shard: silent, Want: want}, {Shard: s, Want: want}})
		time.Sleep(time.Second)
		synctest.Wait()
		require.True(t, s.indexes.All[0].Ready)
	})
}

// The host repeats its list every second, in new slices. That must not interrupt a build.
func TestUnchangedListLeavesABuildAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := slowShard{newShard(t, 1)}, newRunner()
		defer r.Close()
		r.Tick([]Target{{Shard: s, Want: []setting.Index{on("a")}}})
		time.Sleep(1500 * time.Millisecond)
		r.Tick([]Target{{Shard: s, Want: []setting.Index{on("a")}}})
		r.jobs.Wait()
		require.True(t, s.indexes.All[0].Ready)
	})
}

// Leaders come and go and the operator keeps changing the list. In the end the shard has the
// indexes last asked for, and each was built over all keys, once, since it was last added.
func TestInterruptedBuildsCoverEachKeyOnce(t *testing.T) {
	s, r := newShard(t, 2*stepRows+1), rand.New(rand.NewPCG(1, 0))
	all := []setting.Index{on("a"), on("b"), on("c")}
	for range 20 {
		s.leadsFor = len(s.steps) + r.IntN(6)
		s.run(all[r.IntN(2) : 2+r.IntN(2)]...)
	}
	s.leadsFor = math.MaxInt
	s.run(all[1:]...)

	const end = "the end"
	reached := map[string]string{}
	for _, step := range s.steps {
		switch bin := step.Def.Bin; step.Do {
		case kv.IndexAdd:
			require.NotContains(t, reached, bin)
			reached[bin] = ""
		case kv.IndexDrop:
			delete(reached, bin)
		case kv.IndexBuild:
			require.Equal(t, reached[bin], string(step.From))
			reached[bin] = cmp.Or(string(step.To), end)
		}
	}
	require.Equal(t, map[string]string{"b": end, "c": end}, reached)
}
