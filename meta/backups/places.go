package backups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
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

// While this server is the leader, it runs one goroutine for each location that stores backups or archives.
// The goroutine keeps the cluster's plan.Catalog at that location up to date, and starts extra backups when a
// table cannot wait for the next scheduled one.

const (
	// placeTimeout is the timeout for one check of a backup location, and placePause is the delay after a
	// failed check.
	placeTimeout = 30 * time.Second
	placePause   = 10 * time.Second
	// rereadEvery is how often an unchanged catalog is compared with the stored one, which a former
	// leader may have overwritten.
	rereadEvery = 10 * time.Minute
	// extraPause is the minimum interval between two extra backups of a plan.
	extraPause = time.Minute
	// watchUnused is how long a location is still watched after no plan or table refers to it any more.
	watchUnused = 7 * 24 * time.Hour
)

// watchers maps the URL of each backup location to its watcher. Only Run uses it.
type watchers map[string]*watcher

// watch starts a goroutine for each new backup location. The goroutine keeps the catalog file at that location
// up to date. It continues for watchUnused after the cluster has stopped using the location, or until this server
// loses leadership, because the file must also record for later restores that backups and archiving have stopped.
// Failures at an unused location are only logged.
func (k *Scheduler) watch(ctx context.Context, running watchers, inUse *tasks.Set, work *sync.WaitGroup) {
	defer inUse.Prune()
	if !k.o.Group.IsLeader() {
		for _, w := range running {
			w.cancel()
		}
		clear(running)
		return
	}
	state := k.o.Group.State()
	urls := map[string]bool{} // true if the location is still being written to
	for _, p := range plansOf(state) {
		urls[p.To] = urls[p.To] || p.Every > 0
	}
	for _, t := range state.Tables() {
		url := t.Envs[setting.ArchiveChanges]
		urls[url] = urls[url] || t.Status == catalog.StatusAvailable
	}
	delete(urls, "")
	now := k.o.Now()
	for url, active := range urls {
		if running[url] == nil {
			ctx, cancel := context.WithCancel(ctx)
			w := &watcher{k: k, url: url, cancel: cancel}
			running[url] = w
			work.Go(func() { w.run(ctx) })
		}
		running[url].usedAt = now
		if active {
			running[url].task.Store(inUse.Task(tasks.BackupLocation, url))
		}
	}
	for url, w := range running {
		if now.Sub(w.usedAt) > watchUnused {
			w.cancel()
			delete(running, url)
		}
	}
}

// plansOf returns the backup plans in state, sorted by name. It skips plans that cannot be parsed.
func plansOf(state *catalog.State) (all []plan.Plan) {
	for _, name := range slices.Sorted(maps.Keys(state.Plans())) {
		if p, err := plan.Parse(state.Plans()[name]); err == nil {
			all = append(all, p)
		}
	}
	return all
}

func covers(p plan.Plan, table string) bool {
	return len(p.Tables) == 0 || slices.Contains(p.Tables, table)
}

// A watcher maintains the catalog at one backup location and starts extra backups to it.
type watcher struct {
	k   *Scheduler
	url string
	at  store.Store

	cancel context.CancelFunc
	task   atomic.Pointer[tasks.Task]
	usedAt time.Time // when a plan or table last referred to the location; only Scheduler.watch uses it

	stored plan.Catalog
	readAt time.Time      // when stored was read; zero after a failure
	seen   *catalog.State // the state that stored reflects
}

func (w *watcher) run(ctx context.Context) {
	for ; ctx.Err() == nil; wait.Sleep(ctx, round) {
		w.task.Load().Expect(2 * placeTimeout) // a hung mount ignores the timeout
		err := w.look(ctx)
		w.task.Load().Report(err)
		switch {
		case errors.Is(err, store.ErrNotMounted): // normal before the first backup, so not logged
			w.readAt = time.Time{}
		case err != nil && ctx.Err() == nil:
			w.k.o.Log.WithError(err).WithField("place", w.url).Warn("cannot record the current tables in a backup location")
			w.readAt = time.Time{}
			wait.Sleep(ctx, placePause)
		}
	}
}

func (w *watcher) look(ctx context.Context) (err error) {
	defer panics.Contain("backup location", func() { err = panics.ErrInternal })
	ctx, cancel := context.WithTimeout(ctx, placeTimeout)
	defer cancel()
	if w.at == nil {
		if w.at, err = w.k.o.Stores.OpenGuarded(w.url); err != nil {
			return err
		}
	}
	state := w.k.o.Group.State()
	err = w.record(ctx, state)
	for _, p := range plansOf(state) {
		if p.To == w.url {
			err = errors.Join(err, w.catchUp(ctx, state, p))
		}
	}
	return err
}

// record writes the location's catalog if it has changed. A damaged catalog is re-created from scratch.
func (w *watcher) record(ctx context.Context, state *catalog.State) (err error) {
	now := w.k.o.Now()
	if now.Sub(w.readAt) > rereadEvery {
		if err := store.CheckEndpoint(ctx, w.at, w.url); err != nil {
			return err
		}
		if w.stored, err = backup.ReadCatalog(ctx, w.at, state.Settings.ClusterID); err != nil && !errors.Is(err, backup.ErrDamaged) {
			return err
		}
		w.readAt, w.seen = now, nil
	}
	if state == w.seen {
		return nil
	}
	if w.seen = state; !w.k.update(&w.stored, state, w.url, false) {
		return nil
	}
	return backup.WriteCatalog(ctx, w.at, state.Settings.ClusterID, w.stored)
}

