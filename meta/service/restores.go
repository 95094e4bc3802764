package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"strconv"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/pegasus"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// savedByPegasus describes a table of an Apache Pegasus backup, with its partition count rounded up
// to a power of two. The result has no Shards, which is how callers tell it from an Arion backup.
func (s *Service) savedByPegasus(ctx context.Context, from setting.Source) (*backup.Table, store.Store, error) {
	at, err := store.Options{Dir: s.o.Stores.Dir}.Open(from.URL)
	if err != nil {
		return nil, nil, err
	}
	t, err := pegasus.Open(ctx, at, from.Backup, from.Table)
	if err != nil {
		return nil, nil, err
	}
	if t.Partitions > catalog.MaxPartitions {
		return nil, nil, fmt.Errorf("table %s of backup %s has %d partitions; a table can have at most %d", t.Name, from.Backup, t.Partitions, catalog.MaxPartitions)
	}
	partitions := int32(2) // the least there is
	for partitions < t.Partitions {
		partitions *= 2
	}
	return &backup.Table{Name: t.Name, ID: t.ID, Partitions: partitions, Replicas: t.Replicas, Envs: t.Envs}, at, nil
}

// saved reads the description of a table in a backup of Arion or of Pegasus, which the form of the
// backup's id tells apart. It also returns the opened store. Data files are not looked at.
func (s *Service) saved(ctx context.Context, from setting.Source) (*backup.Table, store.Store, error) {
	if pegasus.Is(from.Backup) {
		return s.savedByPegasus(ctx, from)
	}
	at, err := s.o.Stores.Open(from.URL)
	if err != nil {
		return nil, nil, err
	}
	m, err := backup.Read(ctx, at, from.Backup)
	if err != nil {
		return nil, nil, err
	}
	t := m.Table(from.Table)
	if t == nil {
		return nil, nil, fmt.Errorf("backup %s has no table %q", from.Backup, from.Table)
	}
	return t, at, nil
}

// restorable checks the target time of a point-in-time restore. Changes can only be replayed
// forwards, so no saved shard may be newer than from.UntilMS, and the archive must reach that far.
func restorable(ctx context.Context, at store.Store, t *backup.Table, from setting.Source) error {
	if len(t.Shards) == 0 {
		return fmt.Errorf("backup %s has no changes to go on with", from.Backup)
	}
	for _, s := range t.Shards {
		if s.UntilMS > from.UntilMS {
			return fmt.Errorf("backup %s has changes up to %s: choose an older one", from.Backup, moment(s.UntilMS))
		}
	}
	reach, err := t.Reach(ctx, at)
	if err != nil || reach.UntilMS >= int64(from.UntilMS) {
		return err
	}
	err = fmt.Errorf("changes are archived up to %s, not to %s", moment(uint64(reach.UntilMS)), moment(from.UntilMS))
	if reach.Gap != "" {
		err = fmt.Errorf("%w; %s", err, reach.Gap)
	}
	return err
}

func moment(ms uint64) string { return time.UnixMilli(int64(ms)).UTC().Format(time.RFC3339Nano) }

// restoreUsers lists the users and roles of a backup, and with "add" creates those whose names are
// free. Existing ones are never changed, so a right that was taken from one of them does not come
// back.
func (s *Service) restoreUsers(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) != 3 || args[2] != "look" && args[2] != "add" {
		return "", errArguments
	}
	at, err := s.o.Stores.Open(args[0])
	if err != nil {
		return "", err
	}
	m, err := backup.Read(ctx, at, args[1])
	if err != nil {
		return "", err
	}
	saved, err := auth.ParseRules(m.Rules)
	if err != nil {
		return "", fmt.Errorf("users of backup %s: %w", m.ID, err)
	}
	free, taken := state.Rules().Free(saved)
	if args[2] == "add" {
		if _, err := s.commit(ctx, &catalog.ChangeAccess{Change: auth.Change{Do: auth.DoAdd, Rules: saved}}); err != nil {
			return "", err
		}
	}
	return asJSON(plan.Users{Free: free.Names(), Taken: taken})
}

// restoreArguments reads those of backup.restore and backup.check.
func restoreArguments(args []string) (from setting.Source, name string, replicas int32, err error) {
	if len(args) != 6 {
		return from, "", 0, errArguments
	}
	until, err := amount(args[4], "until", math.MaxInt64)
	count, err2 := amount(args[5], "replicas", catalog.MaxReplicas)
	return setting.Source{URL: args[0], Backup: args[1], Table: args[2], UntilMS: uint64(until)}, args[3], int32(count), errors.Join(err, err2)
}

// restoreTable serves backup.restore and returns the id of the new table, without waiting for its
// replicas to fetch their files. While they do, the same command returns the same id.
func (s *Service) restoreTable(ctx context.Context, state *catalog.State, args []string) (string, error) {
	from, name, replicas, err := restoreArguments(args)
	if err != nil {
		return "", err
	}
	t, at, err := s.source(ctx, from)
	if err == nil {
		from, err = keepWhole(ctx, state, at, t, from, name)
	}
	if err != nil {
		return "", err
	}
	id, err := s.restoreAs(ctx, t, from, name, replicas)
	return strconv.Itoa(int(id)), err
}

