package index

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// fakeShard carries steps out at once. It has one record in each of its first slots.
type fakeShard struct {
	engine   engine.Engine
	slots    key.Slots
	indexes  *kv.Indexes
	steps    []kv.Index
	leadsFor int // steps
	hangs    bool
	level    int32
	mu       sync.Mutex // of indexes, which a Tick reads beside a job
}

func newShard(t *testing.T, records int) *fakeShard {
	e, err := mem.Opener{}.Open(t.TempDir()+"/db", engine.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	var b engine.Batch
	for i := range records {
		b.Put(keyIn(i), []byte("v"))
	}
	require.NoError(t, e.Apply(&b))
	return &fakeShard{engine: e, slots: key.AllSlots, leadsFor: 100}
}

func keyIn(slot int) []byte { return []byte{byte(slot >> 8), byte(slot), 'k'} }

func (s *fakeShard) Group() int64                    { return 1 }
func (s *fakeShard) Slots() key.Slots                { return s.slots }
func (s *fakeShard) Acquire() (*shard.Handle, error) { return &shard.Handle{Engine: s.engine}, nil }

func (s *fakeShard) Indexes() *kv.Indexes {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.indexes
}

func (s *fakeShard) Write(w kv.Write, done shard.Done) {
	if len(s.steps) >= s.leadsFor {
		done(kv.Outcome{}, kv.ErrNotLeader)
		return
	}
	s.steps = append(s.steps, *w.(*kv.Index))
	if !s.hangs {
		s.mu.Lock()
		s.indexes, _ = s.indexes.After(w.(*kv.Index))
		s.mu.Unlock()
		done(kv.Outcome{}, nil)
	}
}

// run has a runner do what it can, as on a new leader.
func (s *fakeShard) run(want ...setting.Index) {
	r := newRunner()
	defer r.Close()
	r.Tick([]Target{{Shard: s, Want: want, Level: s.level}})
	r.jobs.Wait()
}

func on(bin string) setting.Index {
	return setting.Index{Name: bin, Index: bins.Index{Bin: bin, Type: bins.ParticleInteger}}
}

func TestNextLeaderGoesOn(t *testing.T) {
	s := newShard(t, 2*stepRows)
	s.leadsFor = 2
	s.run(on("a"))
	require.Equal(t, append(keyIn(stepRows-1), 0), s.indexes.All[0].Next)
	s.leadsFor = 100
	s.run(on("a"))
	require.True(t, s.indexes.All[0].Ready)
	require.Len(t, s.steps, 4, "added, two pages, the end")
	s.run(on("a"))
	require.Len(t, s.steps, 4)
}

func TestIndexOnTimesIsRevisedFromItsLevel(t *testing.T) {
	var want []setting.Index
	for _, path := range []string{"time(at)", "at"} {
		x, err := setting.ParseRecordIndex(setting.RecordIndex{Name: "x", Paths: []string{path}})
		require.NoError(t, err)
		want = append(want, x)
	}
	s := newShard(t, fieldStepRows+1)
	s.level = release.RevisedTimeKeys.Level() - 1
	s.run(want...)
	require.True(t, s.indexes.All[0].Ready && s.indexes.All[0].NeedsRevision())

	s.level, s.steps, s.leadsFor = release.RevisedTimeKeys.Level(), nil, 1
	s.run(want...)
	require.Equal(t, append(keyIn(fieldStepRows-1), 0), s.indexes.All[0].RevisedTo)
	s.leadsFor = 100
	s.run(want...)
	require.True(t, s.indexes.All[0].Revised)
	for _, step := range s.steps {
		require.Equal(t, kv.IndexRevise, step.Do)
		require.Equal(t, want[0].ID(), step.ID())
	}
}

// Drops make room for new indexes, and all are kept right by writes before the first is built.
func TestOrderOfSteps(t *testing.T) {
	s := newShard(t, 0)
	s.run(on("old"), on("kept"))
	s.steps = nil
	renamed := on("kept")
	renamed.Name = "other"
	s.run(on("a"), renamed, on("b"))
	var got []string
	for _, step := range s.steps {
		got = append(got, map[kv.IndexStep]string{kv.IndexAdd: "add ", kv.IndexDrop: "drop ", kv.IndexBuild: "build "}[step.Do]+step.Def.Bin)
	}
	require.Equal(t, []string{"drop old", "add a", "add b", "build a", "build b"}, got)
}

// The records of the other half stay in the database until each replica compacts them away.
func TestSplitDuringABuild(t *testing.T) {
	for slots, steps := range map[key.Slots]int{{To: 10}: 1, {From: 3 * stepRows, To: key.SlotCount}: 2} {
		s := newShard(t, 4*stepRows)
		s.leadsFor = 2
		s.run(on("a"))
		s.slots, s.leadsFor, s.steps = slots, 100, nil
		s.run(on("a"))
		require.True(t, s.indexes.All[0].Ready)
		require.Len(t, s.steps, steps, slots)
	}
}

func TestOneStepAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := &fakeShard{leadsFor: 100, hangs: true}, newRunner()
		defer r.Close()
		for _, steps := range []int{1, 1, 2} {
			r.Tick([]Target{{Shard: s, Want: []setting.Index{on("a")}}})
			time.Sleep(stepTimeout * 2 / 3)
			synctest.Wait()
			require.Len(t, s.steps, steps)
		}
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
