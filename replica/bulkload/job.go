package bulkload

import (
	"context"
	"errors"
	"io/fs"
	"sync"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
)

// lookEvery is the polling interval of a waiting job and the first backoff after an error. The
// backoff doubles up to maxPause, because each attempt may download all files again.
const (
	lookEvery = time.Second
	maxPause  = 30 * time.Second
)

// job carries one replica through one bulk load. Its progress is read from the staged files and the
// shard's state at each step, so a new job continues after a restart. Only staging that was
// interrupted starts over.
type job struct {
	task
	runner *Runner
	paced  time.Time          // when the conversion last went on
	orders chan ops.LoadOrder // unbuffered: one that had waited might be out of date

	mu     sync.Mutex
	status ops.ReplicaLoad
}

func (j *job) update(change func(*ops.ReplicaLoad)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.status)
}

// run works until the load has ended in the shard, the files are found damaged, or ctx ends.
func (j *job) run(ctx context.Context) {
	j.prune()
	defer j.prune()
	backoff := retry.Backoff{Min: lookEvery, Max: maxPause}
	for ctx.Err() == nil && !j.Load.Paused && !j.Shard.LoadState().LoadEnded(j.Load.ID) {
		err := j.step(ctx)
		if err == nil || ctx.Err() != nil {
			j.Task.Report(err)
			j.update(func(s *ops.ReplicaLoad) { s.Error = "" })
			continue
		}
		j.fail(err)
		if fatal(err) {
			break
		}
		j.runner.o.Log.WithError(err).WithField("group", j.Group).Warn("bulk load step failed; retrying")
		backoff.Wait(ctx)
	}
	j.Task.Idle()
}

// fail shows an error to operators.
func (j *job) fail(err error) {
	j.Task.Report(err)
	j.update(func(s *ops.ReplicaLoad) { s.Error, s.Fatal = err.Error(), fatal(err) })
}

// fatal reports whether err is a defect of the source files, which a retry cannot cure.
func fatal(err error) bool {
	return errors.Is(err, backup.ErrDamaged) || errors.Is(err, store.ErrNotExist) || errors.Is(err, engine.ErrCorruption) || errors.Is(err, kv.ErrTooLarge)
}

// step stages the files if that is still to do. Otherwise it waits briefly for the metas' order to
// ingest, which it follows only if the order names the plan and checksum that are staged here.
func (j *job) step(ctx context.Context) error {
	if !j.Load.Running() {
		return j.giveUp(ctx)
	}
	if j.Shard.AwaitsBase() || j.plan != j.Shard.LoadState().PlanLoad(j.Load.ID) {
		return j.awaitNextPlan(ctx)
	}
	staged, err := j.Shard.Staging().Staged(j.plan)
	if errors.Is(err, fs.ErrNotExist) {
		return j.stage(ctx)
	}
	if err != nil {
		return err
	}
	select {
	case order := <-j.orders:
		if order.Staged == digest(staged) {
			return wait.Callback(ctx, func(done func(error)) { j.ingest(staged, order.Replicas, done) })
		}
	case <-time.After(lookEvery):
	case <-ctx.Done():
	}
	return nil
}

// awaitNextPlan waits for Runner.Tick to replace the job, whose files could not be ingested. The leader of a new shard
// proposes the entry that sets the base of its versions.
func (j *job) awaitNextPlan(ctx context.Context) error {
	if j.Shard.AwaitsBase() && j.Shard.Leading() {
		return wait.Callback(ctx, j.Shard.PushClock)
	}
	wait.Sleep(ctx, lookEvery)
	return nil
}

// ingest ends the load in the shard. Ingesting makes a shard build its indexes again, so a shard that gets no records
// only notes that the load has ended.
func (j *job) ingest(l command.Load, staged []int64, done func(error)) {
	if l.Records == 0 {
		j.Shard.GiveUpLoad(l.Plan.ID, done)
		return
	}
	j.Shard.Ingest(l, staged, done)
}

func digest(l command.Load) ops.Staged { return ops.Staged{Plan: l.Plan.String(), Sum: l.Sum} }

// giveUp records in the shard's log that a failed or cancelled load has ended. Only the leader
// proposes this; followers wait for the entry.
func (j *job) giveUp(ctx context.Context) error {
	if !j.Shard.Leading() {
		wait.Sleep(ctx, lookEvery)
		return nil
	}
	return wait.Callback(ctx, func(done func(error)) { j.Shard.GiveUpLoad(j.Load.ID, done) })
}

// stage converts the source files, once the scheduler admits another conversion.
func (j *job) stage(ctx context.Context) error {
	return j.runner.o.Jobs.Run(ctx, jobs.Stage, j.Name, func(ctx context.Context) error {
		return j.Shard.Staging().Stage(func(dir string) (command.Load, error) { return j.convert(ctx, dir) })
	})
}

func (j *job) prune() {
	if err := j.Shard.Staging().Prune(j.Shard.LoadState()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		j.runner.o.Log.WithError(err).Warn(
			"cannot delete the staged files of a bulk load; they remain until the next restart")
	}
}

// report returns the replica's progress. It checks the staged files on disk each time, so that
// ingestion is not ordered on the strength of files that have since been removed.
func (j *job) report() ops.ReplicaLoad {
	j.mu.Lock()
	r := j.status
	j.mu.Unlock()
	st := j.Shard.LoadState()
	r.ID, r.Group, r.Replica, r.Slots = j.Load.ID, j.Group, j.Replica, st.Slots
	r.Ingested, r.Leads = st.LoadEnded(r.ID) && st.Loads.ID == r.ID, j.Shard.Leading()
	if staged, err := j.Shard.Staging().Staged(st.PlanLoad(r.ID)); err == nil {
		r.Staged = digest(staged)
	}
	return r
}
