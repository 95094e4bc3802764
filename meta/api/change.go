package api

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/rights"
)

// Every command that creates a table or changes its name, settings or size is first applied to a copy of the
// catalog. The resulting differences determine which rights the command needs, whether the nodes have enough
// capacity, and what is written to the audit log. These commands are serialised, so that each is applied to
// the same tables against which it was checked.

// changeCall is the call name in the audit records that the leader writes for table changes.
const changeCall = "table change"

// commitTableCommand checks, commits and audits command c by calling commitInTurn. Use it for a command that can
// be built without reading the current catalog.
func (s *Service) commitTableCommand(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	return s.commitInTurn(ctx, func(*catalog.State) (catalog.Command, error) { return c, nil })
}

// A decision returns the command to commit for the given state, or nil if there is nothing to do.
type decision func(*catalog.State) (catalog.Command, error)

// commitInTurn checks, commits and audits the command that decide returns. Only one call runs at a time.
func (s *Service) commitInTurn(ctx context.Context, decide decision) (r catalog.Result, err error) {
	if err := s.turn.Acquire(ctx, 1); err != nil {
		return r, err
	}
	defer s.turn.Release(1)
	if err := s.settle(ctx); err != nil {
		return r, err
	}
	state := s.Group.State()
	c, err := decide(state)
	if c == nil || err != nil {
		return r, err
	}
	differences, err := s.check(ctx, state, c)
	if err != nil {
		return r, err
	}
	r, err = s.commit(ctx, c)
	s.unsettled = errors.Is(err, ErrOutcomeUnknown)
	if err == nil || s.unsettled {
		for _, d := range differences {
			s.noteSwitch(ctx, c, d)
			if len(d.Settings()) > 0 {
				s.audit(ctx, d, err)
			}
		}
	}
	return r, err
}

// settle ensures that this server's catalog reflects the outcome of the previous call to commitInTurn. If that
// call ended with an unknown outcome, its command may still be applied. A command cannot be applied after a
// later log entry, so settle removes the uncertainty by committing a no-op.
//
// If the outcome of the no-op is also unknown, settle returns that error unchanged. The caller may be retrying
// the original command, and must be informed that the outcome is still unknown.
func (s *Service) settle(ctx context.Context) error {
	if !s.Group.IsLeader() {
		return ErrNotLeader
	}
	if !s.unsettled {
		return nil
	}
	err := s.apply(ctx, &catalog.NotePositions{}) // a no-op
	s.unsettled = err != nil
	return err
}

// check returns the changes that c would make, or an error if the caller is not allowed to make them. It also
// fails if the catalog would reject c now. Such a command must not be proposed: the catalog might accept it by
// the time it is applied, and its changes would never have been authorised.
func (s *Service) check(ctx context.Context, state *catalog.State, c catalog.Command) ([]catalog.Difference, error) {
	next, r := state.Apply(0, c)
	if update, ok := c.(*catalog.UpdateEnvs); ok && r.Code == fault.SettingChanged {
		// Report a missing right before a failed condition. This lets a client test for the right without
		// changing anything.
		unconditional := *update
		unconditional.Were = nil
		next, _ = state.Apply(0, &unconditional)
	}
	differences := next.Differences(state)
	for _, d := range differences {
		change := rights.Change{Difference: d, Policy: s.Policy, State: state, Guard: s.Guard, Who: auth.CallerOf(ctx)}
		change.OwnsDenial = s.ownsDenial(ctx, d.After.ID)
		if err := change.Check(); err != nil {
			s.audit(ctx, d, err)
			return nil, fault.Wrap(fault.Denied, err)
		}
	}
	if err := s.errorFor(ctx, r); err != nil {
		return nil, err
	}
	for _, d := range differences {
		if err := s.checkArchive(ctx, c, d); err != nil {
			return nil, err
		}
	}
	return differences, s.checkRoom(state, next, differences)
}

// errorFor returns r.Err, but hides the name of a conflicting table that the caller is not allowed to list.
func (s *Service) errorFor(ctx context.Context, r catalog.Result) error {
	if r.Rival != "" && s.Guard.May(auth.CallerOf(ctx), acl.List, r.Rival) != nil {
		r.Hint = strings.ReplaceAll(r.Hint, fmt.Sprintf("the table %q", r.Rival), "another table")
	}
	return r.Err()
}

func (s *Service) audit(ctx context.Context, d catalog.Difference, outcome error) {
	who, table := auth.CallerOf(ctx), d.After.Name
	if d.Before != nil && d.Before.Name != table {
		table = d.Before.Name + "," + table
	}
	call := changeCall
	if isDryRun(ctx) {
		call += " (dry run)"
	}
	s.Guard.Audit(who, auth.Event{
		Remote: who.Address(), Call: call, Table: table, Settings: d.Settings(), Want: acl.Metadata, Err: outcome,
	})
}
