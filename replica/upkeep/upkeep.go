// Package upkeep determines a node's background work from its replicas and their tables' settings, and passes
// the work to the runner for each kind. Package jobs decides when and how fast it runs.
package upkeep

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/archive"
	"github.com/arionkv/arion/replica/bulkload"
	"github.com/arionkv/arion/replica/compact"
	"github.com/arionkv/arion/replica/duplicate"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/index"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/recount"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/replica/sweep"
	"github.com/arionkv/arion/replica/table"
)

// Options configures a Work.
type Options struct {
	Jobs *jobs.Scheduler
	Env  env.Env
	Dir  string // the node's data directory
	Now  func() time.Time
	// LogDisk is the disk that holds the raft log.
	LogDisk *storage.Disk
	Engines engine.Opener
	// Stores opens the storage locations for archives and bulk loads. ReadTable reads a bulk load's files.
	Stores    store.Options
	ReadTable bulkload.ReadTable
	Log       *logrus.Entry
	Tasks     *tasks.Board // may be nil
}

// A Replica is an open replica. Callers must pass the same *Replica for as long as the replica stays open.
type Replica struct {
	*shard.Shard
	ID   compact.ID
	Dir  string
	Disk *storage.Disk
	// Table returns the latest description of the replica's table, or nil.
	Table func() *table.Table

	relief relief
	// reclaimed is the result of the last Reclaim, or nil if Reclaim has not run.
	reclaimed atomic.Pointer[error]
}

func (r *Replica) name() string { return fmt.Sprintf("%d.%d", r.ID.Table, r.ID.Shard) }

// Leading reports whether the replica believes that it leads its shard.
func (r *Replica) Leading() bool {
	_, _, leads := r.Leader()
	return leads
}

// Work holds a node's runners for background work. Tick and Close must not be called concurrently.
type Work struct {
	Archives    *archive.Runner
	BulkLoads   *bulkload.Runner
	Compactions *compact.Runner
	Duplicates  *duplicate.Runner
	Recounts    *recount.Runner

	o       Options
	log     *logrus.Entry
	indexes *index.Runner
	sweeps  *sweep.Runner
	tasks   *tasks.Set // status of the work on each replica

	// compactions that free space; the state is true if the whole replica is compacted
	relieving  *jobs.Group[*Replica, bool]
	reliefDue  map[tableOnDisk]bool // tables with a replica that is waiting for such a compaction
	relievedAt time.Time            // when such a compaction was last seen running
}

// New returns a Work with all its runners.
func New(o Options) *Work {
	log := func(component string) *logrus.Entry { return o.Log.WithField("component", component) }
	w := &Work{
		Archives: archive.New(o.Jobs, o.Stores.Open, log("archive")),
		BulkLoads: bulkload.New(bulkload.Options{
			Open: store.Options{Dir: o.Stores.Dir}.Open, // Pegasus does not encrypt its files
			Jobs: o.Jobs, ReadTable: o.ReadTable, DiskLow: o.LogDisk.Low, Log: log("bulk_load"),
		}),
		Compactions: compact.NewRunner(o.Jobs, log("compact"), o.Now),
		Duplicates:  duplicate.New(o.Jobs, o.Now, filepath.Join(o.Dir, "certs"), log("duplicate")),
		Recounts:    recount.NewRunner(o.Jobs, log("recount")),
		indexes:     index.NewRunner(o.Jobs, log("index")),
		sweeps:      sweep.NewRunner(o.Jobs, log("sweep")),
		relieving:   jobs.NewGroup[*Replica, bool](o.Jobs, jobs.Relieve),
		tasks:       tasks.NewSet(o.Tasks),
		o:           o, log: o.Log,
	}
	w.Duplicates.Env = o.Env
	return w
}

// Close closes the scheduler, which stops all jobs, and closes the connections to other clusters.
func (w *Work) Close() {
	w.o.Jobs.Close()
	w.Duplicates.Close()
}

