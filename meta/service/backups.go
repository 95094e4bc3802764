package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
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

// addBackupCommands enters those by which backups are made and restored.
func (s *Service) addBackupCommands() {
	for _, c := range []leaderCommand{
		{"backup.create", "NAME URL every=SECONDS|- keep=N|- [TABLE...]", "make a backup of tables, or of all, once or again and again", s.createBackup},
		{"backup.plans", "", "backups that are made, as JSON", s.backupPlans},
		{"backup.cancel", "NAME", "end a plan of backups, with the one under way; what is made stays", s.cancelBackup},
		{"backup.list", "URL", "backups that lie in a place, as JSON", s.listBackups},
		{"backup.restore", "URL BACKUP TABLE NEW_NAME until=MS|- replicas=N|-", "make a table that begins with one of a backup, and goes on with the changes up to a moment", s.restoreTable},
		{"backup.until", "URL BACKUP TABLE", "the latest moment, in Unix milliseconds, to which a table can be restored from a backup", s.archivedUntil},
		{"backup.users", "URL BACKUP look|add", "users and roles of a backup of all tables, as JSON; add makes those whose names are free", s.restoreUsers},
		{"backup.restores", "", "tables that are being restored, as JSON", s.restores},
		{"backup.abandon", "TABLE", "give up a table that is being restored", s.abandonRestore},
	} {
		s.addLeaderCommand(c)
	}
}

// amount reads name=N; - is 0.
func amount(text, name string) (int64, error) {
	value, ok := strings.CutPrefix(text, name+"=")
	if value == "-" {
		return 0, nil
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if !ok || err != nil || n < 1 {
		return 0, fmt.Errorf("%q is not %s=N", text, name)
	}
	return n, nil
}

// leastEvery is how often a plan may make a backup: each costs a look at all shards.
const leastEvery = 60

func (s *Service) createBackup(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) < 4 {
		return "", errArguments
	}
	p := plan.Plan{Name: args[0], To: args[1], Tables: args[4:]}
	if !plan.ValidName(p.Name) {
		return "", fmt.Errorf("%q is no name for a plan: it becomes part of file names, so letters, digits, _ and - will do", p.Name)
	}
	every, err := amount(args[2], "every")
	keep, err2 := amount(args[3], "keep")
	if err := errors.Join(err, err2); err != nil {
		return "", err
	}
	if every != 0 && every < leastEvery {
		return "", fmt.Errorf("a backup every %d s is too often: %d s is the least", every, leastEvery)
	}
	p.Every, p.Keep, p.First = every, int(keep), s.o.Now().Unix()
	return s.enterPlan(ctx, state, p.Begin(s.o.Now()))
}

// errPlan is why a plan is not entered, other than a place that does not do.
var errPlan = errors.New("plan refused")

// enterPlan makes a plan, or changes one that makes no backup now, and gives the id of the backup
// that begins.
func (s *Service) enterPlan(ctx context.Context, state *catalog.State, p plan.Plan) (string, error) {
	for _, name := range p.Tables {
		if t := state.TableNamed(name); t == nil || t.Status != catalog.StatusAvailable {
			return "", fmt.Errorf("%w: there is no table %q", errPlan, name)
		}
	}
	was := state.Plans()[p.Name]
	if was != "" {
		old, err := plan.Parse(was)
		if err != nil {
			return "", err
		}
		if old.Run != "" {
			return "", fmt.Errorf("%w: %q is making backup %s now: wait, or cancel it", errPlan, p.Name, old.Run)
		}
		p.Last = old.Last
	}
	if _, err := s.o.Backups.Check(ctx, p.To); err != nil {
		return "", err
	}
	s.forgetPlans(ctx, state)
	if _, err := s.commit(ctx, &catalog.ChangePlan{Name: p.Name, Was: was, Now: p.Text()}); err != nil {
		return "", err
	}
	return p.Run, nil
}

// oldPlan is how long one stays that was made once, for people to see how it ended.
const oldPlan = 7 * 24 * time.Hour

func (s *Service) forgetPlans(ctx context.Context, state *catalog.State) {
	for name, text := range state.Plans() {
		if p, err := plan.Parse(text); err == nil && p.Every == 0 && p.Run == "" && s.o.Now().Sub(time.Unix(p.Last.UnixSec, 0)) > oldPlan {
			_, _ = s.commit(ctx, &catalog.ChangePlan{Name: name, Was: text}) // the next one tries again
		}
	}
}

func (s *Service) backupPlans(_ context.Context, state *catalog.State, _ []string) (string, error) {
	out := []plan.Status{}
	for _, name := range slices.Sorted(maps.Keys(state.Plans())) {
		p, err := plan.Parse(state.Plans()[name])
		if err != nil {
			return "", err
		}
		status := plan.Status{Plan: p}
		if now, ok := s.o.Backups.Progress(name); ok && p.Run != "" {
			status.Now = &now
		}
		out = append(out, status)
	}
	return asJSON(out)
}

func asJSON(v any) (string, error) {
	b, err := json.Marshal(v)
	return string(b), err
}

func (s *Service) cancelBackup(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) != 1 {
		return "", errArguments
	}
	was := state.Plans()[args[0]]
	if was == "" {
		return "", fmt.Errorf("there is no plan %q", args[0])
	}
	_, err := s.commit(ctx, &catalog.ChangePlan{Name: args[0], Was: was})
	return fmt.Sprintf("plan %q is ended; what it made stays", args[0]), err
}