// update refreshes c, the catalog of the backup location at the given URL, and reports whether it changed
// anything. Normally a table is added to c only if the table is backed up or archived at that location. If the
// "everything" argument is true, all available tables are added.
func (k *Scheduler) update(c *plan.Catalog, state *catalog.State, url string, everything bool) bool {
	same := map[string]bool{"": false}
	here := func(other string) bool {
		if _, ok := same[other]; !ok {
			same[other] = k.o.Stores.Same(url, other)
		}
		return same[other]
	}
	var repeating []plan.Plan
	plans := slices.DeleteFunc(plansOf(state), func(p plan.Plan) bool { return !here(p.To) })
	for _, p := range plans {
		if p.Every > 0 {
			repeating = append(repeating, plan.Plan{Name: p.Name, To: p.To, Tables: append([]string(nil), p.Tables...), Every: p.Every, Keep: p.Keep})
		}
	}
	listed := map[int64]bool{}
	for _, t := range c.Tables {
		listed[t.Number] = true
	}
	var present []plan.Known
	for _, t := range state.Tables() {
		archived := here(t.Envs[setting.ArchiveChanges])
		wanted := everything || archived || listed[t.Number] || slices.ContainsFunc(plans, func(p plan.Plan) bool { return covers(p, t.Name) })
		if wanted && t.Status == catalog.StatusAvailable {
			present = append(present, plan.Known{Number: t.Number, Names: []plan.Naming{{UnixMS: t.CreateUnixSec * 1000, Name: t.Name}}, Envs: t.Envs, ArchivedHere: archived})
		}
	}
	changed := c.Update(present, k.o.Now().UnixMilli()) || !reflect.DeepEqual(c.Plans, repeating)
	c.Cluster, c.Plans = k.owner(state), repeating
	return changed
}

// owner returns the name that identifies this cluster in the backup locations that it claims.
func (k *Scheduler) owner(state *catalog.State) string {
	return fmt.Sprintf("%s %x", k.o.Cluster, state.Settings.ClusterID)
}

// catchUp starts an extra backup for a repeating plan if its last backup leaves a table unprotected. That
// happens when a table name now refers to a different table, or when a table archives changes for which no
// base backup exists.
func (w *watcher) catchUp(ctx context.Context, state *catalog.State, p plan.Plan) error {
	now, pause := w.k.o.Now(), time.Second // backup ids have a resolution of one second
	if p.Extra {
		pause = extraPause
	}
	if !mayBeginExtra(p, now, pause) {
		return nil
	}
	last, err := w.k.manifest(ctx, w.at, w.url, p.Last.ID)
	if errors.Is(err, store.ErrNotExist) { // the plan has moved to this location, or the backup was deleted
		return nil
	}
	if err != nil {
		return err
	}
	for _, t := range state.Tables() {
		if t.Status == catalog.StatusAvailable && covers(p, t.Name) && w.lacks(last, p, t) {
			w.k.o.Log.WithField("plan", p.Name).WithField("table", t.Name).Info("starting an extra backup: the last backup " +
				"lacks the table that now has this name, or was made before archiving of the table began")
			return w.k.change(ctx, p, p.BeginExtra(now))
		}
	}
	return nil
}

// mayBeginExtra reports whether an extra backup may start for p. The plan must be repeating and idle, its last
// backup must have succeeded, and the given pause must have elapsed since that backup started. A failed backup
// is retried anyway, so it needs no extra backup.
func mayBeginExtra(p plan.Plan, now time.Time, pause time.Duration) bool {
	if p.Every == 0 || p.Paused || p.Run != "" || p.Failed() {
		return false
	}
	began, err := plan.Began(p.Last.ID)
	return err == nil && now.Sub(began) >= pause
}

func (w *watcher) lacks(last *backup.Manifest, p plan.Plan, t *catalog.Table) bool {
	known := w.stored.Table(t.Number)
	archivedHere := known != nil && known.ArchivedHere
	if saved := last.Table(t.Name); saved != nil {
		archive := archiveInUse(t.Envs)
		return saved.Number != t.Number || archivedHere && archive != "" && archive != archiveInUse(saved.Envs)
	}
	return len(p.Tables) > 0 || archivedHere && last.Numbered(t.Number) == nil
}

// archiveInUse returns the URL to which a table with these settings archives its changes, or "" if the table
// keeps no changes.
func archiveInUse(envs map[string]string) string {
	if values, _ := setting.Parse(envs); values.Changes.Keep == 0 { // parsed the same way as on the replica servers
		return ""
	}
	return envs[setting.ArchiveChanges]
}

// Place reads the catalogs at the backup location url. This cluster's catalog is updated in memory, so the
// result does not depend on when it was last written.
func (k *Scheduler) Place(ctx context.Context, url string) (plan.Place, error) {
	at, err := k.o.Stores.Open(url)
	if err != nil {
		return plan.Place{}, err
	}
	owner, all, err := backup.OwnerAndCatalogs(ctx, at)
	if err != nil || owner == "" {
		return plan.Place{}, err
	}
	state := k.o.Group.State()
	self := k.owner(state)
	if !slices.ContainsFunc(all, func(c plan.Catalog) bool { return c.Cluster == self }) {
		all = append(all, plan.Catalog{Cluster: self})
	}
	place := plan.Place{Foreign: owner != self}
	for _, c := range all {
		if c.Cluster == self {
			k.update(&c, state, url, owner == self)
		}
		if c.Cluster == owner {
			place.Owner = c
		} else if len(c.Tables) > 0 {
			place.Guests = append(place.Guests, c)
		}
	}
	return place, nil
}
