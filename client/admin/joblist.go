package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// The cluster has no registry of jobs. A job is derived from other state, such as a shard that is splitting,
// a plan with a running backup, or a node that is out of service. Most jobs simply disappear when they
// finish, whether they succeeded, failed or were cancelled. Waiting therefore has two phases: follow polls
// until the job disappears, and WaitJob then checks for the job's effect.

// Job is work that the cluster does in the background. Each object has at most one job of each kind at a
// time.
type Job = ops.Job

// The kinds of job. The comment on each describes the job's object.
const (
	JobSplit    = "split"     // a shard
	JobCompact  = "compact"   // a table
	JobDrain    = "drain"     // a node
	JobBackup   = "backup"    // a backup plan
	JobRestore  = "restore"   // the new table
	JobBulkLoad = "bulk_load" // a table
	JobIndex    = "index"     // TABLE/INDEX
)

var (
	// ErrNoJob means that a job is not running, and there is no evidence that it has run.
	ErrNoJob = errors.New("no such job")
	// ErrJobFailed means that a job failed or was cancelled.
	ErrJobFailed = errors.New("the job did not succeed")
	// ErrStuck means that a job cannot finish without intervention.
	ErrStuck = errors.New("it cannot go on")
)

// Jobs lists all jobs in progress. It makes a separate request for each kind of job, and one request per
// table for compactions. An index whose shards do not respond is listed with the state "unknown".
func (a *Admin) Jobs(ctx context.Context) ([]Job, error) {
	tables, err := a.ListTables(ctx, StatusAvailable)
	if err != nil {
		return nil, err
	}
	shards, err := a.Shards(ctx, "")
	if err != nil {
		return nil, err
	}
	jobs := append(ops.Splits(shards), a.indexJobs(ctx, tables)...)
	for _, t := range tables {
		if j, err := a.compaction(ctx, t.Name); j != nil {
			jobs = append(jobs, *j)
			// ignore a table that was dropped after it was listed
		} else if err != nil && !errors.Is(err, client.ErrTableNotFound) {
			return nil, err
		}
	}
	plans, err := a.BackupPlans(ctx)
	if err != nil {
		return nil, err
	}
	restores, err := a.Restores(ctx)
	if err != nil {
		return nil, err
	}
	loads, err := a.BulkLoads(ctx)
	if err != nil {
		return nil, err
	}
	for _, l := range loads {
		if l.Load.Running() {
			jobs = append(jobs, l.Job())
		}
	}
	drains, err := a.Drains(ctx)
	return slices.Concat(jobs, ops.Backups(plans), ops.Restores(restores), drains), err
}

// Job returns the running job of the given kind for an object, or nil if there is none. There are two
// exceptions: a finished drain is returned until the node is resumed, and a bulk load that failed or never
// existed produces an error.
func (a *Admin) Job(ctx context.Context, kind, object string) (*Job, error) {
	return a.pollJob(ctx, kind, object, new(jobRun))
}

// jobRun identifies the job that a wait observed first. Between two polls, that job may be cancelled and
// another started under the same name. The success of the new job must not be mistaken for the success of the
// original.
type jobRun struct{ id string }

// matches reports whether the given job ID is the ID that r recorded. If r has not recorded an ID yet, it
// records this ID.
func (r *jobRun) matches(id string) bool {
	r.id = cmp.Or(r.id, id)
	return r.id == id
}

// pollJob is like Job, but also fails if a bulk load or a restore is no longer the same job that the given
// jobRun first observed.
func (a *Admin) pollJob(ctx context.Context, kind, object string, run *jobRun) (*Job, error) {
	switch kind {
	case JobSplit:
		s, err := a.Shard(ctx, object)
		return jobOf(ops.Splits([]Shard{s}), s.Name), err
	case JobCompact:
		return a.compaction(ctx, object)
	case JobBackup:
		plans, err := a.BackupPlans(ctx)
		return jobOf(ops.Backups(plans), object), err
	case JobIndex:
		return a.indexJob(ctx, object)
	case JobBulkLoad:
		return a.loadJob(ctx, object, run)
	case JobRestore:
		return a.restoreJob(ctx, object, run)
	case JobDrain:
		drains, err := a.Drains(ctx)
		if len(drains) > 0 && jobOf(drains, object) == nil {
			var nodes []NamedNode
			nodes, err = a.NamedNodes(ctx)
			n, _ := findNode(nodes, object)
			object = n.Name
		}
		return jobOf(drains, object), err
	}
	return nil, misuse(fmt.Sprintf("unknown job kind %q", kind), "")
}

