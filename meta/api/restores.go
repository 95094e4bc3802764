package api

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/pegasus"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// Restore is a prepared restore: its source has been validated, but nothing has been changed yet.
type Restore struct {
	Saved *backup.Table

	at      store.Store
	from    setting.Source
	name    string            // name of the new table
	modules map[string]string // Lua modules in the backup
	reach   plan.Reach        // extent of the archive, if the restore has a target time
	isCopy  bool              // see isBesideOriginal
}

// PrepareRestore checks that the files of a backed-up table exist and that the archive extends to the
// requested time. A stalled restore is never abandoned automatically, so as much as possible is checked
// before the table is created.
func (s *Service) PrepareRestore(ctx context.Context, state *catalog.State, from setting.Source, name string) (*Restore, error) {
	r, err := s.saved(ctx, from)
	if err == nil {
		err = (&backup.Manifest{Tables: []backup.Table{*r.Saved}}).Whole(ctx, r.at, s.Stores.Key)
	}
	if err == nil && from.UntilMS > 0 {
		r.reach, err = s.restorable(ctx, r.at, r.Saved, from)
	}
	if err != nil {
		return nil, readError(err)
	}
	if err := checkRestorable(r.Saved, state.Settings.ReleaseLevel); err != nil {
		return nil, err
	}
	r.from, r.name = keepWhole(state, r.Saved, r.reach, from, name), name
	r.isCopy = isBesideOriginal(state, r.Saved, name)
	return r, nil
}

// isBesideOriginal reports whether a restore under the given name makes a copy of a table that is still in service,
// instead of replacing it. The saved table may have been renamed, or have passed its name to a successor.
func isBesideOriginal(state *catalog.State, saved *backup.Table, name string) bool {
	return name != saved.Name && slices.ContainsFunc(state.Tables(), func(t *catalog.Table) bool {
		return t.Status == catalog.StatusAvailable && (t.Number == saved.Number || t.Name == saved.Name)
	})
}

// scanWaitTimeout is how long ScanArchive waits for a result.
const scanWaitTimeout = time.Second

// ScanArchive searches for gaps in the archive that a restore would read. If the result is marked Unscanned,
// the search continues in the background. PrepareRestore and PreviewRestore take its progress into account.
func (s *Service) ScanArchive(ctx context.Context, from setting.Source) (plan.Reach, error) {
	r, err := s.saved(ctx, from)
	if err != nil {
		return plan.Reach{}, readError(err)
	}
	if len(r.Saved.Shards) == 0 {
		return plan.Reach{}, invalid("backup %s has no archive", from.Backup)
	}
	ctx, cancel := context.WithTimeout(ctx, scanWaitTimeout)
	defer cancel()
	reach, err := s.Backups.ScanArchive(ctx, r.at, from.URL, from.Backup, r.Saved, lastRead(from))
	return reach, readError(err)
}

// StartRestore creates the table and returns its id, without waiting for its replicas to fetch their files.
// Repeating the call during the restore returns the same id. If replicas is 0, the replica count of the
// backup is used. The Lua modules are restored in a second step, so the table may exist even after an error.
func (s *Service) StartRestore(ctx context.Context, r *Restore, replicas int32) (id int32, err error) {
	if id, err = s.make(ctx, s.restoreCommand(r, replicas)); err == nil {
		err = s.restoreModules(ctx, r)
	}
	return id, err
}

// PreviewRestore is the dry run of StartRestore. It checks that the replicas can be placed, and reports how
// far the table's archive extends.
func (s *Service) PreviewRestore(ctx context.Context, state *catalog.State, r *Restore, replicas int32) (p plan.Preview, err error) {
	t, from := r.Saved, r.from
	c, old := s.restoreCommand(r, replicas), state.TableNamed(r.name)
	if err := c.Check(state).Err(); err != nil && old == nil { // a name conflict is reported in the preview
		return p, err
	}
	if _, err := s.place(ctx, c); err != nil {
		if fault.Of(err) == fault.TooFewNodes {
			err = fmt.Errorf("%w; use --replica_count to restore with fewer replicas, as in -r 2, and raise the count "+
				"afterwards with `table replicas`. A node that has restarted with an empty directory only counts after `node "+
				"replace`", err)
		}
		return p, fmt.Errorf("table %s: %w", r.name, err)
	}
	p = plan.Preview{
		NameTaken: old != nil && old.Status != catalog.StatusCreating, Duplicated: t.Envs[setting.DuplicateTo] != "",
		Copy: r.isCopy, Reach: r.reach, Envs: t.Envs, MayTear: t.HasTransactions() && (!from.Whole || t.Cut == nil),
	}
	for _, shard := range t.Shards {
		p.SavedMS = max(p.SavedMS, int64(shard.UntilMS))
	}
	if len(t.Shards) > 0 && from.UntilMS == 0 {
		var gap error
		// the backup itself is still usable
		p.Reach, gap = s.reach(ctx, r.at, t, from)
		if gap != nil {
			p.Unread = !backup.IsDamage(gap)
			p.Gap, p.Unarchived = gap.Error(), errors.Is(gap, backup.ErrNotArchived) && t.Envs[setting.ArchiveChanges] == ""
		}
	}
	if from.HorizonMS > 0 && p.Transactions {
		p.Incomplete, err = incomplete(ctx, r.at, t, from)
	}
	return p, storeError(err)
}

