package api

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/pegasus"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
)

// No table data passes through the calls for backups and restores. A backup is requested by
// storing a plan in the catalog, which backups.Scheduler executes. A restore creates a table with the
// setting RestoredFrom, whose replicas then fetch their own files (see restores.go).

// MostEvery is the maximum interval of a backup plan, in seconds. It is about 68 years, small enough that
// adding it to a timestamp cannot overflow.
const MostEvery = math.MaxInt32

// minBackupIntervalSec is the minimum interval of a backup plan, in seconds. There is a minimum because each backup has
// to visit every shard.
const minBackupIntervalSec = 60

// CreateBackup stores a backup plan and returns the id of its first backup without waiting for it to finish.
// The first backup starts immediately, even for a repeating plan.
func (s *Service) CreateBackup(ctx context.Context, state *catalog.State, p plan.Plan) (id string, err error) {
	if !plan.ValidName(p.Name) {
		return "", invalid(
			"%q is not a valid plan name: the name is used in file names, so it may only contain letters, digits, _ and -",
			p.Name)
	}
	if p.Every != 0 && p.Every < minBackupIntervalSec {
		return "", invalid("the backup interval must be at least %[2]d s (got %[1]d s)", p.Every, minBackupIntervalSec)
	}
	p.First = s.Now().Unix()
	return s.EnterPlan(ctx, state, p.Begin(s.Now()))
}

// EnterPlan checks the tables and the store of p and commits it, replacing an idle plan of the same
// name. The commit fails if that plan has changed since state was read. It returns the id of the
// backup that starts now, or "" if p is only scheduled.
func (s *Service) EnterPlan(ctx context.Context, state *catalog.State, p plan.Plan) (id string, err error) {
	for _, name := range p.Tables {
		if _, err := AvailableTable(state, name); err != nil {
			return "", fault.Errorf(fault.NoTable, "plan rejected: there is no table %q", name)
		}
	}
	if was := state.Plans()[p.Name]; was != "" {
		old, err := plan.Parse(was)
		if err != nil {
			return "", storeError(err)
		}
		if old.Run != "" {
			return "", fault.Errorf(fault.WrongState,
				"plan rejected: plan %q is still running backup %s; wait for it, cancel it, or use another plan name to run both",
				p.Name, old.Run)
		}
		p.Last = old.Last
	}
	if p.Run != "" {
		p = p.Begin(s.unusedSecond(state.Plans()))
	}
	if _, err := s.Backups.Check(ctx, p.To); err != nil {
		return "", storeError(err)
	}
	s.deleteOldPlans(ctx, state, p.Name)
	return p.Run, s.ReplacePlan(ctx, state, p)
}

// ReplacePlan commits p without validating it. It fails with fault.TryAgain if the plan of that name has
// changed since state was read. Clearing Run makes the scheduler stop the running backup.
func (s *Service) ReplacePlan(ctx context.Context, state *catalog.State, p plan.Plan) error {
	return s.apply(ctx, &catalog.ChangePlan{Name: p.Name, Was: state.Plans()[p.Name], Now: p.Text()})
}

// storeError adds the code fault.StoreFailed to an error from a backup store. Errors that already have a
// code, and raft errors, are returned unchanged.
func storeError(err error) error {
	if fault.Of(err) != fault.Unknown || errors.Is(err, ErrNotLeader) || errors.Is(err, ErrOutcomeUnknown) {
		return err
	}
	return fault.Wrap(fault.StoreFailed, err)
}

// MillisOf returns the start time of a backup in Unix milliseconds, which Pegasus tools use as its
// id. It returns 0 for a malformed id.
func MillisOf(id string) int64 {
	began, err := plan.Began(id)
	if err != nil {
		return 0
	}
	return began.UnixMilli()
}

// maxIDLead is how far the time in a backup's id may be ahead of the clock.
const maxIDLead = time.Minute

