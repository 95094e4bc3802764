// Package upkeep derives the background work of a node from its replicas and the settings of their
// tables, and hands it to the runner of each kind. Package jobs decides when and how fast it is done.
package upkeep

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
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
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/replica/sweep"
	"github.com/arionkv/arion/replica/table"
)

// Options of a Work.
type Options struct {
	Jobs *jobs.Scheduler
	Env  env.Env
	Dir  string // of the node
	Now  func() time.Time
	// LogDisk is the disk of the raft log.
	LogDisk *storage.Disk
	Engines engine.Opener
	// Stores opens the places of archives and bulk loads, and ReadTable reads the files of the latter.
	Stores    store.Options
	ReadTable bulkload.ReadTable
	Log       *logrus.Entry
	Tasks     *tasks.Board // may be nil
}

// Replica is an open replica. The same one must be passed for as long as it stays open.
type Replica struct {
	*shard.Shard
	ID   compact.ID
	Dir  string
	Disk *storage.Disk
	// Table returns the newest view of the table, or nil.
	Table func() *table.Table

	relief relief
	// reclaimed is the result of the last Reclaim, or nil if there was none.
	reclaimed atomic.Pointer[error]
}

func (r *Replica) name() string { return fmt.Sprintf("%d.%d", r.ID.Table, r.ID.Shard) }

// Leading reports whether the replica leads its shard, as far as it knows.
func (r *Replica) Leading() bool {
	_, _, leads := r.Leader()
	return leads
}

// Work has the runners of a node. Calls of Tick and Close must not overlap.
type Work struct {
	Archives    *archive.Runner
	BulkLoads   *bulkload.Runner
	Compactions *compact.Runner
	Duplicates  *duplicate.Runner

	o       Options
	log     *logrus.Entry
	indexes *index.Runner
	sweeps  *sweep.Runner
	tasks   *tasks.Set // of the replicas

	relieving  *jobs.Group[*Replica, bool] // compactions for space; true for a whole replica
	reliefDue  map[tableOnDisk]bool        // tables with a replica that awaits one
	relievedAt time.Time                   // when one was last seen
}

// New makes the runners.
func New(o Options) *Work {
	log := func(component string) *logrus.Entry { return o.Log.WithField("component", component) }
	w := &Work{
		Archives: archive.New(o.Jobs, o.Stores.Open, log("archive")),
		BulkLoads: bulkload.New(bulkload.Options{
			Open: store.Options{Dir: o.Stores.Dir}.Open, // Pegasus does not encrypt
			Jobs: o.Jobs, ReadTable: o.ReadTable, DiskLow: o.LogDisk.Low, Log: log("bulk_load"),
		}),
		Compactions: compact.NewRunner(o.Jobs, log("compact"), o.Now),
		Duplicates:  duplicate.New(o.Jobs, o.Now, filepath.Join(o.Dir, "certs"), log("duplicate")),
		indexes:     index.NewRunner(o.Jobs, log("index")),
		sweeps:      sweep.NewRunner(o.Jobs, log("sweep")),
		relieving:   jobs.NewGroup[*Replica, bool](o.Jobs, jobs.Relieve),
		tasks:       tasks.NewSet(o.Tasks),
		o:           o, log: o.Log,
	}
	w.Duplicates.Env = o.Env
	return w
}

// Close closes the scheduler, which ends all jobs, and the connections to other clusters.
func (w *Work) Close() {
	w.o.Jobs.Close()
	w.Duplicates.Close()
}

// targets are what the runners of background work are to be busy with. Each is given its
// whole list in every round, and stops what is not on it any more.
type targets struct {
	compactions []compact.Target
	sweeps      []sweep.Target
	archives    []archive.Target
	duplicates  []duplicate.Target
	loads       []bulkload.Target
	indexes     []index.Target
}

// Tick must be called about once a second with all open replicas. It applies their engine settings,
// starts the work that is due, and cancels what is no longer wanted.
//
// Whether a replica leads is only sampled, so a runner may go on
// until the next round after leadership has moved, at the same time as that of the new leader.
func (w *Work) Tick(serving []*Replica, now time.Time) {
	w.relieve(serving, now)
	all := targets{compactions: make([]compact.Target, 0, len(serving))}
	for _, r := range serving {
		r.WatchDisks(disks{r.Disk, w.o.LogDisk})
		t := r.Table()
		if t == nil {
			continue // heard of with the next answer
		}
		if !t.Dropped { // the records of a dropped table stay as they are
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
	w.compare(serving, now)
	w.tasks.Prune()
	w.o.Tasks.Task(tasks.Upkeep, "").Report(nil)
}

// task returns the record of some work on a replica. It lasts for as long as every Tick asks for it.
func (w *Work) task(kind *tasks.Kind, r *Replica) *tasks.Task {
	return w.tasks.Task(kind, "shard "+r.name())
}

// maintainReplica is the work that each replica does on its own files.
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
}

// maintainLeader is the work that is done once for a shard: it goes through the log, or
// out of the cluster.
func (w *Work) maintainLeader(r *Replica, t *table.Table, all *targets) {
	changes := t.Settings.Changes
	if changes.Keep > 0 && changes.Archive != "" { // also the last ones of a dropped table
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
	// A duplication that is behind extends the time for which changes are kept, and an archive does
	// not. The size limit holds in any case.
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
			Shard: r.Shard, Want: want, DiskLow: low, Idle: idle, Task: w.task(tasks.Index, r),
		})
	}
	rules := t.Settings.RulesAt(int64(r.NowSec()) + key.EpochUnix)
	if (!rules.None() || r.Drops() != nil) && t.Settings.Model != setting.ModelOrdered {
		all.sweeps = append(all.sweeps, w.sweepTarget(r, rules, t.Settings.Model))
	}
}

// duplicateTargets returns one target per destination. A running bulk load adds records even though
// writes are denied, so the duplication must not report itself drained until that is over.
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
		Table: r.ID.Table, Shard: r.ID.Shard, Rules: rules, Drops: r.Drops(), Model: model,
		Acquire: func() (sweep.View, error) { return r.Acquire() },
		Barrier: r.ReadBarrier, Sweep: r.Sweep, NowSec: r.NowSec, Task: w.task(tasks.Sweep, r),
	}
}

// Reclaim compacts a replica to free the space of the records that it lost in a split. This is not
// urgent, so a node does it for one replica at a time.
//
// Success is recorded in the replica's directory. After a failure it is tried again at the next
// start of the server; until then ordinary compactions drop the records that they come across.
func (w *Work) Reclaim(ctx context.Context, r *Replica, end uint32) {
	log := w.log.WithField("shard", r.name())
	if err := r.DropBases(end); err != nil {
		log.WithError(err).Warn("cannot delete the base checkpoint of a finished split")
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
