package jobs

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/panics"
)

const megabyte = 1 << 20

func scheduling(t *testing.T, o Options, test func(*testing.T, *Scheduler)) {
	synctest.Test(t, func(t *testing.T) {
		s := New(o)
		defer s.Close()
		test(t, s)
	})
}

// A worker repeats a piece of work, which takes some time and moves some bytes.
type worker struct {
	kind  Kind
	bytes int
	takes time.Duration
}

// piecesPerSecond runs the workers together, and returns how fast each was.
func piecesPerSecond(t *testing.T, s *Scheduler, workers ...worker) []float64 {
	const seconds = 10
	ctx, cancel := context.WithTimeout(t.Context(), seconds*time.Second)
	defer cancel()
	speeds := make([]float64, len(workers))
	var wg sync.WaitGroup
	for i, w := range workers {
		wg.Go(func() {
			err := s.Run(ctx, w.kind, "", func(ctx context.Context) error {
				for ; s.Pacer(w.kind).Wait(w.bytes, ctx.Done()); speeds[i] += 1.0 / seconds {
					began := time.Now()
					time.Sleep(w.takes)
					_ = Pace(ctx, 0, began)
				}
				return ctx.Err()
			})
			assert.ErrorIs(t, err, context.DeadlineExceeded)
		})
	}
	wg.Wait()
	return speeds
}

func TestSpeeds(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		rate     int64
		requests float64
		workers  []worker
		want     []float64
	}{
		"repairs, backups and moves each have the rate": {64, 0, []worker{{Repair, megabyte, 0}, {Backup, megabyte, 0}, {Move, megabyte, 0}}, []float64{64, 64, 64}},
		"jobs of a kind share its rate":                 {8, 0, []worker{{Backup, megabyte, 0}, {Backup, megabyte, 0}}, []float64{4, 4}},
		"without clients there is no budget":            {64, busyRequests - 1, []worker{{Restore, megabyte, ms}}, []float64{1000}},
		"with clients the bytes are limited":            {64, busyRequests, []worker{{Restore, megabyte, 0}}, []float64{128}},
		"a low rate does not slow down local work":      {1, busyRequests, []worker{{Restore, megabyte, 0}}, []float64{128}},
		"with clients the running time is limited":      {0, busyRequests, []worker{{Backup, megabyte, ms}}, []float64{250}},
		"kinds share the budget":                        {0, busyRequests, []worker{{Index, 0, ms}, {Stage, 0, ms}}, []float64{125, 125}},
		"repair comes first, and backup still moves":    {0, busyRequests, []worker{{Repair, 0, ms}, {Backup, 0, ms}}, []float64{250, 62.5}},
		"repair keeps its rate beside other work":       {64, busyRequests, []worker{{Repair, megabyte, 0}, {Restore, megabyte, 0}}, []float64{64, 80}},
	} {
		t.Run(name, func(t *testing.T) {
			scheduling(t, Options{Rate: c.rate * megabyte, Processors: 2}, func(t *testing.T, s *Scheduler) {
				s.SetClientRate(c.requests)
				require.InEpsilonSlice(t, c.want, piecesPerSecond(t, s, c.workers...), 0.05)
			})
		})
	}
}

func TestJobsKeepToTheirShareOfACPUQuota(t *testing.T) {
	const quota = 0.16 // an eighth of it is 20 ms in each second
	for _, w := range []worker{{Backup, 0, time.Millisecond}, {Compare, 100_000, 0}} {
		scheduling(t, Options{Processors: 2, Capacity: func() float64 { return quota }}, func(t *testing.T, s *Scheduler) {
			s.SetClientRate(busyRequests)
			require.InEpsilonSlice(t, []float64{20}, piecesPerSecond(t, s, w), 0.05)
		})
	}
}

func TestAllButRepairsYieldToAnOverload(t *testing.T) {
	for kind, want := range map[Kind]float64{Repair: 250, Backup: 62.5} {
		scheduling(t, Options{Processors: 2}, func(t *testing.T, s *Scheduler) {
			s.SetOverloaded(true)
			require.InEpsilonSlice(t, []float64{want}, piecesPerSecond(t, s, worker{kind, 0, time.Millisecond}), 0.05)
		})
	}
}

// A step that waits for a silent server has used neither the disk nor a processor.
func TestLongPieceDoesNotStallOtherJobs(t *testing.T) {
	b, now := budget{busy: 0.25, applies: true}, time.Now()
	require.Less(t, b.charge(requested, 0, time.Minute, now), 4*longestPiece)
	require.Less(t, b.charge(housekeeping, 0, 0, now), 4*longestPiece)
	require.Zero(t, b.charge(redundancy, 0, 0, now))
}