// savedByPegasus describes a table of an Apache Pegasus backup, with its partition count rounded up to a
// power of two. The result has no Shards, which is how callers distinguish it from an Arion backup.
func (s *Service) savedByPegasus(ctx context.Context, from setting.Source) (*Restore, error) {
	at, err := s.openUnencrypted(from.URL)
	if err != nil {
		return nil, err
	}
	t, err := pegasus.Open(ctx, at, from.Backup, from.Table)
	if err != nil {
		return nil, err
	}
	if t.Partitions > catalog.MaxPartitions {
		return nil, invalid("table %s of backup %s has %d partitions; a table can have at most %d", t.Name, from.Backup, t.Partitions, catalog.MaxPartitions)
	}
	partitions := int32(2) // the minimum partition count
	for partitions < t.Partitions {
		partitions *= 2
	}
	return &Restore{Saved: &backup.Table{Name: t.Name, ID: t.ID, Partitions: partitions, Replicas: t.Replicas, Envs: t.Envs}, at: at}, nil
}

// saved reads the description of a table from an Arion or Pegasus backup; the format of the backup id
// determines which. It does not read any data files.
func (s *Service) saved(ctx context.Context, from setting.Source) (*Restore, error) {
	if pegasus.Is(from.Backup) {
		return s.savedByPegasus(ctx, from)
	}
	m, at, err := s.manifest(ctx, from.URL, from.Backup)
	if err != nil {
		return nil, err
	}
	t := m.Table(from.Table)
	if t == nil {
		return nil, invalid("backup %s has no table %q", from.Backup, from.Table)
	}
	return &Restore{Saved: t, at: at, modules: m.Modules}, nil
}

func (s *Service) manifest(ctx context.Context, url, id string) (*backup.Manifest, store.Store, error) {
	at, err := s.Stores.Open(url)
	if err != nil {
		return nil, nil, fault.Wrap(fault.Invalid, err)
	}
	m, err := backup.Read(ctx, at, id)
	return m, at, storeError(err)
}

// archiveLag is a generous upper bound on how far a healthy archive lags behind its table.
const archiveLag = 15 * time.Second

const (
	// firstHeadTimeout is how long reach waits for a shard to start its archive, which normally takes a second.
	firstHeadTimeout = 5 * time.Second
	firstHeadPoll    = 200 * time.Millisecond
)

// reach returns how far the archive of a backed-up table extends. A shard that has just been created or split off has
// no file in the archive yet, so reach waits for that file if the table is being archived to this location.
func (s *Service) reach(ctx context.Context, at store.Store, t *backup.Table, from setting.Source) (plan.Reach, error) {
	archived := slices.ContainsFunc(s.Group.State().Tables(), func(live *catalog.Table) bool {
		url := live.Envs[setting.ArchiveChanges]
		return live.Number == t.Number && live.Live() && url != "" && s.Stores.Same(url, from.URL)
	})
	for deadline := time.Now().Add(firstHeadTimeout); ; {
		reach, err := s.Backups.Reach(ctx, at, from.URL, from.Backup, t, lastRead(from))
		headless := errors.Is(err, backup.ErrNotArchived) && !backup.IsGap(err)
		if !archived || !headless || time.Now().After(deadline) || !wait.Sleep(ctx, firstHeadPoll) {
			return reach, err
		}
	}
}

// restorable validates the target time of a point-in-time restore. Changes can only be replayed forwards, so
// no shard in the backup may be newer than from.UntilMS, and the archive must extend to that time.
func (s *Service) restorable(ctx context.Context, at store.Store, t *backup.Table, from setting.Source) (reach plan.Reach, err error) {
	if len(t.Shards) == 0 {
		return reach, invalid("backup %s has no archived changes to replay", from.Backup)
	}
	for _, shard := range t.Shards {
		if shard.UntilMS > from.UntilMS {
			return reach,
				invalid("backup %s already contains changes up to %s: choose an older backup", from.Backup, moment(shard.UntilMS))
		}
	}
	reach, err = s.reach(ctx, at, t, from)
	if err != nil || reach.UntilMS >= int64(from.UntilMS) {
		return reach, err
	}
	err = fmt.Errorf("changes are only archived up to %s, not up to %s", moment(uint64(reach.UntilMS)),
		moment(from.UntilMS))
	if reach.Gap != "" {
		err = fmt.Errorf("%w; %s", err, reach.Gap)
	} else if int64(from.UntilMS)-reach.UntilMS < archiveLag.Milliseconds() {
		err = fmt.Errorf("%w; an archive can lag up to five seconds behind its table, so if the target time is very "+
			"recent, repeat the command", err)
	}
	return reach, fault.Wrap(fault.Invalid, err)
}

