package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
)

const (
	// checkTimeout is the timeout of Unprotected. It is short because the shell waits only a third of its own
	// timeout for each meta server.
	checkTimeout = 2 * time.Second
	// verifiedTTL is how long a verified archive is still assumed to be intact when there is no time to list it
	// again.
	verifiedTTL = 5 * time.Minute
	// recheckAfter is the minimum interval between two listings of an intact archive. An archive does not get
	// new pages more often than this.
	recheckAfter = 5 * time.Second
	// maxCached is the maximum number of cached manifests, and of cached archive checks.
	maxCached = 4096
)

// memory caches manifests and archive checks, to avoid repeated reads from the stores.
type memory struct {
	mu        sync.Mutex
	manifests map[saved]*backup.Manifest // without their file lists
	archives  map[saved]checkedArchive
}

// A checkedArchive is the result of a complete scan.
type checkedArchive struct {
	datedReach
	at time.Time // when the result was collected
}

// saved identifies a backup, or one table in a backup.
type saved struct {
	url, id string
	table   int64
}

func remember[V any](m map[saved]V, k saved, v V) map[saved]V {
	if m == nil || len(m) >= maxCached {
		m = map[saved]V{}
	}
	m[k] = v
	return m
}

// manifest returns the manifest of a backup without its file lists. The result is cached and must not be
// modified.
func (k *Scheduler) manifest(ctx context.Context, at store.Store, url, id string) (*backup.Manifest, error) {
	k.memory.mu.Lock()
	m := k.memory.manifests[saved{url: url, id: id}]
	k.memory.mu.Unlock()
	if m != nil {
		return m, nil
	}
	m, err := backup.Read(ctx, at, id)
	if err != nil {
		return nil, err
	}
	m.Rules, m.Modules = "", nil
	for i := range m.Tables {
		m.Tables[i].Cut = nil
		for j := range m.Tables[i].Shards {
			m.Tables[i].Shards[j].Files = nil
		}
	}
	k.memory.mu.Lock()
	defer k.memory.mu.Unlock()
	k.memory.manifests = remember(k.memory.manifests, saved{url: url, id: id}, m)
	return m, nil
}

// Unprotected lists the tables whose archived changes cannot be restored because there is no usable base
// backup, and the tables for which this could not be determined.
func (k *Scheduler) Unprotected(ctx context.Context) []plan.Unprotected {
	state := k.o.Group.State()
	byPlace := map[string][]*catalog.Table{}
	for _, t := range state.Tables() {
		if url := t.Envs[setting.ArchiveChanges]; url != "" && t.Status == catalog.StatusAvailable {
			byPlace[url] = append(byPlace[url], t)
		}
	}
	found := peer.Each(ctx, checkTimeout, slices.Sorted(maps.Keys(byPlace)), func(ctx context.Context, url string) (all []plan.Unprotected) {
		at, ids, err := k.ownBackups(ctx, state, url)
		var problems map[int64]error
		if err == nil {
			problems = k.checkArchives(ctx, listedPlace{at, url, ids}, byPlace[url])
		}
		for _, t := range byPlace[url] {
			why := cmp.Or(err, problems[t.Number])
			if why != nil {
				// The store responded, but the check ran out of time.
				unscanned := errors.Is(why, errUnscanned) || err == nil && errors.Is(why, ctx.Err())
				if backupInProgress(state, url, t.Name) {
					why = fmt.Errorf("%w; a backup of the table is in progress", why)
				}
				all = append(all, plan.Unprotected{
					Table: t.Name, Archive: url, Why: why.Error(),
					Foreign: errors.Is(why, errForeign), Unmounted: errors.Is(why, errMarkGone),
					Unscanned: unscanned, Unread: !unscanned && errors.Is(why, errUnread),
				})
			}
		}
		return all
	})
	out := append([]plan.Unprotected{}, slices.Concat(found...)...)
	slices.SortFunc(out, func(a, b plan.Unprotected) int {
		return cmp.Compare(state.TableNamed(a.Table).ID, state.TableNamed(b.Table).ID)
	})
	return out
}

// backupInProgress reports whether a plan is backing up a table to url.
func backupInProgress(state *catalog.State, url, table string) bool {
	return slices.ContainsFunc(plansOf(state), func(p plan.Plan) bool { return p.Run != "" && p.To == url && covers(p, table) })
}

var (
	errForeign   = errors.New("the backup location belongs to another cluster")
	errUnscanned = errors.New("the search for gaps has not finished")
	errUnread    = errors.New("the backup location cannot be read")
)

