package backups

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/ops"
)

// A plan only says what was asked for. Whether a table can be restored depends on what the locations hold, so Coverage
// surveys them. A survey of a large location takes longer than a command may, so it runs in the background.

const (
	surveyTimeout = 10 * time.Minute
	// surveyRest is the ratio of the pause after a survey to its duration. It bounds the load that a console, which
	// asks every few seconds, puts on a location.
	surveyRest = 20
)

// A survey is one examination of a location. Its other fields are valid once done is closed.
type survey struct {
	done   chan struct{}
	cancel context.CancelFunc
	// lastIDs are the last backups of the location's plans, and tables the numbers of the cluster's tables.
	lastIDs []string
	tables  []int64

	held    map[int64]heldBackup // by table number
	lost    map[string]error     // by the ids in lastIDs
	err     error
	expires time.Time
}

type heldBackup struct {
	plan, id string
	newest   bool // no newer backup in the location contains the table
}

func (s *survey) finished() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// surveys holds the latest survey of each location, and the finished one before it.
type surveys struct {
	mu               sync.Mutex
	latest, previous map[string]*survey
	stopped          bool
	work             sync.WaitGroup
}

func (s *surveys) stop() {
	s.mu.Lock()
	s.stopped = true
	for _, one := range s.latest {
		one.cancel()
	}
	s.mu.Unlock()
	s.work.Wait()
}

func (s *surveys) forgetOthers(locations map[string][]plan.Plan) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for location, one := range s.latest {
		if _, known := locations[location]; !known && one.finished() {
			delete(s.latest, location)
			delete(s.previous, location)
		}
	}
}

// Coverage reports which backups of the cluster's tables could be restored now, and the protection of each table. It
// looks at the locations of all plans, and at those that have held backups before.
func (k *Scheduler) Coverage(ctx context.Context) plan.Coverage {
	state := k.o.Group.State()
	sums := make(chan map[uint64]ops.DuplicationSummary, 1)
	go func() { sums <- k.duplications(ctx, state) }()
	plansAt := k.plansByLocation(state)
	k.surveys.forgetOthers(plansAt)
	locations := slices.Sorted(maps.Keys(plansAt))
	type contents struct {
		*survey
		tables []plan.Held
		ends   map[int32]archiveEnd
	}
	found := peer.Each(ctx, checkTimeout, locations, func(ctx context.Context, location string) (at contents) {
		if at.survey = k.awaitSurvey(ctx, state, location, plansAt[location]); at.survey != nil {
			at.tables = k.heldTables(state, location, plansAt[location], at.survey)
			at.ends = k.archiveEnds(ctx, state, at.tables)
		}
		return at
	})
	var c plan.Coverage
	ends := map[int32]archiveEnd{}
	for i, at := range found {
		s, plans := at.survey, plansAt[locations[i]]
		// A location that no plan uses may have been deleted on purpose.
		c.Incomplete = c.Incomplete || s == nil || (s.err != nil && len(plans) > 0)
		if s != nil {
			c.Tables = append(c.Tables, at.tables...)
			maps.Copy(ends, at.ends)
			c.Lost = append(c.Lost, s.lostOf(plans)...)
		}
	}
	reported := <-sums
	c.Protection = protection(state, &c, ends, reported, k.o.Now())
	return c
}

// plansByLocation returns the current plans of each location that may hold backups, keyed by a URL of the location.
func (k *Scheduler) plansByLocation(state *catalog.State) map[string][]plan.Plan {
	urlOf := func(location string) string {
		if filepath.IsAbs(location) {
			return (&url.URL{Scheme: "file", Path: location}).String()
		}
		return location
	}
	all := map[string][]plan.Plan{}
	for _, location := range k.usedDirsIn(state) {
		all[urlOf(location)] = nil
	}
	for _, p := range plansOf(state) {
		if p.Last.Whole != 0 && k.isCurrent(p) {
			at := urlOf(k.locationOf(p))
			all[at] = append(all[at], p)
		}
	}
	return all
}

func (k *Scheduler) heldTables(state *catalog.State, location string, plans []plan.Plan, s *survey) (all []plan.Held) {
	if len(plans) > 0 {
		location = plans[0].To // as the operator has written it
	}
	for _, t := range state.Tables() {
		if b, ok := s.held[t.Number]; ok && t.Status == catalog.StatusAvailable {
			archived := b.newest && k.o.Stores.Same(t.Envs[setting.ArchiveChanges], location)
			all = append(all, plan.Held{TableID: t.ID, Plan: b.plan, Backup: b.id, To: location, Archived: archived})
		}
	}
	return all
}

// succeeded reports whether the plan's last backup is expected in its location. A plan that has just moved to another
// location is running, and still has the result from the former one.
func succeeded(p plan.Plan) bool { return p.Run == "" && !p.Failed() && p.Last.Whole >= p.First }

