package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/key"
)

// A table remembers its wipes and truncations for a while, and cannot tell whether a duplication existed when they were
// made. A full copy carries them to the destination, and the destination's own reject older records. A new duplication
// is therefore refused if either table's rules apply to records of the other.

// A linkedTable is one of the two tables of a duplication.
type linkedTable struct {
	toolapi.Table
	description string
}

// linkedTables returns both tables of a duplication, whose destination has the given number. ok is false if the
// servers report no table numbers, and therefore no rules.
func (a *Admin) linkedTables(
	ctx context.Context, name string, other *Admin, otherName string, into uint64,
) (here, there linkedTable, ok bool, _ error) {
	own, err := tableNumber(ctx, a.c, name)
	here.Table = toolapi.Of(a.c.Table(name)).PinnedTo(own)
	there.Table = toolapi.Of(other.c.Table(otherName)).PinnedTo(into)
	here.description = fmt.Sprintf("table %q in this cluster", name)
	there.description = fmt.Sprintf("table %q in the other cluster", otherName)
	return here, there, own != 0 && into != 0, err
}

// checkEarlierWipes fails if a wipe or truncation of either table of d applies to a live record of the other.
func (a *Admin) checkEarlierWipes(ctx context.Context, d Duplication, other *Admin) error {
	here, there, ok, err := a.linkedTables(ctx, d.Table.Name, other, d.To.Table, d.To.Into)
	if !ok {
		return err
	}
	if err := checkWipesOf(ctx, there, here); err != nil {
		return err
	}
	return checkWipesOf(ctx, here, there)
}

// checkEarlierWipes fails if a new reverse duplication would bring a wipe that deletes local records.
func (h *handover) checkEarlierWipes(ctx context.Context) error {
	here, there, ok, err := h.here.linkedTables(ctx, h.from.Name, h.there, h.to.Table, h.number)
	if !ok {
		return err
	}
	return checkWipesOf(ctx, there, here)
}

// checkWipesOf fails if a wipe or truncation of the first table applies to a live record of the second.
func checkWipesOf(ctx context.Context, wiped, kept linkedTable) error {
	hidden, err := toolapi.Hides(ctx, wiped.DuplicateRules, kept.DuplicateRules, key.AllSlots)
	switch {
	case errors.Is(err, client.ErrDenied):
		return &Failure{Kind: client.ErrDenied, Cause: err,
			What:   "checking for earlier wipes requires the read right on both tables",
			Advice: "grant that right, or drop the other cluster's table and run dup add"}
	case errors.Is(err, client.ErrTimeout):
		return &Failure{Kind: client.ErrTimeout, Cause: err, Why: err.Error(),
			What:   "the check for earlier wipes did not finish, and nothing was changed",
			Advice: "the check may scan both tables; run the command again with a longer --timeout"}
	case hidden:
		return &Failure{Kind: ErrState,
			What: fmt.Sprintf("%s was wiped or truncated earlier, and duplication would apply that to older records of %s",
				wiped.description, kept.description),
			Advice: "remove the duplications between the two tables, drop or rename the table whose records you do not " +
				"need, and run dup add on the other one"}
	}
	return err
}