// targets lists the work that each background runner should be doing. In every round, each runner receives
// its complete list, and stops any work that is no longer on it.
type targets struct {
	compactions []compact.Target
	sweeps      []sweep.Target
	archives    []archive.Target
	duplicates  []duplicate.Target
	loads       []bulkload.Target
	indexes     []index.Target
	recounts    []recount.Target
}

// Tick must be called about once a second with all open replicas. It applies their engine settings, starts
// the work that is due, and cancels work that is no longer wanted.
//
// Leadership is checked only once per round. After leadership moves, a runner may therefore continue until
// the next round, concurrently with the new leader's runner.
func (w *Work) Tick(serving []*Replica, now time.Time) {
	w.relieve(serving, now)
	all := targets{compactions: make([]compact.Target, 0, len(serving))}
	for _, r := range serving {
		r.WatchDisks(disks{r.Disk, w.o.LogDisk})
		t := r.Table()
		if t == nil {
			continue // the table arrives with the meta servers' next response
		}
		if !t.Dropped { // leave the records of a dropped table unchanged
			w.maintainReplica(r, t, &all)
		}
		if r.Leading() {
			w.maintainLeader(r, t, &all)
		}
	}
	w.Compactions.Tick(all.compactions)
	w.sweeps.Tick(all.sweeps, now)
	w.Archives.Tick(all.archives)
	w.Duplicates.Tick(all.duplicates)
	w.BulkLoads.Tick(all.loads)
	w.indexes.Tick(all.indexes)
	w.Recounts.Tick(all.recounts)
	w.compare(serving, now)
	w.tasks.Prune()
	w.o.Tasks.Task(tasks.Upkeep, "").Report(nil)
}

// task returns the status record for one kind of work on a replica. The record is kept for as long as every
// Tick requests it.
func (w *Work) task(kind *tasks.Kind, r *Replica) *tasks.Task {
	return w.tasks.Task(kind, "shard "+r.name())
}

// maintainReplica schedules the work that every replica does on its own files.
func (w *Work) maintainReplica(r *Replica, t *table.Table, all *targets) {
	if result := r.reclaimed.Load(); result != nil {
		w.task(tasks.SplitCleanup, r).Report(*result)
	}
	err := r.Tune(w.tuning(r, t))
	w.task(tasks.Tuning, r).Report(err)
	if err != nil {
		w.log.WithError(err).WithField("shard", r.name()).Warn("cannot apply the table's storage settings")
	}
	if l := t.Settings.BulkLoad; l.ID != 0 {
		all.loads = append(all.loads, bulkload.Target{
			Name: r.name(), Group: r.Group(), Replica: r.ReplicaID(), Load: l, MaxValueSize: t.Settings.MaxValueSize,
			Shard: r, Disk: r.Disk, Task: w.task(tasks.BulkLoad, r),
		})
	}
	all.compactions = append(all.compactions, compact.Target{
		ID: r.ID, Dir: r.Dir, Schedule: compactionOf(r, &t.Settings), Compact: w.compactor(r),
		Task: w.task(tasks.Compaction, r),
	})
	if t.Settings.Model == setting.ModelBins {
		i := slices.IndexFunc(all.recounts, func(other recount.Target) bool { return other.Table == t.ID })
		if i < 0 {
			i = len(all.recounts)
			all.recounts = append(all.recounts, recount.Target{Table: t.ID, Task: w.tasks.Task(tasks.Recount, "table "+t.Name)})
		}
		all.recounts[i].Replicas = append(all.recounts[i].Replicas, r.Shard)
	}
}

