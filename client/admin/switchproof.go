package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/arionkv/arion/kv/setting"
)

// The senders' reports prove only that every change has been sent. The destination of a one-way duplication
// may also have its own writes, deletes and wipes, which a reverse duplication would copy to this cluster. A
// switchover therefore compares the two tables before it sets up a reverse duplication.

// proveEqual compares the local table with the destination table after all changes have been sent. It skips the
// comparison if the destination table is already duplicated back to this cluster.
//
// If the tables differ or cannot be read, proveEqual allows writes to the local table again. The exception is a
// table that already denied writes before this switchover attempt. Such a table keeps denying writes, because
// clients may be writing to the other cluster.
func (h *handover) proveEqual(ctx context.Context, deniedBefore bool) error {
	if h.to.ToPegasus() || h.KeepLaterWrites {
		return nil
	}
	var there Table
	err := h.here.step(ctx, func(ctx context.Context) (err error) {
		there, _, err = h.planTakeOver(ctx)
		return err
	})
	if err != nil || !h.addsWayBack {
		return err
	}
	h.here.say("comparing the two tables while writes are denied")
	if err = h.compare(ctx, there); err == nil || ctx.Err() != nil {
		return err
	}
	state := "still denies writes (run envs del " + setting.DenyClients + " to allow them)"
	if !deniedBefore {
		if undoErr := h.here.step(ctx, h.allowWrites); undoErr != nil {
			// drop the error's kind, which would imply that writes are accepted
			return errors.Join(errors.New(err.Error()), undoErr)
		}
		state = "accepts writes again"
	}
	f := &Failure{Kind: ErrTablesDiffer, What: fmt.Sprintf("nothing was switched, and table %q %s: %v", h.from.Name, state, err), Cause: err,
		Advice: "to make the tables equal, run dup rm, drop or rename the other cluster's table, and run dup add; to " +
			"copy that table's writes and deletes to this cluster, use --keep_later_writes"}
	if !errors.Is(err, ErrTablesDiffer) {
		f.Kind, f.Advice = ErrNotCompared,
			"the comparison has to scan both tables; use --keep_later_writes to switch without it"
	}
	return f
}

func (h *handover) compare(ctx context.Context, there Table) error {
	c, err := h.here.CompareTables(ctx, h.from, h.there, there, CompareOptions{Read: func(_ context.Context, records int) error {
		if h.Compared != nil {
			h.Compared(records)
		}
		return nil
	}})
	switch {
	case err != nil || c.Equal:
		return err
	case c.Records != c.OtherRecords:
		return fmt.Errorf("%w: %d records in this cluster and %d in the other", ErrTablesDiffer, c.Records, c.OtherRecords)
	}
	return fmt.Errorf("%w: both tables have %d records, but some keys, values or expiry times differ", ErrTablesDiffer,
		c.Records)
}

// allowWrites removes the deny rule that the switchover set. It keeps any different rule that an operator has
// set in the meantime.
func (h *handover) allowWrites(ctx context.Context) error {
	t, err := h.sameTables(ctx)
	if err == nil && t.Envs[setting.DenyClients] == denyWrites {
		err = h.here.replaceEnvOf(ctx, &t, setting.DenyClients, "")
	}
	return err
}

// confirmDenial sets the rule that denies writes to the local table a second time, after a switchover has
// finished. Until the rule is set again, the user who ran the switchover can remove it even if
// meta.protect_controls is enabled.
func (h *handover) confirmDenial(ctx context.Context) error {
	if who, err := h.here.WhoAmI(ctx); err == nil && !who.Checked {
		return nil
	}
	return h.here.replaceEnv(ctx, h.from.Name, &h.from.ID, setting.DenyClients, denyWrites, denyWrites)
}