func TestPausesEndWithTheContext(t *testing.T) {
	scheduling(t, Options{Rate: 1}, func(t *testing.T, s *Scheduler) {
		s.SetClientRate(busyRequests)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		began := time.Now()
		require.ErrorIs(t, s.Run(ctx, Restore, "", func(ctx context.Context) error {
			_, err := Writer(ctx, io.Discard).Write(make([]byte, 8*megabyte))
			return err
		}), context.DeadlineExceeded)
		require.False(t, s.Pacer(Repair).Wait(megabyte, ctx.Done()))
		require.Equal(t, 10*time.Millisecond, time.Since(began))
	})
}

func TestJobsStartInOrderWithinTheLimit(t *testing.T) {
	scheduling(t, Options{}, func(t *testing.T, s *Scheduler) {
		g, began := NewGroup[string, int](s, Sweep), time.Now()
		var startedAt [4]atomic.Int64
		for i, name := range []string{"a", "b", "c", "d"} {
			g.Start(name, name, i, func(ctx context.Context) {
				if ctx.Err() == nil {
					startedAt[i].Store(int64(time.Since(began)/time.Second) + 1)
					Progress(ctx, 1, 4)
					time.Sleep(10 * time.Second)
				}
			}, nil)
		}
		g.Keep(func(name string, _ int, _ bool) bool { return name != "b" })
		time.Sleep(time.Second)
		require.Equal(t, []Status{{Kind: "sweep", Jobs: []JobStatus{
			{Subject: "a", AgeMS: 1000, Percent: new(int64(25))}, {Subject: "c", AgeMS: 1000, Queued: true}, {Subject: "d", AgeMS: 1000, Queued: true},
		}}}, s.Status())
		s.SetLimit(Sweep, 2)
		g.Wait()
		for i, want := range []int64{1, 0, 2, 11} {
			require.Equal(t, want, startedAt[i].Load(), i)
		}
		require.Empty(t, s.Status())
		require.Equal(t, map[string]int{"a": 0, "c": 2, "d": 3}, g.All(), "finished jobs stay until they are dropped")
	})
}

func TestSuccessorWaitsForTheCancelledJob(t *testing.T) {
	scheduling(t, Options{}, func(t *testing.T, s *Scheduler) {
		g, began := NewGroup[int, string](s, Index), time.Now()
		g.Start(1, "", "first", func(ctx context.Context) {
			<-ctx.Done()
			time.Sleep(time.Minute)
		}, nil)
		state, _ := g.Start(1, "", "repeated", func(context.Context) { t.Error("the key has a job") }, nil)
		require.Equal(t, "first", state)

		g.Keep(func(int, string, bool) bool { return false })
		require.Empty(t, g.Get(1))
		g.Start(1, "", "second", func(context.Context) { assert.Equal(t, time.Minute, time.Since(began)) }, nil)
		g.Wait()
		require.Equal(t, "second", g.Get(1))
		g.Keep(func(_ int, _ string, finished bool) bool { return !finished })
		require.Empty(t, g.members)
	})
}

func TestCloseEndsAllJobsAndRefusesNewOnes(t *testing.T) {
	scheduling(t, Options{}, func(t *testing.T, s *Scheduler) {
		g := NewGroup[int, int](s, Backup)
		var ended atomic.Int32
		for key := range 5 {
			g.Start(key, "", 0, func(ctx context.Context) {
				<-ctx.Done()
				ended.Add(1)
			}, nil)
		}
		s.Close()
		require.EqualValues(t, 5, ended.Load(), "queued jobs get to release what they hold")
		_, started := g.Start(9, "", 0, nil, nil)
		require.False(t, started)
	})
}

func TestPanicFailsAJobOfAnyKindAndFreesItsPlace(t *testing.T) {
	var reported []string
	panics.ReportTo(func(where string, _ *panics.Panic) { reported = append(reported, where) })
	for k := range kinds {
		scheduling(t, Options{}, func(t *testing.T, s *Scheduler) {
			reported = nil
			s.SetLimit(k, 1)
			err := s.Run(t.Context(), k, "", func(context.Context) error { panic("bug") })
			require.ErrorIs(t, err, panics.ErrInternal, k)

			g, runs := NewGroup[int, int](s, k), 0
			var failures []error
			g.Start(1, "", 0, func(context.Context) {
				runs++
				if runs == 1 {
					panic("bug")
				}
			}, func(err error) { failures = append(failures, err) })
			g.Wait()
			require.Equal(t, []error{panics.ErrInternal}, failures, k)
			require.Equal(t, k.continuous(), runs == 2, k)
			require.Equal(t, []string{k.String() + " job", k.String() + " job"}, reported)
			require.Empty(t, s.Status(), k)
		})
	}
}