func jobOf(jobs []ops.Job, object string) *ops.Job {
	if i := slices.IndexFunc(jobs, func(j ops.Job) bool { return j.Object == object }); i >= 0 {
		return &jobs[i]
	}
	return nil
}

// restoreJob returns the running restore of a table, or nil. A restore is identified by its source, which the
// restored table keeps as a setting.
func (a *Admin) restoreJob(ctx context.Context, table string, run *jobRun) (*Job, error) {
	all, err := a.Restores(ctx)
	if err != nil {
		return nil, err
	}
	var source string
	if i := slices.IndexFunc(all, func(r RestoreProgress) bool { return r.Table == table }); i >= 0 {
		source = all[i].From
	} else if run.id != "" {
		t, err := a.GetTable(ctx, table)
		if err != nil {
			return nil, err
		}
		source = t.Envs[setting.RestoredFrom]
	}
	if !run.matches(source) {
		return nil, &Failure{
			Kind: ErrCannotTell, What: fmt.Sprintf("the outcome of the restore of table %q is unknown", table),
			Why: "its name now belongs to another table", Advice: "run cluster events to see what happened to the table",
		}
	}
	return jobOf(ops.Restores(all), table), nil
}

// compaction returns the running manual compaction of a table, or nil. The meta servers return ErrState if no
// compaction was requested, and keep reporting 100 percent after one has finished.
func (a *Admin) compaction(ctx context.Context, table string) (*Job, error) {
	n, err := a.CompactionProgress(ctx, table)
	switch {
	case errors.Is(err, ErrState) || err == nil && n >= 100:
		return nil, nil
	case err != nil:
		return nil, err
	}
	job := ops.Compaction(table, n)
	if why := a.CompactionWaits(ctx, table); why != "" {
		job.State, job.Left = "stuck", why
	}
	return &job, nil
}

// CompactionWaits checks whether any replica of a table lacks the disk space to be compacted, and returns a
// description of the first such replica. It returns "" if there is none, or if the nodes do not respond.
func (a *Admin) CompactionWaits(ctx context.Context, table string) string {
	shards, _ := a.Shards(ctx, table)
	var nodes []string
	for _, s := range shards {
		nodes = append(append(nodes, s.Leader), s.Followers...)
	}
	slices.Sort(nodes)
	nodes = slices.DeleteFunc(slices.Compact(nodes), func(addr string) bool { return addr == "" })
	ctx, cancel := context.WithTimeout(ctx, a.probeTimeout(ctx))
	defer cancel()
	for _, answer := range a.survey(ctx, nodes, ops.WaitingCompactionsCommand) {
		if why := ops.WaitingCompaction(answer.Text, shards); why != "" {
			return "on " + answer.Addr + ", " + why
		}
	}
	return ""
}

// WaitJob waits for a job to finish, and returns an error unless the job succeeded. A short job may finish
// before the first poll. If the job is not running, WaitJob therefore looks for its result, and fails with
// ErrNoJob if there is none. A split leaves no such result, so a split that has already finished also
// produces ErrNoJob; use WaitSplit to accept that case. A bulk load or a restore is finished once the table's
// indexes are ready. Cancelling ctx stops the wait but not the job.
func (a *Admin) WaitJob(ctx context.Context, kind, object string) error {
	if kind == JobSplit {
		_, ran, err := a.WaitSplit(ctx, object)
		if err == nil && !ran {
			return failure(ErrNoJob, "no split of %s is in progress", object)
		}
		return err
	}
	ran, err := a.follow(ctx, kind, object)
	if err != nil {
		return err
	}
	if err := a.step(ctx, func(ctx context.Context) error { return a.outcome(ctx, kind, object, ran) }); err != nil {
		return err
	}
	return a.awaitIndexes(ctx, kind, object)
}

