package command

import (
	"context"
	"errors"
	"fmt"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/clustercopy"
)

// The senders prove only that they have sent every change. The target of a one-way duplication may
// have records, deletes and wipes of its own, and the way back would bring those here. So a switch
// compares the two tables before it opens one.

// notEqualError stops a switch whose tables are not known to be equal.
type notEqualError struct {
	cause  error
	denies bool // the local table still denies writes
}

func (e *notEqualError) Error() string { return e.cause.Error() }

// proveEqual compares the drained tables, unless the one there sends to this one already. If they differ
// or cannot be read, it takes back the denial that this run has set. An earlier denial stays, since
// clients may be writing there.
func (h *handover) proveEqual(ctx context.Context, deniedBefore bool) error {
	if h.to.ToPegasus() || h.flagOn(keepLaterFlag) {
		return nil
	}
	var here, there clustercopy.Side
	oneWay := false
	err := h.brief(ctx, func(ctx context.Context) error {
		t, all, err := h.planTakeOver(ctx)
		if err != nil {
			return err
		}
		here = clustercopy.Side{Cluster: h.here, Table: h.from.Name, Bins: h.from.Envs[setting.ModelName] == modelBins}
		there = clustercopy.Side{Cluster: h.there, Table: t.Name, Bins: t.Envs[setting.ModelName] == modelBins}
		now, err := duplicationsOf(&t)
		oneWay = len(all) > len(now)
		return err
	})
	if err != nil || !oneWay {
		return err
	}
	h.say("comparing the two tables, while writes are denied")
	bar := h.progress("records")
	err = clustercopy.Equal(ctx, here, there, func(records int) { bar.add(int64(records), 0) })
	if bar.end(); err == nil || ctx.Err() != nil {
		return err
	}
	if !deniedBefore {
		if undoErr := h.brief(ctx, h.allowWrites); undoErr != nil {
			return errors.Join(err, undoErr)
		}
	}
	return &notEqualError{cause: err, denies: deniedBefore}
}

// allowWrites removes the denial of the switch, and leaves one that an operator has set meanwhile.
func (h *handover) allowWrites(ctx context.Context) error {
	t, err := h.sameTables(ctx)
	if err == nil && t.Envs[setting.DenyClients] == denyWrites {
		_, err = h.here.DelEnvs(ctx, t.Name, setting.DenyClients)
	}
	return err
}

// refuseUnequal tells the user in which state e has left the table, and how to go on.
func (h *handover) refuseUnequal(e *notEqualError) error {
	state := "takes writes again"
	if e.denies {
		state = "denies writes as before (envs del " + setting.DenyClients + " ends that)"
	}
	r := &refusal{code: "TABLES_DIFFER", exit: ExitFailed, what: fmt.Sprintf("nothing was switched, and table %s %s: %v", quoted(h.from.Name), state, e.cause),
		try: "to make them equal: dup rm, drop or rename the table there, dup add; to bring its writes and deletes here: --" + keepLaterFlag}
	if !errors.Is(e.cause, clustercopy.ErrDiffers) {
		r.code, r.exit = "NOT_COMPARED", failureOf(e.cause, h.verb).Exit
		r.try = "the comparison has to scan both tables; --" + keepLaterFlag + " switches without it"
	}
	return r
}
