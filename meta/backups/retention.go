package backups

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

const (
	// retireWithin and collectWithin are the durations after which deleting old backups and collecting garbage
	// count as overdue. A garbage collection may have to wait for a long backup.
	retireWithin  = time.Hour
	collectWithin = 24 * time.Hour
	// The delay after a failure doubles from retentionPause up to maxRetentionPause, since each attempt reads
	// all manifests and a garbage collection blocks backups.
	retentionPause    = 30 * time.Second
	maxRetentionPause = 15 * time.Minute
	// oneOffFor is how long retention keeps running for a plan that does not repeat. After that, the plan's
	// backup location may be removed.
	oneOffFor = 2 * collectWithin
)

// retention deletes the backups of one plan that exceed its Keep limit. It is driven by the catalog and
// stores no state, so a new leader completes whatever the previous leader left unfinished.
type retention struct {
	k *Scheduler
	// retired counts the runs that may have deleted old backups. Each increment triggers a garbage collection.
	retired atomic.Int64
}

// needsRetention reports whether old backups of p should be deleted. A plan that replaces another inherits
// its last result, and deletes nothing until it has made a backup of its own.
func (k *Scheduler) needsRetention(p plan.Plan) bool {
	return p.Keep > 0 && !p.Paused && p.Last.Whole != 0 && p.Last.Whole >= p.First && k.isCurrent(p)
}

// isCurrent reports whether p repeats, or has ended within oneOffFor.
func (k *Scheduler) isCurrent(p plan.Plan) bool {
	return p.Every > 0 || k.o.Now().Sub(time.Unix(p.Last.UnixSec, 0)) < oneOffFor
}

// retireBackups deletes the manifests that exceed the plan's Keep limit after each successful backup, until
// ctx is done.
func (r *retention) retireBackups(ctx context.Context, name string, task *tasks.Task) {
	lastBackup := func(p plan.Plan) int64 { return p.Last.Whole }
	r.follow(ctx, name, task, lastBackup, func(p plan.Plan) error {
		task.Expect(retireWithin)
		at, err := r.k.openOwn(ctx, p.To)
		if err != nil {
			return err
		}
		defer r.retired.Add(1)
		return backup.Retire(ctx, at, r.k.o.Stores.Key, p.Name, p.Keep, r.k.used(), existingTables(r.k.o.Group.State()))
	})
}

// collectGarbage deletes the files that only deleted backups referenced, until ctx is done. It runs only
// while no backup to the same location is in progress.
func (r *retention) collectGarbage(ctx context.Context, name string, task *tasks.Task) {
	retired := func(plan.Plan) int64 { return r.retired.Load() }
	r.follow(ctx, name, task, retired, func(p plan.Plan) error {
		task.Expect(collectWithin)
		at, err := r.k.openOwn(ctx, p.To)
		if err != nil {
			return err
		}
		unlock, err := r.k.locks.lock(ctx, at, exclusive)
		if err != nil {
			return err
		}
		defer unlock()
		return backup.Collect(ctx, at, r.k.o.Stores.Key, r.k.o.Now())
	})
}

// follow polls the named backup plan until ctx is done. Whenever the "version" callback returns a new value for
// the plan, follow calls the "work" callback, and retries that call until it succeeds.
func (r *retention) follow(
	ctx context.Context, name string, task *tasks.Task, version func(plan.Plan) int64, work func(plan.Plan) error,
) {
	var done int64
	pause := retentionPause
	for ; ctx.Err() == nil; wait.Sleep(ctx, round) {
		p, err := plan.Parse(r.k.o.Group.State().Plans()[name])
		due := version(p)
		if err != nil || due == done || !r.k.needsRetention(p) {
			continue
		}
		err = panics.AsError("backup retention", func() error { return work(p) })()
		task.Report(err)
		if err == nil {
			done, pause = due, retentionPause
		} else if ctx.Err() == nil {
			r.k.o.Log.WithError(err).WithField("plan", name).Warn("failed to remove old backups")
			wait.Sleep(ctx, pause)
			pause = min(2*pause, maxRetentionPause)
		}
	}
}

// openOwn opens a backup location, and fails unless the location still belongs to this cluster.
func (k *Scheduler) openOwn(ctx context.Context, url string) (store.Store, error) {
	at, err := k.o.Stores.OpenGuarded(url)
	if err != nil {
		return nil, err
	}
	owner, err := backup.Owner(ctx, at)
	if err == nil && owner != k.owner(k.o.Group.State()) {
		err = fmt.Errorf("the marker object %q in %s does not name this cluster as the owner", store.Mark, url)
	}
	return at, err
}

// used returns the ids of the backups from which tables are currently being restored.
func (k *Scheduler) used() (ids []string) {
	for _, t := range k.o.Group.State().Tables() {
		if from := strings.Fields(t.Envs[setting.RestoredFrom]); t.Status == catalog.StatusCreating && len(from) > 1 {
			ids = append(ids, from[1])
		}
	}
	return ids
}

// existingTables returns the numbers of the tables that are in use or can still be recalled.
func existingTables(state *catalog.State) map[int64]bool {
	exists := map[int64]bool{}
	for _, t := range state.Tables() {
		exists[t.Number] = true
	}
	return exists
}