// outcome returns nil if a job that is not running has succeeded, and an error otherwise. The Boolean argument
// is true if the caller saw the job running earlier. It is an error if the job's table is missing, which
// happens, for example, if a restore is abandoned during the wait.
func (a *Admin) outcome(ctx context.Context, kind, object string, ran bool) error {
	switch {
	case kind == JobBackup:
		if _, err := a.lastBackup(ctx, object, ""); ran || !errors.Is(err, errNoBackup) {
			return err
		}
	case kind == JobRestore:
		if t, err := a.GetTable(ctx, object); ran || err != nil || t.Envs[setting.RestoredFrom] != "" {
			return err
		}
	case kind == JobDrain && ran:
		if j, err := a.Job(ctx, kind, object); j == nil {
			return cmp.Or(err, errDrainCancelled)
		}
		return nil
	case ran || kind == JobBulkLoad || kind == JobIndex: // Job has already checked the result, and a compaction has none
		return nil
	case kind == JobCompact:
		if _, err := a.CompactionProgress(ctx, object); !errors.Is(err, ErrState) {
			return err
		}
	}
	return ErrNoJob
}

// WaitStarted waits for a compaction or a bulk load that the caller has just started. If the cluster stops
// responding, the error matches ErrUnfinished, because the job continues to run.
func (a *Admin) WaitStarted(ctx context.Context, kind, object string) error {
	_, err := a.follow(ctx, kind, object)
	if err == nil {
		err = a.awaitIndexes(ctx, kind, object)
	}
	return afterJobStart(kind, object, err)
}

func afterJobStart(kind, object string, err error) error {
	job := kind + ":" + object
	return unfinished(err, job+" has started, but could not be followed to completion", "run job wait "+word(job)+
		" to continue waiting")
}

// follow polls a job and reports its progress until the job is no longer running. The Boolean result is false if
// the job was never seen running. A nil error means that the job has finished, not that it succeeded.
func (a *Admin) follow(ctx context.Context, kind, object string) (ran bool, err error) {
	var run jobRun
	var saidAt time.Time
	began := time.Now()
	// said is the last progress message that was reported, and moved is the last time that the job was not
	// stuck. Only a drain can recover from being stuck without intervention, so only a drain gets a grace
	// period.
	for said, moved := "", began; ; ran = true {
		var j *Job
		err := a.step(ctx, func(ctx context.Context) (err error) {
			j, err = a.pollJob(ctx, kind, object, &run)
			return err
		})
		switch {
		case err != nil || j == nil:
			return ran, err
		case j.State == "stuck":
			if kind != JobDrain || time.Since(moved) > stuckAfter {
				return true, fmt.Errorf("%w: %s", ErrStuck, j.Left)
			}
		case kind == JobDrain && j.State != "moving": // a node stays in the list after it has been drained
			return true, nil
		default:
			moved = time.Now()
		}
		j.Object, j.State = object, DescribeState(j.State)
		if j.String() != said && time.Since(saidAt) >= pollInterval {
			said, saidAt = j.String(), time.Now()
			a.say("%s", said)
		}
		pause := pollInterval
		if kind == JobIndex || kind == JobBackup || kind == JobRestore { // these end within milliseconds on a small table
			pause = wait.PollDelay(began, pollInterval)
		}
		if err := sleep(ctx, pause); err != nil {
			return true, err
		}
	}
}

// DescribeState returns a human-readable form of the state of a Shard, or of the Job that splits it. Any
// other state is returned unchanged.
func DescribeState(state string) string {
	first, why, explained := strings.Cut(state, ", but ")
	if first = cmp.Or(shardStates[first], first); explained {
		return first + ", but " + why
	}
	return first
}

var shardStates = map[string]string{"serves": "serving", "is to split": "waiting to split", "splits": "splitting", "begins": "starting after a split"}

// CancelJob cancels a split, a drain, a restore or a backup. Cancelling a backup also removes its plan. The
// meta servers decide whether it is too late to cancel. Use ControlBulkLoad to cancel a bulk load.
func (a *Admin) CancelJob(ctx context.Context, kind, object string) (report string, err error) {
	switch kind {
	case JobSplit:
		return a.splitCommand(ctx, object, "cancel")
	case JobDrain:
		return a.ResumeNode(ctx, object)
	case JobRestore:
		return Call(ctx, a, metacmd.BackupAbandon, object)
	case JobBackup:
		return Call(ctx, a, metacmd.BackupCancel, object)
	}
	return "", misuse(fmt.Sprintf("a job of kind %q cannot be cancelled with this command", kind), "")
}
