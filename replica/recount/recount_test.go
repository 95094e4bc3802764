package recount

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/setcount"
)

// fakeReplica becomes exact through a scan, unless the scan fails.
type fakeReplica struct {
	scan func(context.Context) error

	mu       sync.Mutex
	accuracy setcount.Accuracy
}

func (f *fakeReplica) CountAccuracy() setcount.Accuracy {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.accuracy
}

func (f *fakeReplica) set(a setcount.Accuracy) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.accuracy = a
}

func (f *fakeReplica) Recount(ctx context.Context) error {
	err := f.scan(ctx)
	if err == nil {
		f.set(setcount.Exact)
	}
	return err
}

func taking(d time.Duration, a setcount.Accuracy) *fakeReplica {
	return &fakeReplica{accuracy: a, scan: func(context.Context) error { time.Sleep(d); return nil }}
}

func withRunner(t *testing.T, test func(*testing.T, *Runner, *jobs.Scheduler)) {
	synctest.Test(t, func(t *testing.T) {
		s := jobs.New(jobs.Options{})
		defer s.Close()
		test(t, NewRunner(s, obs.Discard()), s)
	})
}

func tickFor(d time.Duration, r *Runner, targets ...Target) {
	for range d / time.Second {
		r.Tick(targets)
		time.Sleep(time.Second)
	}
}

func TestInvalidCountsAreCorrectedOneTableAtATime(t *testing.T) {
	withRunner(t, func(t *testing.T, r *Runner, s *jobs.Scheduler) {
		const scan = 2500 * time.Millisecond
		drifted := taking(scan, setcount.Drifted)
		first, second := taking(scan, setcount.Invalid), taking(scan, setcount.Invalid)
		var targets []Target
		for i, replica := range []Replica{drifted, first, second} {
			targets = append(targets, Target{Table: int32(i), Replicas: []Replica{replica}})
		}
		tickFor(4*time.Second, r, targets...)
		require.Equal(t, setcount.Exact, first.CountAccuracy())
		require.Equal(t, setcount.Invalid, second.CountAccuracy())
		require.Equal(t, "recount", s.Status()[0].Kind)

		tickFor(time.Minute, r, targets...)
		require.Equal(t, setcount.Exact, second.CountAccuracy())
		require.Equal(t, setcount.Drifted, drifted.CountAccuracy(), "no client has asked for these counts")
		r.Tick(nil)
		require.Empty(t, r.jobs.All(), "the tables have left the node")
	})
}

func TestDriftedCountsAreCorrectedWithoutARequest(t *testing.T) {
	for scan, period := range map[time.Duration]time.Duration{quick: 2 * time.Minute, time.Minute: 50 * time.Minute} {
		withRunner(t, func(t *testing.T, r *Runner, _ *jobs.Scheduler) {
			replica := taking(scan, setcount.Invalid)
			target := Target{Table: 1, Replicas: []Replica{replica}}
			tickFor(scan+time.Second, r, target)
			replica.set(setcount.Drifted)
			tickFor(period-5*time.Second, r, target)
			require.Equal(t, setcount.Drifted, replica.CountAccuracy())
			tickFor(scan+10*time.Second, r, target)
			require.Equal(t, setcount.Exact, replica.CountAccuracy())
		})
	}
}

func TestRequestWaitsOnlyForAQuickRecount(t *testing.T) {
	withRunner(t, func(t *testing.T, r *Runner, _ *jobs.Scheduler) {
		const maxWait = time.Second
		refresh := func(table int32, replica *fakeReplica) (waited time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), maxWait)
			defer cancel()
			began := time.Now()
			replica.set(setcount.Drifted)
			r.Refresh(ctx, Target{Table: table, Replicas: []Replica{replica}}, maxWait)
			return time.Since(began)
		}
		small, large := taking(quick, setcount.Exact), taking(10*time.Second, setcount.Exact)
		require.Equal(t, maxWait, refresh(1, large))
		for range 3 {
			require.Equal(t, quick, refresh(2, small))
			require.Equal(t, setcount.Exact, small.CountAccuracy())
		}

		time.Sleep(20 * time.Second)
		require.Zero(t, refresh(1, large))
		time.Sleep(time.Minute)
		require.Equal(t, setcount.Drifted, large.CountAccuracy(), "the request came during the pause")
		require.Zero(t, refresh(1, large))
		time.Sleep(time.Minute)
		require.Equal(t, setcount.Exact, large.CountAccuracy())
	})
}

func TestFailingRecountBecomesOverdueUntilItSucceeds(t *testing.T) {
	withRunner(t, func(t *testing.T, r *Runner, _ *jobs.Scheduler) {
		board, repaired := new(tasks.Board), time.Now().Add(10*time.Minute)
		replica := &fakeReplica{accuracy: setcount.Drifted, scan: func(context.Context) error {
			if time.Now().Before(repaired) {
				return errors.New("checksum mismatch")
			}
			return nil
		}}
		target := Target{Table: 1, Replicas: []Replica{replica}, Task: board.Task(tasks.Recount, "table t")}
		r.Refresh(t.Context(), target, time.Second)
		tickFor(9*time.Minute, r, target)
		require.Len(t, board.Overdue(), 1)
		require.Equal(t, "checksum mismatch", board.Overdue()[0].LastError)
		tickFor(2*time.Minute, r, target)
		require.Empty(t, board.Overdue())
	})
}
