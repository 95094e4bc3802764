package api

import (
	"context"
	"errors"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/meta/catalog"
)

type dryRunKey struct{}

// errWouldChange ends a dry run that has passed all checks.
var errWouldChange = errors.New("the dry run has reached the first change")

// DryRun executes a call of the Service up to its first change, and returns the error with which the call would be
// rejected. A call whose effects do not all go through Service.commit must test isDryRun before it is used here.
func DryRun(ctx context.Context, call func(context.Context) error) error {
	if err := call(context.WithValue(ctx, dryRunKey{}, true)); !errors.Is(err, errWouldChange) {
		return err
	}
	return nil
}

func isDryRun(ctx context.Context) bool { return ctx.Value(dryRunKey{}) != nil }

// stopsBefore reports whether a dry run ends at c. The no-op that settles an unknown outcome changes nothing, and the
// checks that follow depend on it.
func stopsBefore(ctx context.Context, c catalog.Command) bool {
	_, settles := c.(*catalog.NotePositions)
	return isDryRun(ctx) && !settles
}

// tryOnCopy applies c to a copy of the catalog. It returns the catalog's rejection, or else errWouldChange.
func (s *Service) tryOnCopy(c catalog.Command) (catalog.Result, error) {
	state := s.Group.State()
	if err := version.Check(c, state.Settings.ReleaseLevel); err != nil {
		return catalog.Result{}, fault.Wrap(fault.Disabled, err)
	}
	if _, r := state.Apply(0, c); r.Err() != nil {
		return r, r.Err()
	}
	return catalog.Result{}, errWouldChange
}
