// Package backups makes the backups that the catalog has plans for, while this meta server
// leads. Replica servers copy their shards; the scheduler asks them for it, and writes down at
// last what belongs together.
//
// A plan in the catalog names the backup in progress (Plan.Run); all other progress is in memory. A
// new meta leader therefore runs the backup again under the same id. The manifest is written last,
// after checking that its files exist, so an interrupted backup never looks complete.
//
// Shards are copied independently, and tables one after another. A backup by itself is not a
// snapshot of a single instant across shards, but it keeps transactions whole (cut.go).
package backups

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/meta/track"
)

// Group is the catalog's raft group as the scheduler needs it.
type Group interface {
	State() *catalog.State
	Changed() <-chan struct{} // closed at the next change of the state
	IsLeader() bool
	Propose(ctx context.Context, c catalog.Command) (catalog.Result, error)
}

// Options of a Scheduler. All but Dir and Tasks are needed.
type Options struct {
	Group   Group
	Tracker *track.Tracker
	Caller  peer.Caller
	Stores  store.Options
	Dir     string // of the meta server, where it notes the directories that have held backups
	Cluster string
	Tasks   *tasks.Board
	Log     *logrus.Entry
	Now     func() time.Time // the time of day
}

// Scheduler makes backups. Make it with New and run Run.
type Scheduler struct {
	o Options

	locks placeLocks
	// pauses has the ids of the tables whose commits a backup is pausing.
	pauses placeLocks

	mu   sync.Mutex
	runs map[string]*run // by plan
	// warned has, by plan, the last result with a warning, which the catalog does not store.
	warned map[string]plan.Result

	memory   memory
	usedDirs usedDirs
	scans    scans
	surveys  surveys
}

// run is a backup under way.
type run struct {
	id     string
	cancel context.CancelFunc
	plan.Progress
	missing []string // tables that were dropped; of the run's goroutine
	warning string   // see plan.Result; of the run's goroutine
	// others is the progress without the table that is being copied.
	others plan.Progress
}

// New makes a Scheduler.
func New(o Options) *Scheduler {
	return &Scheduler{
		o: o, runs: map[string]*run{}, warned: map[string]plan.Result{}, scans: scans{all: map[saved]*scan{}},
		surveys: surveys{latest: map[string]*survey{}, previous: map[string]*survey{}},
	}
}

// round is how often plans are looked at.
const round = time.Second

// Run works until ctx ends.
func (k *Scheduler) Run(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	defer k.scans.stop()
	defer k.surveys.stop()
	tick := time.NewTicker(round)
	defer tick.Stop()
	places := watchers{}
	placeTasks := tasks.NewSet(k.o.Tasks)
	chores := newChores(k)
	schedule := k.o.Tasks.Task(tasks.BackupSchedule, "")
	for k.awaitRound(ctx, tick.C) {
		plans := map[string]string{}
		if k.o.Group.IsLeader() {
			plans = k.o.Group.State().Plans()
		}
		k.usedDirsIn(k.o.Group.State())
		k.endOthers(plans)
		k.watch(ctx, places, placeTasks, &work)
		chores.update(ctx, &work)
		var failure error
		for name, text := range plans {
			p, err := plan.Parse(text)
			if err != nil {
				k.o.Log.WithError(err).WithField("plan", name).Error("cannot parse a backup plan; skipping it")
				failure = fmt.Errorf("plan %s: %w", name, err)
				continue
			}
			switch {
			case p.Run != "":
				k.start(ctx, p, &work)
			case !p.Paused && p.Next != 0 && p.Next <= k.o.Now().Unix():
				failure = cmp.Or(failure, k.change(ctx, p, p.Begin(k.o.Now())))
			}
		}
		schedule.Report(failure)
	}
}

// awaitRound waits for the next tick, or until a backup can start. It returns false once ctx has ended.
func (k *Scheduler) awaitRound(ctx context.Context, tick <-chan time.Time) bool {
	for {
		changed := k.o.Group.Changed()
		if k.o.Group.IsLeader() && slices.ContainsFunc(plansOf(k.o.Group.State()), k.canStart) {
			return ctx.Err() == nil
		}
		select {
		case <-ctx.Done():
			return false
		case <-tick:
			return true
		case <-changed:
		}
	}
}