func moment(ms uint64) string { return time.UnixMilli(int64(ms)).UTC().Format(time.RFC3339Nano) }

// restoreCommand builds the CreateTable for a restore. The new table gets the shard boundaries of
// the backup, so that each shard can start from the files of one saved shard.
func (s *Service) restoreCommand(r *Restore, replicas int32) *catalog.CreateTable {
	t, from, name := r.Saved, r.from, r.name
	c := &catalog.CreateTable{
		Name: name, Number: catalog.DrawNumber(), PartitionCount: t.Partitions, ReplicaCount: t.Replicas, Envs: maps.Clone(t.Envs), NowUnixSec: s.Now().Unix(),
	}
	if replicas > 0 {
		c.ReplicaCount = replicas
	}
	if c.Envs == nil {
		c.Envs = map[string]string{}
	}
	delete(c.Envs, setting.DuplicateTo) // the destinations belong to the original table
	delete(c.Envs, setting.BulkLoadName)
	delete(c.Envs, setting.NamedAt)
	if r.isCopy { // a swap gives it the archive together with the name
		delete(c.Envs, setting.ArchiveChanges)
	}
	c.Envs[setting.RestoredFrom] = from.String()
	for i := range t.Shards {
		c.FirstSlots = append(c.FirstSlots, t.Shards[i].Slots.From)
	}
	return c
}

// restoreModules adds the Lua modules of a backup, if the table's model uses them. Modules belong to the
// whole cluster and other tables may depend on them, so an existing module is never replaced. Each module is
// committed separately, so after an error some may have been added.
func (s *Service) restoreModules(ctx context.Context, r *Restore) error {
	if v, _ := setting.Parse(r.Saved.Envs); v.Model != setting.ModelBins {
		return nil
	}
	for file, source := range r.modules {
		if err := s.apply(ctx, &catalog.PutModule{File: file, Source: source, IfAbsent: true}); err != nil {
			return fmt.Errorf("the table is being restored, but the Lua module %s could not be restored: %w", file, err)
		}
	}
	return nil
}

// RestoreUsers compares the users and roles in a backup with this cluster's users and roles. It reports which of
// them are missing from the cluster, and which names already exist. If the "add" argument is true, it also
// creates the missing users and roles. Existing users and roles are never changed, so a permission that was
// revoked after the backup stays revoked.
func (s *Service) RestoreUsers(ctx context.Context, state *catalog.State, url, id string, add bool) (plan.Users, error) {
	m, _, err := s.manifest(ctx, url, id)
	if err != nil {
		return plan.Users{}, err
	}
	saved, err := acl.ParseRules(m.Rules)
	if err != nil {
		return plan.Users{}, fault.Errorf(fault.Corrupt, "users of backup %s: %w", m.ID, err)
	}
	free, taken := state.Rules().Free(saved)
	if add {
		err = s.ChangeAccess(ctx, acl.Change{Do: acl.DoAdd, Rules: saved})
	}
	return plan.Users{Free: free.Names(), Taken: taken}, err
}

// Restores reports the progress of running restores. There is no separate job record: a restore is
// a table that has the setting RestoredFrom and is still being created.
func (s *Service) Restores(state *catalog.State) []plan.Restore {
	out := []plan.Restore{}
	for _, t := range state.Tables() {
		from := t.Envs[setting.RestoredFrom]
		if t.Status != catalog.StatusCreating || from == "" {
			continue
		}
		r := plan.Restore{Table: t.Name, From: from}
		for i := range t.Shards {
			for _, replica := range t.Shards[i].Replicas {
				r.Replicas++
				report := s.Tracker.Report(replica.NodeID, t.ID, int32(i), replica.ID)
				switch {
				case report == nil:
				case report.State == arion.ReplicaState_SERVING:
					r.Opened++
				case report.Error != "":
					r.Notes = append(r.Notes, fmt.Sprintf("shard %d on %s: %s", i, state.AddressOf(replica.NodeID), report.Error))
					if backup.TellsOfDamage(report.Error) {
						r.Damage = r.Notes[len(r.Notes)-1]
					}
				}
			}
		}
		out = append(out, r)
	}
	return out
}

// AbandonRestore purges a table whose restore has not finished. No client was ever routed to it, so
// there is no retention time.
func (s *Service) AbandonRestore(ctx context.Context, state *catalog.State, name string) error {
	t := state.TableNamed(name)
	if t == nil || t.Status != catalog.StatusCreating || t.Envs[setting.RestoredFrom] == "" {
		return fault.Errorf(fault.NotRunning, "table %q is not being restored", name)
	}
	return s.apply(ctx, &catalog.AbandonTable{TableID: t.ID})
}