// unusedSecond returns the timestamp to use in the id of a backup that starts now. The servers identify a backup only
// by its id, and a restore takes the greatest id for the newest backup, but ids have a resolution of only one second.
// If necessary, the timestamp is therefore advanced past the ids of each plan's last and running backups, and past that
// of the most recently cancelled backup, whose plan no longer exists.
func (s *Service) unusedSecond(plans map[string]string) time.Time {
	used := []int64{s.cancelledMS.Load()}
	for _, text := range plans {
		if p, err := plan.Parse(text); err == nil {
			used = append(used, MillisOf(p.Last.ID), MillisOf(p.Run))
		}
	}
	now := s.Now()
	unused := now
	for _, ms := range used {
		if next := time.UnixMilli(ms).Add(time.Second); next.After(unused) && next.Sub(now) <= maxIDLead {
			unused = next
		}
	}
	return unused
}

// oldPlan is how long a finished one-off plan is kept so that operators can see its result.
const oldPlan = 7 * 24 * time.Hour

// deleteOldPlans deletes finished one-off plans, but keeps their backups. It deletes those that ended more than oldPlan
// ago, and more recent ones, oldest first, if the catalog would otherwise have no room for the plan named next. That
// plan is never deleted, because the caller is about to update it with a compare-and-swap.
func (s *Service) deleteOldPlans(ctx context.Context, state *catalog.State, next string) {
	var finished []plan.Plan
	for name, text := range state.Plans() {
		p, err := plan.Parse(text)
		if err == nil && name != next && p.Every == 0 && p.Run == "" {
			finished = append(finished, p)
		}
	}
	slices.SortFunc(finished, func(a, b plan.Plan) int { return cmp.Compare(a.Last.UnixSec, b.Last.UnixSec) })
	full := state.Plans()[next] == "" && len(state.Plans()) >= catalog.MaxPlans
	for _, p := range finished {
		if !full && s.Now().Sub(time.Unix(p.Last.UnixSec, 0)) <= oldPlan {
			return
		}
		// After a failure, the next call tries again.
		err := s.apply(ctx, &catalog.ChangePlan{Name: p.Name, Was: state.Plans()[p.Name]})
		full = full && err != nil
	}
}

// Plans returns the backup plans, sorted by name. The plans come from the catalog. The progress of a running
// backup is kept only in the leader's memory, so it restarts from zero after an election.
func (s *Service) Plans(state *catalog.State) ([]plan.Status, error) {
	out := []plan.Status{}
	for _, name := range slices.Sorted(maps.Keys(state.Plans())) {
		p, err := plan.Parse(state.Plans()[name])
		if err != nil {
			return nil, fault.Wrap(fault.Corrupt, err)
		}
		p.Last.Warning = s.Backups.Warning(p)
		status := plan.Status{Plan: p}
		if now, ok := s.Backups.Progress(p); ok {
			status.Now = &now
		}
		out = append(out, status)
	}
	return out, nil
}

// CancelPlan deletes a plan. The scheduler notices in its next round and stops a running backup.
// Nothing is deleted from the store.
func (s *Service) CancelPlan(ctx context.Context, state *catalog.State, name string) error {
	was := state.Plans()[name]
	if was == "" {
		return fault.Errorf(fault.NotFound, "there is no plan %q", name)
	}
	p, _ := plan.Parse(was) // an unreadable plan can be cancelled too
	if began := MillisOf(cmp.Or(p.Run, p.Last.ID)); began >= s.unusedSecond(nil).Unix()*1000 && !isDryRun(ctx) {
		s.cancelledMS.Store(began)
	}
	return s.apply(ctx, &catalog.ChangePlan{Name: name, Was: was})
}

// OpenBackups opens the store at url and lists the ids of Arion's backups there, oldest first. The error is
// fault.Invalid if url does not name a permitted store.
func (s *Service) OpenBackups(ctx context.Context, url string) (store.Store, []string, error) {
	at, err := s.Stores.Open(url)
	if err != nil {
		return nil, nil, fault.Wrap(fault.Invalid, err)
	}
	ids, err := backup.IDs(ctx, at)
	return at, ids, storeError(err)
}