// canStart reports whether p names a backup that has not been started, and whose second has come. A backup whose id is
// ahead of the clock waits for the next tick, or the ids of many small backups would run further and further ahead.
func (k *Scheduler) canStart(p plan.Plan) bool {
	began, err := plan.Began(p.Run)
	k.mu.Lock()
	defer k.mu.Unlock()
	r := k.runs[p.Name]
	return err == nil && !began.After(k.o.Now()) && (r == nil || r.id != p.Run)
}

// endOthers cancels the runs that plans no longer asks for. On a follower plans is empty, which
// cancels all.
func (k *Scheduler) endOthers(plans map[string]string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.warned, func(name string, _ plan.Result) bool { return plans[name] == "" })
	for name, r := range k.runs {
		if p, err := plan.Parse(plans[name]); err != nil || p.Run != r.id {
			r.cancel()
			delete(k.runs, name)
		}
	}
}

// start runs the backup p.Run in the background, unless the plan already has a run. A cancelled run
// records no result, which leaves the plan for the next leader.
func (k *Scheduler) start(ctx context.Context, p plan.Plan, work *sync.WaitGroup) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.runs[p.Name] != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	r := &run{id: p.Run, cancel: cancel}
	k.runs[p.Name] = r
	work.Go(func() {
		defer cancel()
		result := plan.Result{ID: p.Run, Whole: p.Last.Whole}
		log := k.o.Log.WithField("plan", p.Name).WithField("backup", p.Run)
		log.WithField("to", p.To).Info("backup started")
		m, err := k.make(ctx, p, r)
		result.Missing = r.missing
		if ctx.Err() != nil {
			log.Info("backup aborted")
			return
		}
		result.UnixSec, result.Sent = k.o.Now().Unix(), r.Sent
		if err != nil {
			result.Error = err.Error()
			log.WithError(err).Error("backup failed")
		} else {
			result.Bytes = m.Bytes()
			if began, err := plan.Began(p.Run); err == nil {
				result.Whole = began.Unix()
			}
			log.WithFields(logrus.Fields{"bytes": result.Bytes, "sent_bytes": result.Sent}).Info("backup is complete")
		}
		if err == nil && r.warning != "" {
			result.Warning = r.warning
			log.Warn("backup contains all its tables, but " + r.warning)
			k.mu.Lock()
			k.warned[p.Name] = result
			k.mu.Unlock()
		}
		k.finish(ctx, p.Name, result)
	})
}

// finish records a result in its plan, retrying until that succeeds, since no further backup can
// start before. It reads the plan anew each time to preserve an operator's changes. It gives
// up if the backup was cancelled or ctx has ended.
func (k *Scheduler) finish(ctx context.Context, name string, result plan.Result) {
	for ; ctx.Err() == nil; wait.Sleep(ctx, round) {
		p, err := plan.Parse(k.o.Group.State().Plans()[name])
		if err != nil || p.Run != result.ID {
			return // an earlier try whose outcome was unknown may have recorded it
		}
		if k.change(ctx, p, p.End(result)) == nil {
			k.usedDirsIn(k.o.Group.State()) // the plan may be gone by the next round
			return
		}
	}
}

// change replaces a plan by compare-and-swap. After an error it may still have been replaced, if the
// outcome was unknown, so callers read the plan again.
func (k *Scheduler) change(ctx context.Context, was, now plan.Plan) error {
	r, err := k.o.Group.Propose(ctx, &catalog.ChangePlan{Name: was.Name, Was: was.Text(), Now: now.Text()})
	if err = cmp.Or(err, r.Err()); err != nil && ctx.Err() == nil {
		k.o.Log.WithError(err).WithField("plan", was.Name).Warn("failed to update the backup plan")
	}
	return err
}

// Warning returns the plan.Result.Warning of a plan's last backup.
func (k *Scheduler) Warning(p plan.Plan) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	if last := k.warned[p.Name]; last.ID == p.Last.ID {
		return last.Warning
	}
	return ""
}

// Progress tells how far the backup of a plan is; false if none is under way here.
func (k *Scheduler) Progress(p plan.Plan) (plan.Progress, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if r := k.runs[p.Name]; r != nil && r.id == p.Run {
		return r.Progress, true
	}
	return plan.Progress{}, false
}
