package duplicate

import (
	"context"
	"errors"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/toolapi"
)

var errEarlierWipe = stopped("one of the two tables was wiped or truncated earlier, and duplication would apply " +
	"that to older records of the other; run dup rm, drop or rename the table whose records you do not need, and run " +
	"dup add on the other one")

// checkEarlierWipes stops a new duplication if a wipe or truncation of either table applies to a live record of the
// other. The command dup add makes the same check and refuses, but a duplication can also be added in other ways.
func (s *sending) checkEarlierWipes(ctx context.Context) error {
	own := s.Source.Slots()
	here := func(_ context.Context, _ uint16, rules, from []byte) (d toolapi.Duplicated, err error) {
		d.Slots = own
		if len(rules) == 0 {
			d.Rules, err = s.Source.CopiedRules()
		} else {
			d.Hidden, d.Next, err = s.Source.HiddenBy(rules, from)
		}
		return d, err
	}
	hidden, err := toolapi.Hides(ctx, s.to.DuplicateRules, here, own)
	if err == nil && !hidden {
		hidden, err = toolapi.Hides(ctx, here, s.to.DuplicateRules, own)
	}
	switch {
	case errors.Is(err, client.ErrDenied):
		return stopped("checking for earlier wipes requires the read right on the destination table; grant it to the " +
			"duplication's certificate, or run dup rm and dup add")
	case hidden:
		return errEarlierWipe
	}
	return err
}
