package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// Swap describes an exchange of two tables.
type Swap = ops.Swap

const (
	// swapTimeout is the maximum time to wait for a swap to be confirmed. It is longer than the time needed to
	// detect a dead server.
	swapTimeout = time.Minute
	swapPause   = 100 * time.Millisecond
)

// SwapTables atomically exchanges the names of two tables, together with the settings that belong to a name,
// such as the Redis database number. Once it has returned nil, no new request in any protocol can reach a
// table by its former name, number or ID. It is equivalent to PlanSwap followed by ApplySwap.
//
// Calling it a second time swaps the tables back. If the outcome is unknown or the error is ErrUnfinished,
// retry by passing the returned Swap to ApplySwap instead.
func (a *Admin) SwapTables(ctx context.Context, first, second string) (Swap, error) {
	plan, err := a.PlanSwap(ctx, first, second)
	if err != nil {
		return Swap{}, err
	}
	return a.ApplySwap(ctx, plan)
}

// PlanSwap describes the effect of swapping two tables, or returns the error that the swap would fail with.
// It makes no changes.
func (a *Admin) PlanSwap(ctx context.Context, first, second string) (Swap, error) {
	plan, err := Call(ctx, a, metacmd.TableSwapPlan, first, second)
	if err != nil {
		return Swap{}, err
	}
	for i, name := range plan.Names {
		plan.Notes = append(plan.Notes, a.incomingNotes(ctx, name)...)
		plan.Notes = append(plan.Notes, a.indexNotes(ctx, name)...)
		plan.Notes = append(plan.Notes, a.lostIndexNotes(ctx, name, plan.Names[1-i])...)
	}
	return plan, nil
}

// indexNotes returns warnings about a table's indexes that are not ready, and would therefore reject queries
// after the swap.
func (a *Admin) indexNotes(ctx context.Context, table string) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout()/8)
	defer cancel()
	t, err := a.GetTable(ctx, table)
	if errors.Is(err, client.ErrTableNotFound) { // the swap itself will report the missing table
		return nil
	}
	if err != nil {
		return []string{fmt.Sprintf("cannot determine whether the indexes of %s are ready: %v", table, err)}
	}
	for _, j := range a.indexJobs(ctx, []Table{t}) {
		state := cmp.Or(j.Left, fmt.Sprintf("%d %% built", j.Percent))
		notes = append(notes, fmt.Sprintf("queries that need the index %s will fail until it is ready (%s)", j.Object, state))
	}
	return notes
}

// lostIndexNotes returns warnings about the indexes that a table has and its replacement lacks.
func (a *Admin) lostIndexNotes(ctx context.Context, table, successor string) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout()/8)
	defer cancel()
	before, beforeErr := a.Indexes(ctx, table)
	after, afterErr := a.Indexes(ctx, successor)
	if cmp.Or(beforeErr, afterErr) != nil { // indexNotes reports the error
		return nil
	}
	for _, x := range before {
		same := func(y Index) bool {
			return x.Name == y.Name && x.SortKeyPrefix == y.SortKeyPrefix && slices.Equal(x.Paths, y.Paths)
		}
		if !slices.ContainsFunc(after, same) {
			notes = append(notes, fmt.Sprintf("%s will lose the index %s, so queries that need it will fail", table, x.Name))
		}
	}
	return notes
}

// incomingNotes returns a warning if a table is the destination of a duplication. The catalog does not record
// incoming duplications, so incomingNotes queries the table's shards. If the shards do not respond, the result
// is also only a warning, because it must remain possible to swap out a broken table.
func (a *Admin) incomingNotes(ctx context.Context, table string) []string {
	const effect = "the duplication will stop unless the new table is empty; see dup ls on the source cluster"
	ctx, cancel := context.WithTimeout(ctx, a.timeout()/4)
	defer cancel()
	notes := arrivalNotes{table: a.c.Table(table)}
	from, to := txn.ProgressNotes()
	switch err := notes.read(ctx, from, to); {
	case err != nil:
		return []string{fmt.Sprintf("cannot determine whether %s receives a duplication (%v); if it does, %s", table, err,
			effect)}
	case notes.HasSenders():
		return []string{fmt.Sprintf("%s has received a duplication within the last week: %s", table, effect)}
	}
	return nil
}

// ApplySwap performs the swap identified by the plan's Names and Token. It does nothing if that swap has
// already been made, so it is safe to repeat. It spends up to a minute retrying after a lost reply and
// waiting for the replica servers to confirm. ErrUnfinished means that the tables were swapped, but the
// servers in Swap.Unconfirmed may not have received the change yet.
func (a *Admin) ApplySwap(ctx context.Context, plan Swap) (Swap, error) {
	ctx, cancel := context.WithTimeout(ctx, swapTimeout)
	defer cancel()
	var pending error // the outcome of earlier attempts, which a later failure must not hide
	for {
		swap, err := Call(ctx, a, metacmd.TableSwap, plan.Names[0], plan.Names[1], plan.Token)
		if plan.Notes != nil { // the plan's notes are more complete than the meta servers' notes
			swap.Notes = plan.Notes
		}
		switch {
		case err == nil && len(swap.Unconfirmed) == 0:
			return swap, nil
		case err == nil:
			plan = swap
			pending = failure(ErrUnfinished, "the tables were swapped, but these servers have not confirmed the swap, and "+
				"may still serve the tables under their former names if they are running: %s", strings.Join(swap.Unconfirmed, ", "))
		case pending == nil && !IsUnknownOutcome(err):
			return plan, err
		case pending == nil:
			pending = err
		case refusesSwap(err):
			return plan, fmt.Errorf("%w; a retry was rejected: %s", pending, err.Error())
		}
		if sleep(ctx, swapPause) != nil {
			return plan, pending
		}
	}
}

// refusesSwap reports whether the meta leader has rejected the swap for a reason that retrying will not fix.
func refusesSwap(err error) bool {
	_, refused := errors.AsType[*Refusal](err)
	return refused && !IsUnknownOutcome(err) && !errors.Is(err, ErrNotReady)
}
