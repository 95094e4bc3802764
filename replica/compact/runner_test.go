package compact

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
)

var asked = setting.Compaction{MaxRunning: setting.Unbounded, Once: setting.Once{AtUnixSec: 1, Bottom: setting.BottomForce}}

// A follower's compaction waits for its leader's, so all nodes must choose the same shards first.
func TestLowestShardsRunWithinBothLimits(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var reps replicas
		var targets []Target
		for _, id := range []ID{{2, 7}, {1, 5}, {2, 0}, {1, 3}, {2, 1}} {
			target := reps.target(dir, 0, asked)
			if target.ID = id; id.Table == 1 {
				target.Schedule.MaxRunning = 1
			}
			targets = append(targets, target)
		}
		r := newRunner(time.Now)
		defer r.Close()
		for limit, want := range [][]ID{nil, {{1, 3}}, {{2, 0}, {1, 3}}, {{2, 0}, {1, 3}, {2, 1}}} {
			r.SetLimit(limit)
			r.Tick(targets)
			var running []ID
			for _, target := range targets {
				if r.Status(target.ID).State == Running {
					running = append(running, target.ID)
				}
			}
			require.Equal(t, want, running)
		}
		counts, _ := r.Count(1)
		require.Equal(t, "map[QUEUING:1 RUNNING:1]", fmt.Sprint(counts))
	})
}

// What was deleted after a compaction began may have been missed by it.
func TestRequestDuringACompactionGetsAnother(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		r, began := newRunner(time.Now), time.Now()
		defer r.Close()
		var got []setting.Bottom
		target := Target{Dir: dir, Schedule: asked, Compact: func(_ context.Context, o engine.CompactOptions) error {
			got = append(got, o.Bottom)
			time.Sleep(time.Hour)
			return nil
		}}
		for range 3 {
			r.Tick([]Target{target})
			r.running.Wait()
			target.Schedule.Once = setting.Once{AtUnixSec: began.Unix() + 1, Bottom: setting.BottomSkip}
		}
		require.Equal(t, []setting.Bottom{setting.BottomForce, setting.BottomSkip}, got)
		require.Equal(t, time.Hour, r.Status(ID{}).Began.Sub(began))
		require.Equal(t, 2*time.Hour, r.Status(ID{}).Finished.Sub(began))
	})
}

func TestUnfinishedCompactionIsTriedAgain(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, recordFile), []byte("damaged: counts as never compacted"), 0o644))
	for name, c := range map[string]struct {
		dir   string
		err   error
		pause time.Duration
	}{
		"stopped":      {dir, context.Canceled, time.Second},
		"closed":       {dir, engine.ErrClosed, retryDelay},
		"failed":       {dir, engine.ErrCorruption, retryDelay},
		"panicked":     {dir, panics.ErrInternal, retryDelay},
		"not recorded": {filepath.Join(dir, recordFile, "no directory"), nil, retryDelay},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRunner(time.Now)
			defer r.Close()
			var tries []time.Time
			compact := func(context.Context, engine.CompactOptions) error {
				tries = append(tries, time.Now())
				if errors.Is(c.err, panics.ErrInternal) {
					panic("a bug")
				}
				return c.err
			}
			for range retryDelay/time.Second + 1 {
				r.Tick([]Target{{Dir: c.dir, Schedule: asked, Compact: compact}})
				r.running.Wait()
				require.Zero(t, r.Status(ID{}), name)
				time.Sleep(time.Second)
			}
			require.Equal(t, c.pause, tries[1].Sub(tries[0]), name)
		})
	}
}

func TestCloseWaitsAndNothingStartsAfterIt(t *testing.T) {
	var reps replicas
	r, targets := newRunner(time.Now), []Target{reps.target(t.TempDir(), 0, asked)}
	for range 2 {
		r.Tick(targets)
		r.Close()
		require.Zero(t, reps.running.Load())
		require.EqualValues(t, 1, reps.runs.Load())
	}
}

// After an outage a node has clients waiting and logs to catch up on. A daily compaction that it
// has missed waits for its next time.
func TestRestartDoesNotMakeUpForAMissedNight(t *testing.T) {
	night, dir := time.Date(2030, 5, 5, 3, 0, 0, 0, time.UTC), t.TempDir()
	lastWeek := night.AddDate(0, 0, -7)
	require.NoError(t, Record{Began: lastWeek, Finished: lastWeek}.Save(dir))
	var now time.Time
	r := newRunner(func() time.Time { return now })
	defer r.Close()
	target := new(replicas).target(dir, 0, setting.Compaction{MaxRunning: 1, Daily: setting.Daily{Minutes: []int{3 * 60}}})

	for _, step := range []struct {
		after time.Duration
		want  State
	}{
		{time.Second, Finished},
		{24*time.Hour - time.Second, Finished},
		{24 * time.Hour, Running},
	} {
		now = night.Add(step.after)
		r.Tick([]Target{target})
		require.Equal(t, step.want, r.Status(target.ID).State, step.after)
	}
}

// The metas compare Began with the time of their request. It must stay that of the last success
// while another compaction runs, and after that one has failed.
func TestOnlyASuccessMovesTheRecord(t *testing.T) {
	dir, before := t.TempDir(), Record{Began: time.UnixMilli(100), Finished: time.UnixMilli(200)}
	require.NoError(t, before.Save(dir))
	reps, r := replicas{let: make(chan error)}, newRunner(time.Now)
	defer r.Close()
	target := reps.target(dir, 0, asked)

	r.Tick([]Target{target})
	require.Equal(t, Status{State: Running, Record: before}, r.Status(target.ID))

	reps.let <- engine.ErrNoSpace
	r.running.Wait()
	require.Equal(t, before, r.Status(target.ID).Record)
	stored, err := Load(dir)
	require.NoError(t, err)
	require.Equal(t, before, stored)
}

// Only Disabled throws away the work that a compaction has done so far.
func TestLowerLimitsLetACompactionFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRunner(time.Now)
		defer r.Close()
		target := new(replicas).target(t.TempDir(), 0, asked)
		r.Tick([]Target{target})

		r.SetLimit(0)
		target.Schedule = setting.Compaction{}
		r.Tick([]Target{target})
		synctest.Wait()
		require.Equal(t, Running, r.Status(target.ID).State)
	})
}
