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
	// checkTimeout bounds Unprotected. The shell waits a third of its timeout for one meta server.
	checkTimeout = 2 * time.Second
	// soundFor is how long an archive counts as sound if there is no time to list it again.
	soundFor = 5 * time.Minute
	// recheckAfter is the least time between two listings of a sound archive. It grows no faster.
	recheckAfter = 5 * time.Second
	// maxRemembered bounds the manifests, and the sound archives, that are remembered.
	maxRemembered = 4096
)

// memory spares reads of the stores.
type memory struct {
	mu        sync.Mutex
	manifests map[saved]*backup.Manifest // without their files
	sound     map[saved]time.Time
}

// saved names a backup, or a table in it.
type saved struct {
	url, id string
	table   int64
}

func remember[V any](m map[saved]V, k saved, v V) map[saved]V {
	if m == nil || len(m) >= maxRemembered {
		m = map[saved]V{}
	}
	m[k] = v
	return m
}

// manifest returns the manifest of a backup without its lists of files. Do not change it.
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

// Unprotected lists the tables whose archives have no backup to go on from, and those for which
// that is not known.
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
				// The place has answered, but the time has run out.
				unscanned := errors.Is(why, errUnscanned) || err == nil && errors.Is(why, ctx.Err())
				if underWay(state, url, t.Name) {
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

// underWay reports whether a plan is backing up a table to url.
func underWay(state *catalog.State, url, table string) bool {
	return slices.ContainsFunc(plansOf(state), func(p plan.Plan) bool { return p.Run != "" && p.To == url && covers(p, table) })
}

var (
	errForeign   = errors.New("the backup location belongs to another cluster")
	errUnscanned = errors.New("the search for gaps has not finished")
	errUnread    = errors.New("the backup location cannot be read")
)

// unread marks an error of a store that says nothing about its content.
func unread(err error) error {
	if err == nil || backup.IsDamage(err) {
		return err
	}
	return fmt.Errorf("%w: %w", errUnread, err)
}

// ownBackups lists the backups in a place, and fails if this cluster cannot make any there.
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

// listedPlace is an open place with the ids of its backups.
type listedPlace struct {
	at  store.Store
	url string
	ids []string
}

// checkArchives returns what is wrong with the archives of tables, by their numbers. Archives that were sound a few
// minutes ago get only the time that the others leave, so that repeated calls reach all tables.
func (k *Scheduler) checkArchives(ctx context.Context, p listedPlace, tables []*catalog.Table) map[int64]error {
	problems := map[int64]error{}
	for _, t := range tables {
		problems[t.Number] = k.protects(ctx, p, t.Number, soundFor)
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

// protects returns nil if the archive of a table goes on from its newest backup, or did so within maxAge.
func (k *Scheduler) protects(ctx context.Context, p listedPlace, table int64, maxAge time.Duration) error {
	for _, id := range slices.Backward(p.ids) {
		m, err := k.manifest(ctx, p.at, p.url, id)
		if err != nil {
			return unread(err)
		}
		if t := m.Numbered(table); t != nil {
			return k.goesOn(ctx, p.at, saved{p.url, id, table}, t, maxAge)
		}
	}
	return errors.New("no backup at this location contains the table")
}

// goesOn checks the pages of an archive by their names.
func (k *Scheduler) goesOn(ctx context.Context, at store.Store, s saved, t *backup.Table, maxAge time.Duration) error {
	k.memory.mu.Lock()
	checked := k.memory.sound[s]
	k.memory.mu.Unlock()
	if k.o.Now().Sub(checked) < maxAge {
		return nil
	}
	switch reach, err := k.ScanArchive(ctx, at, s.url, s.id, t, 0); {
	case err != nil:
		return fmt.Errorf("backup %s: %w", s.id, unread(err))
	case reach.Unscanned:
		return fmt.Errorf("backup %s: %w (%d %% done)", s.id, errUnscanned, reach.ScannedPercent)
	case reach.Gap != "":
		return fmt.Errorf("backup %s: %s", s.id, reach.Gap)
	}
	k.memory.mu.Lock()
	defer k.memory.mu.Unlock()
	k.memory.sound = remember(k.memory.sound, s, k.o.Now())
	return nil
}