func (s *survey) lostOf(plans []plan.Plan) (all []plan.Lost) {
	for _, p := range plans {
		if why := cmp.Or(s.lost[p.Last.ID], s.err); why != nil && succeeded(p) {
			all = append(all, plan.Lost{Plan: p.Name, To: p.To, Why: why.Error(), Unread: !backup.IsDamage(why)})
		}
	}
	return all
}

// awaitSurvey returns a current survey of a location. If ctx ends first, it returns a recent one, or else nil.
func (k *Scheduler) awaitSurvey(ctx context.Context, state *catalog.State, location string, plans []plan.Plan) *survey {
	wanted := &survey{done: make(chan struct{}), held: map[int64]heldBackup{}, lost: map[string]error{}}
	for _, p := range plans {
		if succeeded(p) {
			wanted.lastIDs = append(wanted.lastIDs, p.Last.ID)
		}
	}
	for _, t := range state.Tables() {
		if t.Live() {
			wanted.tables = append(wanted.tables, t.Number)
		}
	}
	slices.Sort(wanted.tables)
	latest, previous := k.startSurvey(location, wanted)
	if latest == nil {
		return nil
	}
	select {
	case <-latest.done:
		return latest
	case <-ctx.Done():
	}
	if previous != nil && k.o.Now().Before(previous.expires.Add(verifiedTTL)) {
		return previous
	}
	return nil
}

// startSurvey starts the survey wanted, unless another is running or is still current.
func (k *Scheduler) startSurvey(location string, wanted *survey) (latest, previous *survey) {
	s := &k.surveys
	s.mu.Lock()
	defer s.mu.Unlock()
	last, began := s.latest[location], k.o.Now()
	if s.stopped || (last != nil && (!last.finished() || last.answers(wanted, began))) {
		return last, s.previous[location]
	}
	ctx, cancel := context.WithTimeout(context.Background(), surveyTimeout)
	wanted.cancel = cancel
	s.latest[location], s.previous[location] = wanted, last
	s.work.Go(func() {
		defer close(wanted.done)
		defer cancel()
		wanted.err = panics.AsError("backup survey", func() error { return k.examine(ctx, location, wanted) })()
		ended := k.o.Now()
		wanted.expires = ended.Add(min(surveyRest*ended.Sub(began), verifiedTTL))
	})
	return wanted, last
}

// answers reports whether a finished survey makes the survey wanted needless.
func (s *survey) answers(wanted *survey, now time.Time) bool {
	return now.Before(s.expires) && slices.Equal(s.lastIDs, wanted.lastIDs) && slices.Equal(s.tables, wanted.tables)
}

// examine finds the newest intact backup of each table in a location, and checks the last backup of each plan.
func (k *Scheduler) examine(ctx context.Context, location string, s *survey) error {
	at, err := k.o.Stores.Open(location)
	if err != nil {
		return err
	}
	ids, err := backup.IDs(ctx, at)
	if err != nil {
		return err
	}
	files, err := backup.TakeInventory(ctx, at, k.o.Stores.Key) // after the manifests, whose files are written first
	if err != nil {
		return err
	}
	for _, id := range s.lastIDs {
		if !slices.Contains(ids, id) {
			s.lost[id] = fmt.Errorf("backup %s is no longer in the location: %w", id, store.ErrNotExist)
		}
	}
	seen := map[int64]bool{} // the tables of newer backups
	for _, id := range slices.Backward(ids) {
		isLast := slices.Contains(s.lastIDs, id)
		if !isLast && len(s.held) == len(s.tables) {
			continue
		}
		m, err := k.manifest(ctx, at, location, id)
		if err == nil && (isLast || slices.ContainsFunc(m.Tables, s.lacks)) {
			err = s.check(ctx, at, files, id, seen)
		}
		if err != nil && !backup.IsDamage(err) {
			return err
		}
		if isLast {
			s.lost[id] = err
		}
	}
	return nil
}

// lacks reports whether t is a table of the cluster for which no backup has been found yet.
func (s *survey) lacks(t backup.Table) bool {
	_, live := slices.BinarySearch(s.tables, t.Number)
	_, found := s.held[t.Number]
	return live && !found
}

// check records the intact tables of a backup, and returns the first damage of another.
func (s *survey) check(
	ctx context.Context, at store.Store, files *backup.Inventory, id string, seen map[int64]bool,
) (damage error) {
	m, err := backup.Read(ctx, at, id)
	if err != nil {
		return err
	}
	for _, t := range m.Tables {
		err := files.Check(ctx, t)
		switch {
		case err != nil && !backup.IsDamage(err):
			return err
		case err == nil && s.lacks(t):
			s.held[t.Number] = heldBackup{plan: m.Plan, id: id, newest: !seen[t.Number]}
		}
		damage, seen[t.Number] = cmp.Or(damage, err), true
	}
	return damage
}