// unread wraps err in errUnread if err means that the store could not be accessed. An error that indicates
// damaged or missing data is returned unchanged.
func unread(err error) error {
	if err == nil || backup.IsDamage(err) {
		return err
	}
	return fmt.Errorf("%w: %w", errUnread, err)
}

// ownBackups opens a backup location and lists its backups. It fails if this cluster cannot write backups
// there.
func (k *Scheduler) ownBackups(ctx context.Context, state *catalog.State, url string) (store.Store, []string, error) {
	at, err := k.o.Stores.Open(url)
	if err != nil {
		return nil, nil, err
	}
	owner, err := backup.Owner(ctx, at)
	if err != nil {
		return nil, nil, unread(err)
	}
	if err := store.CheckMount(ctx, at); errors.Is(err, store.ErrNotMounted) {
		return nil, nil, cmp.Or(k.checkUnmarked(ctx, state, at), fmt.Errorf("%w on the meta leader", err))
	}
	if owner != "" && owner != k.owner(state) {
		return nil, nil, fmt.Errorf("%w, %q", errForeign, owner)
	}
	ids, err := backup.IDs(ctx, at)
	return at, ids, unread(err)
}

// listedPlace is an open backup location together with the ids of its backups.
type listedPlace struct {
	at  store.Store
	url string
	ids []string
}

// checkArchives checks the archives of the given tables and returns the problems, keyed by table number.
// Archives that were verified within the last few minutes are checked last, and only if time remains, so that
// repeated calls eventually cover all tables.
func (k *Scheduler) checkArchives(ctx context.Context, p listedPlace, tables []*catalog.Table) map[int64]error {
	problems := map[int64]error{}
	for _, t := range tables {
		problems[t.Number] = k.protects(ctx, p, t.Number, verifiedTTL)
	}
	for _, t := range tables {
		if problems[t.Number] != nil {
			continue
		}
		err := k.protects(ctx, p, t.Number, recheckAfter)
		if ctx.Err() != nil {
			break
		}
		problems[t.Number] = err
	}
	return problems
}

// protects returns nil if a table's archive continues without a gap from the table's newest backup, or was
// found to do so within maxAge.
func (k *Scheduler) protects(ctx context.Context, p listedPlace, table int64, maxAge time.Duration) error {
	for _, id := range slices.Backward(p.ids) {
		m, err := k.manifest(ctx, p.at, p.url, id)
		if err != nil {
			return unread(err)
		}
		if t := m.Numbered(table); t != nil {
			return k.checkContinuity(ctx, p.at, saved{p.url, id, table}, t, maxAge)
		}
	}
	return errors.New("no backup at this location contains the table")
}

// checkContinuity checks that the archive continues without a gap from the backup s, using only the names of the
// archive's pages. It returns nil immediately if the same check has succeeded within maxAge.
func (k *Scheduler) checkContinuity(ctx context.Context, at store.Store, s saved, t *backup.Table,
	maxAge time.Duration) error {
	switch reach, err := k.checkedReach(ctx, at, s, t, maxAge); {
	case err != nil:
		return fmt.Errorf("backup %s: %w", s.id, unread(err))
	case reach.Unscanned:
		return fmt.Errorf("backup %s: %w (%d %% done)", s.id, errUnscanned, reach.ScannedPercent)
	case reach.Gap != "":
		return fmt.Errorf("backup %s: %s", s.id, reach.Gap)
	}
	return nil
}

// checkedReach is ScanArchive, but repeats a result that is younger than maxAge. A gap is repeated only for
// recheckAfter, because a missing page may be put back.
func (k *Scheduler) checkedReach(
	ctx context.Context, at store.Store, s saved, t *backup.Table, maxAge time.Duration,
) (datedReach, error) {
	k.memory.mu.Lock()
	checked := k.memory.archives[s]
	k.memory.mu.Unlock()
	if checked.Gap != "" {
		maxAge = recheckAfter
	}
	if k.o.Now().Sub(checked.at) < maxAge {
		return checked.datedReach, nil
	}
	reach, err := k.awaitScan(ctx, at, s, t, 0)
	k.memory.mu.Lock()
	defer k.memory.mu.Unlock()
	switch {
	case reach.Unscanned:
	case err != nil:
		delete(k.memory.archives, s)
	default:
		k.memory.archives = remember(k.memory.archives, s, checkedArchive{reach, k.o.Now()})
	}
	return reach, err
}