// checkRestore is the dry run of restoreTable. It verifies the backup and the placement and returns
// a plan.Preview as JSON.
func (s *Service) checkRestore(ctx context.Context, state *catalog.State, args []string) (string, error) {
	from, name, replicas, err := restoreArguments(args)
	if err != nil {
		return "", err
	}
	t, at, err := s.source(ctx, from)
	if err == nil {
		from, err = keepWhole(ctx, state, at, t, from, name)
	}
	if err != nil {
		return "", err
	}
	c, old := s.restoreCommand(t, from, name, replicas), state.TableNamed(name)
	if r := c.Check(state); r.Code != code.OK && old == nil { // a name that is taken is part of the preview
		return "", r.Err()
	}
	if _, err := s.place(ctx, c); err != nil {
		return "", fmt.Errorf("table %s: %w; --replica_count asks for fewer replicas", name, err)
	}
	p := plan.Preview{
		NameTaken: old != nil && old.Status != catalog.StatusCreating, Duplicated: t.Envs[setting.DuplicateTo] != "",
		Envs: t.Envs, MayTear: t.HasTransactions() && (!from.Whole || t.Cut == nil),
	}
	for _, shard := range t.Shards {
		p.SavedMS = max(p.SavedMS, int64(shard.UntilMS))
	}
	if len(t.Shards) > 0 {
		if p.Reach, err = t.Reach(ctx, at); err != nil { // the backup itself is none the worse for it
			p.Gap, p.Unarchived = err.Error(), errors.Is(err, backup.ErrNotArchived) && t.Envs[setting.ArchiveChanges] == ""
		}
	}
	if from.HorizonMS > 0 && p.Transactions {
		if p.Incomplete, err = incomplete(ctx, at, t, from); err != nil {
			return "", err
		}
	}
	return asJSON(p)
}

// source is saved with checks that the files of an Arion backup exist, and that the archive reaches
// the requested moment. A restore that stalls is never abandoned automatically, so whatever can be
// known is checked before the table is created.
func (s *Service) source(ctx context.Context, from setting.Source) (*backup.Table, store.Store, error) {
	t, at, err := s.saved(ctx, from)
	if err == nil && len(t.Shards) > 0 {
		err = (&backup.Manifest{Tables: []backup.Table{*t}}).Whole(ctx, at, s.o.Stores.Key)
	}
	if err == nil && from.UntilMS > 0 {
		err = restorable(ctx, at, t, from)
	}
	return t, at, err
}

// restoreAs creates the table name from the saved table t, then restores its modules. If replicas
// is 0, the saved count is used. The two steps are not atomic: the table may exist even if an error
// is returned.
func (s *Service) restoreAs(ctx context.Context, t *backup.Table, from setting.Source, name string, replicas int32) (id int32, err error) {
	r, err := s.make(ctx, s.restoreCommand(t, from, name, replicas))
	if err = cmp.Or(err, r.Err()); err == nil {
		err = s.restoreModules(ctx, from, t)
	}
	return r.TableID, err
}

// restoreCommand builds the CreateTable for a restore. The new table gets the shard boundaries of
// the backup, so that each shard can start from the files of one saved shard.
func (s *Service) restoreCommand(t *backup.Table, from setting.Source, name string, replicas int32) *catalog.CreateTable {
	c := &catalog.CreateTable{
		Name: name, Number: catalog.DrawNumber(), PartitionCount: t.Partitions, ReplicaCount: t.Replicas, Envs: maps.Clone(t.Envs), NowUnixSec: s.o.Now().Unix(),
	}
	if replicas > 0 {
		c.ReplicaCount = replicas
	}
	if c.Envs == nil {
		c.Envs = map[string]string{}
	}
	delete(c.Envs, setting.DuplicateTo) // other clusters follow the old one
	delete(c.Envs, setting.BulkLoadName)
	if s.o.Group.State().Settings.ReleaseLevel < catalog.RedisLevel {
		delete(c.Envs, setting.RedisDatabase)
	}
	c.Envs[setting.RestoredFrom] = from.String()
	for i := range t.Shards {
		c.FirstSlots = append(c.FirstSlots, t.Shards[i].Slots.From)
	}
	return c
}

// restores reports the progress of running restores. There is no separate job record: a restore is
// a table that has the setting RestoredFrom and is still being created.
func (s *Service) restores(_ context.Context, state *catalog.State, _ []string) (string, error) {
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
				report := s.o.Tracker.Report(replica.NodeID, t.ID, int32(i), replica.ID)
				switch {
				case report == nil:
				case report.State == arion.ReplicaState_SERVING:
					r.Opened++
				case report.Error != "":
					r.Notes = append(r.Notes, fmt.Sprintf("shard %d on %s: %s", i, addressOf(state, replica.NodeID), report.Error))
					if backup.TellsOfDamage(report.Error) {
						r.Damage = r.Notes[len(r.Notes)-1]
					}
				}
			}
		}
		out = append(out, r)
	}
	return asJSON(out)
}

// abandonRestore purges a table whose restore has not finished. No client was ever routed to it, so
// there is no retention time.
func (s *Service) abandonRestore(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) != 1 {
		return "", errArguments
	}
	t := state.TableNamed(args[0])
	if t == nil || t.Status != catalog.StatusCreating || t.Envs[setting.RestoredFrom] == "" {
		return "", fmt.Errorf("table %q is not being restored", args[0])
	}
	_, err := s.commit(ctx, &catalog.AbandonTable{TableID: t.ID})
	return fmt.Sprintf("table %q is given up", args[0]), err
}
