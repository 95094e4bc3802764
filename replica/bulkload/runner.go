// Package bulkload brings the files that pegasus-spark writes into shards. Every replica stages them: it
// checks and converts them into tables of its engine. When the meta servers have heard that enough have,
// the leader proposes the one entry by which all ingest theirs. See docs/design/0023-bulk-load.md.
package bulkload

import (
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// Shard is a replica on this node. *host.Replica is one.
type Shard interface {
	LoadState() apply.State
	AwaitsBase() bool
	PushClock(done func(error))
	Staging() shard.Staging
	NewTable(path string) (engine.TableWriter, error)
	Leading() bool
	Ingest(l command.Load, staged []int64, done func(error))
	GiveUpLoad(id uint64, done func(error))
}

// Target is a replica with the last load of its table.
type Target struct {
	Name           string // of the shard
	Group, Replica int64
	Load           setting.BulkLoad
	MaxValueSize   int
	Shard          Shard
	// Disk, if set, is the disk of the replica; Options.DiskLow is asked as well.
	Disk interface{ Low() bool }
	// Task, unless it is nil, is told how the work fares.
	Task *tasks.Task
}

// task holds the parameters of a job and is its map key. If any of them changes, the job is
// cancelled and a new one started.
type task struct {
	Target
	plan command.LoadPlan
}

// ReadTable hands the records of a table file of RocksDB to visit, in order. visit may not keep them.
type ReadTable func(path string, visit func(key, value []byte) error) error

// Options of a Runner. All are needed.
type Options struct {
	Jobs      *jobs.Scheduler
	Open      func(url string) (store.Store, error)
	ReadTable ReadTable
	DiskLow   func() bool // is asked before each write, see storage.Disk.Low
	Log       *logrus.Entry
}

// Runner runs the bulk load jobs of a node, one per replica. When the scheduler is closed, completely
// staged files are kept for the next start.
type Runner struct {
	o    Options
	jobs *jobs.Group[task, *job]
}

// New makes a Runner.
func New(o Options) *Runner {
	return &Runner{o: o, jobs: jobs.NewGroup[task, *job](o.Jobs, jobs.BulkLoad)}
}

// Tick sets the complete list of replicas that have a load. It starts the missing jobs and cancels
// the others, without waiting for them.
func (r *Runner) Tick(targets []Target) {
	wanted := map[task]bool{}
	for _, target := range targets {
		j := &job{task: task{target, target.Shard.LoadState().PlanLoad(target.Load.ID)}, runner: r, orders: make(chan ops.LoadOrder)}
		wanted[j.task] = true
		r.jobs.Start(j.task, j.Name, j, j.run, j.fail)
	}
	r.jobs.Keep(func(t task, _ *job, _ bool) bool { return wanted[t] })
}

// Order tells the local leaders of the given groups to propose ingestion. It does not block: a busy
// job misses the order, and the meta servers repeat it.
func (r *Runner) Order(byGroup map[int64]ops.LoadOrder) {
	for _, j := range r.jobs.All() {
		if order, ok := byGroup[j.Group]; ok && j.Load.State == setting.LoadIngesting && j.Shard.Leading() {
			select {
			case j.orders <- order:
			default:
			}
		}
	}
}

// Status says how far the replicas are with running loads.
func (r *Runner) Status() []ops.ReplicaLoad {
	all := []ops.ReplicaLoad{}
	for _, j := range r.jobs.All() {
		if j.Load.Running() {
			all = append(all, j.report())
		}
	}
	return all
}