// maintainLeader schedules the work that is done once per shard, by its leader. Such work either goes through
// the raft log or sends data out of the cluster.
func (w *Work) maintainLeader(r *Replica, t *table.Table, all *targets) {
	changes := t.Settings.Changes
	if changes.Keep > 0 && changes.Archive != "" { // includes the final changes of a dropped table
		all.archives = append(all.archives, archive.Target{
			Table: t.Number, Shard: r.ID.Shard, URL: changes.Archive, Source: r.Shard, Dropped: t.Dropped,
			Task: w.task(tasks.Archive, r),
		})
	}
	if t.Dropped {
		return
	}
	r.PushClockForExpiry()
	if changes.Expiries && changes.Keep > 0 {
		r.ReportExpiries()
	} else {
		r.DropTimers()
	}
	// A lagging duplication extends the retention time of changes, but a lagging archive does not. The size
	// limit always applies.
	if n := len(t.Settings.Duplicates); n > 0 {
		all.duplicates = append(all.duplicates, w.duplicateTargets(r, t)...)
		r.ForgetChanges(max(changes.Keep, w.Duplicates.Needs(r.Shard, n)), changes.MaxBytes)
	} else {
		r.PushClockForFeed(changes.Keep)
		if changes.Keep > 0 {
			r.ForgetChanges(changes.Keep, changes.MaxBytes)
		}
	}
	if want := t.Settings.IndexesInForce(); t.Settings.Model == setting.ModelBins || len(want) > 0 || r.Indexes() != nil {
		low := func() bool { return r.Disk.Low() || w.o.LogDisk.Low() || r.DiskLow() }
		idle := func() bool { return !w.o.Jobs.Busy() && r.FollowersKeepUp() }
		all.indexes = append(all.indexes, index.Target{
			Shard: r.Shard, Want: want, Level: r.EntryLevel(), DiskLow: low, Idle: idle, Task: w.task(tasks.Index, r),
		})
	}
	r.forgetRules(t)
	rules := t.Settings.RulesAt(int64(r.NowSec()) + key.EpochUnix)
	if (!rules.None() || r.Drops() != nil) && t.Settings.Model != setting.ModelOrdered {
		all.sweeps = append(all.sweeps, w.sweepTarget(r, rules, t.Settings.Model))
	}
}

// duplicateTargets returns one target per destination. A running bulk load adds records even while writes are
// denied, so the duplication must not report that it is drained until the load has finished.
func (w *Work) duplicateTargets(r *Replica, t *table.Table) (all []duplicate.Target) {
	for _, d := range t.Settings.Duplicates {
		all = append(all, duplicate.Target{
			Number: uint64(t.Number), Table: t.Name, Shard: r.ID.Shard, Model: t.Settings.Model, To: d,
			Ends: t.Settings.Deny.Writes && !t.Settings.BulkLoad.Running(), Source: r.Shard,
			Latest: func() []setting.Duplication { return cmp.Or(r.Table(), t).Settings.Duplicates },
			Task:   w.tasks.Task(tasks.Duplication, fmt.Sprintf("shard %s, duplication %d", r.name(), d.ID)),
		})
	}
	return all
}

func (w *Work) sweepTarget(r *Replica, rules *setting.Rules, model setting.Model) sweep.Target {
	return sweep.Target{
		Table: r.ID.Table, Shard: r.ID.Shard, Rules: rules, Drops: r.Drops(), Model: model, Retires: r.RetiresDrops(),
		Acquire: func() (sweep.View, error) { return r.Acquire() },
		Barrier: r.ReadBarrier, Sweep: r.Sweep, NowSec: r.NowSec, Task: w.task(tasks.Sweep, r),
	}
}

// Reclaim compacts a replica to free the space of the records that a split has moved to another shard. This
// is not urgent, so a node reclaims one replica at a time.
//
// Success is recorded in the replica's directory. After a failure, Reclaim is retried the next time the
// server starts; until then, regular compactions drop whichever of those records they encounter.
func (w *Work) Reclaim(ctx context.Context, r *Replica, end uint32) {
	log := w.log.WithField("shard", r.name())
	if err := r.DropBases(end); err != nil {
		log.WithError(err).Warn("cannot delete the unused base copy of a finished split")
	}
	err := w.o.Jobs.Run(ctx, jobs.Reclaim, r.name(), func(ctx context.Context) error {
		if !r.PurgePending(end) {
			return nil
		}
		if err := w.compactor(r)(ctx, engine.CompactOptions{}); err != nil {
			return err
		}
		return r.Purged(end)
	})
	r.reclaimed.Store(&err)
	if err != nil && ctx.Err() == nil {
		log.WithError(err).Warn("cannot reclaim the space of records moved by a split; it will be freed later")
	}
}