func (s *Service) listBackups(ctx context.Context, _ *catalog.State, args []string) (string, error) {
	if len(args) != 1 {
		return "", errArguments
	}
	at, err := s.o.Stores.Open(args[0])
	if err != nil {
		return "", err
	}
	ids, err := backup.IDs(ctx, at)
	if err != nil {
		return "", err
	}
	out := []plan.Summary{}
	for _, id := range ids {
		m, err := backup.Read(ctx, at, id)
		if err != nil {
			out = append(out, plan.Summary{ID: id, Trouble: err.Error()})
			continue
		}
		out = append(out, m.Summarize())
	}
	if len(out) == 0 {
		if out, err = s.foreignBackups(ctx, args[0]); err != nil {
			return "", err
		}
	}
	return asJSON(out)
}

// foreignBackups are those that Apache Pegasus has made, which does not encrypt.
func (s *Service) foreignBackups(ctx context.Context, url string) ([]plan.Summary, error) {
	at, err := store.Options{Dir: s.o.Stores.Dir}.Open(url)
	if err != nil {
		return nil, err
	}
	return pegasus.List(ctx, at)
}

// savedByPegasus finds a table of a backup of Apache Pegasus. It has no shards.
func (s *Service) savedByPegasus(ctx context.Context, from setting.Source) (*backup.Table, store.Store, error) {
	at, err := store.Options{Dir: s.o.Stores.Dir}.Open(from.URL)
	if err != nil {
		return nil, nil, err
	}
	t, err := pegasus.Open(ctx, at, from.Backup, from.Table)
	if err != nil {
		return nil, nil, err
	}
	partitions := int32(2) // the least there is
	for partitions < t.Partitions {
		partitions *= 2
	}
	return &backup.Table{Name: t.Name, ID: t.ID, Partitions: partitions, Replicas: t.Replicas, Envs: t.Envs}, at, nil
}

// saved finds a table of a backup.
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

// restorable checks that the moment lies between the backup and what is archived.
func restorable(ctx context.Context, at store.Store, t *backup.Table, from setting.Source) error {
	if len(t.Shards) == 0 {
		return fmt.Errorf("backup %s has no changes to go on with", from.Backup)
	}
	for _, s := range t.Shards {
		if s.UntilMS > from.UntilMS {
			return fmt.Errorf("backup %s has changes up to %s: choose an older one", from.Backup, moment(s.UntilMS))
		}
	}
	until, err := backup.ArchivedUntil(ctx, at, t)
	if err == nil && uint64(until.UnixMilli()) < from.UntilMS {
		err = fmt.Errorf("changes are archived up to %s, not to %s", moment(uint64(until.UnixMilli())), moment(from.UntilMS))
	}
	return err
}

func moment(ms uint64) string { return time.UnixMilli(int64(ms)).UTC().Format(time.RFC3339Nano) }

func (s *Service) archivedUntil(ctx context.Context, _ *catalog.State, args []string) (string, error) {
	if len(args) != 3 {
		return "", errArguments
	}
	t, at, err := s.saved(ctx, setting.Source{URL: args[0], Backup: args[1], Table: args[2]})
	if err != nil {
		return "", err
	}
	until, err := backup.ArchivedUntil(ctx, at, t)
	return strconv.FormatInt(until.UnixMilli(), 10), err
}

// restoreTable makes the table and does not wait for it: replica servers get the files.
// restoreUsers never changes a user or a role that is there.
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

func (s *Service) restoreTable(ctx context.Context, _ *catalog.State, args []string) (string, error) {
	if len(args) != 6 {
		return "", errArguments
	}
	until, err := amount(args[4], "until")
	replicas, err2 := amount(args[5], "replicas")
	if err := errors.Join(err, err2); err != nil {
		return "", err
	}
	from := setting.Source{URL: args[0], Backup: args[1], Table: args[2], UntilMS: uint64(until)}
	id, err := s.restoreAs(ctx, from, args[3], int32(replicas))
	return strconv.Itoa(int(id)), err
}

// restoreAs makes a table that begins with one of a backup. No replicas means as many as before.
func (s *Service) restoreAs(ctx context.Context, from setting.Source, name string, replicas int32) (id int32, err error) {
	t, at, err := s.saved(ctx, from)
	if err != nil {
		return 0, err
	}
	if from.UntilMS > 0 {
		if err := restorable(ctx, at, t, from); err != nil {
			return 0, err
		}
	}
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
	c.Envs[setting.RestoredFrom] = from.String()
	if len(t.Shards) > 0 {
		c.Envs[setting.Shards] = strconv.Itoa(t.Parts())
	}
	r, err := s.make(ctx, c)
	if err == nil && r.Code != code.OK {
		err = &code.Error{Code: r.Code, Hint: r.Hint}
	}
	if err == nil {
		err = s.restoreModules(ctx, from, t)
	}
	return r.TableID, err
}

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
					r.Notes = append(r.Notes, fmt.Sprintf("shard %d on %s: %s", i, state.Node(replica.NodeID).RPCAddress, report.Error))
				}
			}
		}
		out = append(out, r)
	}
	return asJSON(out)
}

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
