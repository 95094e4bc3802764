package bulkload

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

const (
	// stepBytes is about the size of a log entry: a client's write waits for those in flight.
	stepBytes = 1 << 20
	// stepsInFlight is half of a shard's window. The rest is the clients'.
	stepsInFlight = 2
	// retryPause follows an error that may heal, and congestionPause a look at a congested engine.
	retryPause      = time.Second
	congestionPause = 50 * time.Millisecond
)

// job does for one shard what one state of a load asks for.
type job struct {
	Target
	runner *Runner
	cancel context.CancelFunc

	mu     sync.Mutex
	status ops.ShardLoad
}

func (j *job) update(change func(*ops.ShardLoad)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.status)
}

// run tries until the work is done, cannot be, or ctx ends.
func (j *job) run(ctx context.Context) {
	for first := true; ctx.Err() == nil; first = false {
		err := j.try(ctx)
		if err == nil {
			j.update(func(s *ops.ShardLoad) { s.Done, s.Error = true, "" })
			return
		}
		j.update(func(s *ops.ShardLoad) { s.Error, s.Fatal = err.Error(), fatal(err) })
		if fatal(err) {
			return
		}
		if first && ctx.Err() == nil {
			j.runner.o.Log.WithError(err).WithField("table_number", j.Table).Warn("bulk load is held up, and tries again")
		}
		wait.Sleep(ctx, retryPause)
	}
}

// fatal reports whether an error lies in the files.
func fatal(err error) bool {
	return errors.Is(err, backup.ErrDamaged) || errors.Is(err, store.ErrNotExist) || errors.Is(err, engine.ErrCorruption) || errors.Is(err, kv.ErrTooLarge)
}

func (j *job) try(ctx context.Context) error {
	if !j.Load.Running() {
		return j.advance(ctx, command.LoadEnd)
	}
	// This begins the load. If a former leader has done so, it shows how far that one has got.
	if err := j.advance(ctx, 0); err != nil {
		return err
	}
	j.update(func(s *ops.ShardLoad) { s.Begun = true })
	if j.Load.State == setting.LoadChecking {
		return j.eachFile(ctx, j.check)
	}
	if !j.Shard.BulkLoad().Running() {
		return nil
	}
	if err := j.eachFile(ctx, j.load); err != nil {
		return err
	}
	return j.advance(ctx, command.LoadEnd)
}

// advance notes in the log that all files before a position are loaded.
func (j *job) advance(ctx context.Context, position uint64) error {
	return wait.Callback(ctx, func(done func(error)) { j.Shard.ProposeLoad(command.Load{ID: j.Load.ID, Position: position}, done) })
}

// eachFile calls do for the files that are not loaded yet.
func (j *job) eachFile(ctx context.Context, do func(context.Context, *file) error) error {
	files, total, err := j.list(ctx)
	if err != nil {
		return err
	}
	from, done := j.Shard.BulkLoad().Position, int64(0)
	for _, f := range files {
		if f.position >= from {
			if err := j.inTurn(ctx, func() error { return do(ctx, &f) }); err != nil {
				return fmt.Errorf("file %s of partition %d: %w", f.Name, f.partition, err)
			}
		}
		done += f.Size
		j.update(func(s *ops.ShardLoad) { s.Bytes, s.DoneBytes, s.Error = total, done, "" })
	}
	return nil
}

// inTurn waits until fewer than maxReaders are at work.
func (j *job) inTurn(ctx context.Context, do func() error) error {
	select {
	case j.runner.readers <- struct{}{}:
		defer func() { <-j.runner.readers }()
		return do()
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (j *job) check(ctx context.Context, f *file) error {
	return j.read(ctx, f, func(_, _ []byte, _ uint32) error { return nil })
}

// load returns once all records of a file are applied.
func (j *job) load(ctx context.Context, f *file) error {
	s := sorters.Get().(*sorter)
	defer sorters.Put(s)
	s.reset()
	own := j.Shard.Slots()
	err := j.read(ctx, f, func(stored, value []byte, expire uint32) error {
		if own.Owns(stored) && s.add(stored, value, expire) >= sortBytes {
			return j.propose(ctx, f.position, s)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return j.propose(ctx, f.position, s)
}

// propose empties a sorter into the log, and waits until all is applied: the first step of the next file
// says that this one is whole.
func (j *job) propose(ctx context.Context, position uint64, s *sorter) error {
	defer s.reset()
	outcomes := make(chan error, stepsInFlight) // one for each step that may be proposed
	for range stepsInFlight {
		outcomes <- nil
	}
	for records := range s.steps(stepBytes) {
		if err := receive(ctx, outcomes); err != nil {
			return err
		}
		if err := j.giveWay(ctx); err != nil {
			return err
		}
		step := command.Load{ID: j.Load.ID, Position: position, Behind: j.Load.Behind, Records: records}
		j.Shard.ProposeLoad(step, func(err error) { outcomes <- err })
	}
	for range stepsInFlight {
		if err := receive(ctx, outcomes); err != nil {
			return err
		}
	}
	return nil
}

func receive(ctx context.Context, outcomes <-chan error) error {
	select {
	case err := <-outcomes:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// giveWay waits while more records would make the engine hold up the writes of clients.
func (j *job) giveWay(ctx context.Context) error {
	for ctx.Err() == nil && j.Shard.Congested() {
		wait.Sleep(ctx, congestionPause)
	}
	if j.runner.o.DiskFull() {
		return kv.ErrNoSpace
	}
	return ctx.Err()
}
