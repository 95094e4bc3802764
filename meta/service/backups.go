package service

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/pegasus"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/meta/catalog"
)

// No table data passes through the commands for backups and restores. A backup is requested by
// storing a plan in the catalog, which backups.Scheduler executes. A restore creates a table with the
// setting RestoredFrom, whose replicas then fetch their own files (see restores.go).

// amount parses an argument of the form name=N, with N from 1 to most. It returns 0 for name=-,
// which stands for an omitted value.
func amount(text, name string, most int64) (int64, error) {
	value, named := strings.CutPrefix(text, name+"=")
	if named && value == "-" {
		return 0, nil
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if !named || err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("%q is not %s=N, with N from 1 to %d", text, name, most)
	}
	return n, nil
}

// mostEvery is the longest interval of a plan, in seconds: 68 years, and far from where sums of times wrap.
const mostEvery = math.MaxInt32

// leastEvery is how often a plan may make a backup: each costs a look at all shards.
const leastEvery = 60

// planArguments is the number of arguments of backup.create that come before the tables.
const planArguments = 4

// createBackup serves backup.create. The first backup starts right away, even for a repeating plan.
// Its id is returned without waiting for it to finish.
func (s *Service) createBackup(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) < planArguments {
		return "", errArguments
	}
	p := plan.Plan{Name: args[0], To: args[1], Tables: args[planArguments:]}
	if !plan.ValidName(p.Name) {
		return "", fmt.Errorf("%q is no name for a plan: it becomes part of file names, so letters, digits, _ and - will do", p.Name)
	}
	every, err := amount(args[2], "every", mostEvery)
	keep, err2 := amount(args[3], "keep", math.MaxInt32)
	if err := errors.Join(err, err2); err != nil {
		return "", err
	}
	if every != 0 && every < leastEvery {
		return "", fmt.Errorf("a backup every %d s is too often: %d s is the least", every, leastEvery)
	}
	p.Every, p.Keep, p.First = every, int(keep), s.o.Now().Unix()
	return s.enterPlan(ctx, state, p.Begin(s.o.Now()))
}

// errPlan marks a plan that was refused because of the catalog's state, as opposed to a problem
// with the backup store.
var errPlan = errors.New("plan refused")

// enterPlan checks the tables and the store of p and commits it, replacing an idle plan of the same
// name. The commit fails if that plan has changed since state was read. It returns the id of the
// backup that starts now, or "" if p is only scheduled.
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
	if p.Run != "" {
		p = p.Begin(s.unusedSecond(p.Last.ID))
	}
	if _, err := s.o.Backups.Check(ctx, p.To); err != nil {
		return "", err
	}
	s.forgetPlans(ctx, state, p.Name)
	r, err := s.submit(ctx, &catalog.ChangePlan{Name: p.Name, Was: was, Now: p.Text()})
	if err := cmp.Or(err, r.Err()); err != nil {
		return "", err
	}
	return p.Run, nil
}

// maxIDLead is how far the time in a backup's id may be ahead of the clock.
const maxIDLead = time.Minute

// unusedSecond returns the time for the id of a backup that begins now. Ids count whole seconds, and
// the scheduler and the replica servers know a backup by its id alone. The time is therefore moved
// past that of the plan's last backup and of the latest cancelled one, whose plan is gone.
func (s *Service) unusedSecond(lastID string) time.Time {
	now := s.o.Now()
	next := time.UnixMilli(max(millisOf(lastID), s.cancelledMS.Load())).Add(time.Second)
	if next.After(now) && next.Sub(now) <= maxIDLead {
		return next
	}
	return now
}

// oldPlan is how long a finished one-off plan is kept so that operators can see its result.
const oldPlan = 7 * 24 * time.Hour

// forgetPlans deletes one-off plans that ended more than oldPlan ago, but not their backups. It
// skips the plan named except, whose text the caller is about to compare and swap.
func (s *Service) forgetPlans(ctx context.Context, state *catalog.State, except string) {
	for name, text := range state.Plans() {
		if p, err := plan.Parse(text); err == nil && name != except && p.Every == 0 && p.Run == "" && s.o.Now().Sub(time.Unix(p.Last.UnixSec, 0)) > oldPlan {
			_, _ = s.commit(ctx, &catalog.ChangePlan{Name: name, Was: text}) // the next one tries again
		}
	}
}

// backupPlans serves backup.plans. The plans come from the catalog, but the progress of a running
// backup from this leader's memory, so it starts over after an election.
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

// cancelBackup deletes a plan. The scheduler notices in its next round and stops a running backup.
// Nothing is deleted from the store.
func (s *Service) cancelBackup(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) != 1 {
		return "", errArguments
	}
	was := state.Plans()[args[0]]
	if was == "" {
		return "", fmt.Errorf("there is no plan %q", args[0])
	}
	p, _ := plan.Parse(was) // an unreadable plan can be cancelled too
	if began := millisOf(cmp.Or(p.Run, p.Last.ID)); began >= s.unusedSecond("").Unix()*1000 {
		s.cancelledMS.Store(began)
	}
	_, err := s.commit(ctx, &catalog.ChangePlan{Name: args[0], Was: was})
	return fmt.Sprintf("plan %q is ended; what it made stays", args[0]), err
}

// listBackups serves backup.list. An unreadable manifest is listed with its error instead of
// failing the command. Pegasus backups are looked for only if the store has none of Arion's.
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

// describePlace serves backup.place.
func (s *Service) describePlace(ctx context.Context, _ *catalog.State, args []string) (string, error) {
	if len(args) != 1 {
		return "", errArguments
	}
	place, err := s.o.Backups.Place(ctx, args[0])
	if err != nil {
		return "", err
	}
	return asJSON(place)
}

// unprotected serves backup.unprotected.
func (s *Service) unprotected(ctx context.Context, _ *catalog.State, _ []string) (string, error) {
	return asJSON(s.o.Backups.Unprotected(ctx))
}

// foreignBackups lists the backups that Apache Pegasus has made at url. The store is opened without
// this cluster's key, because Pegasus does not encrypt.
func (s *Service) foreignBackups(ctx context.Context, url string) ([]plan.Summary, error) {
	at, err := store.Options{Dir: s.o.Stores.Dir}.Open(url)
	if err != nil {
		return nil, err
	}
	return pegasus.List(ctx, at)
}