// openUnencrypted opens a store without this cluster's key, for files that Pegasus has written.
func (s *Service) openUnencrypted(url string) (store.Store, error) {
	at, err := store.Options{Dir: s.Stores.Dir}.Open(url)
	return at, fault.Wrap(fault.Invalid, err)
}

// DescribePlace returns the information about tables that is recorded at the backup location url. The error
// is fault.StoreFailed if a request to the store fails.
func (s *Service) DescribePlace(ctx context.Context, url string) (plan.Place, error) {
	place, err := s.Backups.Place(ctx, url)
	return place, readError(err)
}

// readError adds a fault code to an error from reading a store. The code depends on whether the data is
// damaged, is missing, or could not be read for another reason.
func readError(err error) error {
	switch {
	case errors.Is(err, backup.ErrDamaged):
		return fault.Wrap(fault.Corrupt, err)
	case backup.IsDamage(err):
		return fault.Wrap(fault.Invalid, err)
	}
	return storeError(err)
}

// manifestsAtOnce is the number of manifests that ListBackups reads concurrently. It limits memory use, since
// a manifest can be several megabytes.
const manifestsAtOnce = 16

// ListBackups describes the backups at url. An unreadable manifest is listed with its error instead of
// failing the call. Pegasus backups are listed only if the store contains no Arion backups.
func (s *Service) ListBackups(ctx context.Context, url string) (all []plan.Summary, err error) {
	at, ids, err := s.OpenBackups(ctx, url)
	if err != nil {
		return nil, err
	}
	if len(ids) > 0 {
		all = make([]plan.Summary, len(ids))
		return all, storeError(store.Each(ctx, manifestsAtOnce, ids, func(i int, id string) error {
			if m, err := backup.Read(ctx, at, id); err != nil {
				all[i] = plan.Summary{ID: id, Trouble: err.Error(), Unread: !backup.IsDamage(err)}
			} else {
				all[i] = m.Summarize() //nolint:misspell // the method has this name
			}
			return ctx.Err()
		}))
	}
	if at, err = s.openUnencrypted(url); err == nil {
		all, err = pegasus.List(ctx, at)
	}
	return all, storeError(err)
}

// Attempt describes one run of a backup plan.
type Attempt struct {
	BeganMS, EndedMS int64 // Unix milliseconds; EndedMS is 0 while it runs
	Failed           bool
	Tables           []int32
}

// Attempts lists a plan's completed backups, oldest first, followed by the last attempt if it failed, and
// then by the running backup. A backup counts as running until the plan records that it has finished, even if
// its manifest already exists, because until then the plan can neither be disabled nor start another backup.
func (s *Service) Attempts(ctx context.Context, p plan.Plan) (all []Attempt, err error) {
	at, ids, err := s.OpenBackups(ctx, p.To)
	if err != nil {
		return nil, fault.Wrap(fault.StoreFailed, err)
	}
	for _, id := range ids {
		if !MadeBy(id, p.Name) || id == p.Run {
			continue
		}
		m, err := backup.Read(ctx, at, id)
		if errors.Is(err, store.ErrNotExist) { // deleted a moment ago
			continue
		}
		if err != nil {
			return nil, storeError(err)
		}
		b := Attempt{BeganMS: MillisOf(id), EndedMS: m.Ended.UnixMilli()}
		for _, t := range m.Tables {
			b.Tables = append(b.Tables, t.ID)
		}
		all = append(all, b)
	}
	if p.Last.Error != "" {
		all = append(all, Attempt{BeganMS: MillisOf(p.Last.ID), EndedMS: p.Last.UnixSec * 1000, Failed: true})
	}
	if p.Run != "" {
		all = append(all, Attempt{BeganMS: MillisOf(p.Run)})
	}
	return all, nil
}

// MadeBy reports whether the backup with the given id was made by the plan with the given name.
func MadeBy(id, name string) bool {
	return id == plan.Plan{Name: name}.ID(time.UnixMilli(MillisOf(id)))
}
