package httpapi

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// changeTime is how long a filtered update or delete runs before it responds with a cursor, which the client
// uses to continue.
const changeTime = 5 * time.Second

// tallyJSON is the response to a filtered update or delete; see query.Tally.
type tallyJSON struct {
	Matched int64  `json:"matched"`
	Changed int64  `json:"changed"`
	Skipped int64  `json:"skipped"`
	Failed  int64  `json:"failed"`
	Unknown int64  `json:"unknown"`
	Index   string `json:"index,omitempty"`
	Cursor  string `json:"cursor,omitempty"`
	// Stopped is true if the error in Code and Error ended the request early. Otherwise they describe the first
	// record that failed.
	Stopped bool   `json:"stopped,omitempty"`
	Code    string `json:"code,omitempty"`
	Error   string `json:"error,omitempty"`

	MayHaveMissed bool `json:"may_have_missed,omitempty"`
}

// updateWhere updates the records that match a filter.
func (r *request) updateWhere(ctx context.Context, s *selection) error {
	text, args, err := r.params.expression("set", "set_args").split()
	if text == "" {
		return cmp.Or(err, errInvalid.because("an update requires the set parameter"))
	}
	update, err := expr.ParseUpdate(text, args...)
	if err != nil {
		return errInvalid.because("set: %v", err)
	}
	return r.changeWhere(ctx, s, update)
}

// deleteWhere deletes the records that match a filter.
func (r *request) deleteWhere(ctx context.Context, s *selection) error {
	return r.changeWhere(ctx, s, nil)
}

func (r *request) changeWhere(ctx context.Context, s *selection, update *expr.Update) error {
	dryRun, err := r.params.flag("dry_run")
	if err := cmp.Or(err, r.checkChange(s)); err != nil {
		return err
	}
	// Exclude the cursor from the fingerprint. A retry may stop at a different position from the first attempt,
	// so the same idempotency key must be valid with any cursor.
	identifying := maps.Clone(r.params)
	delete(identifying, "cursor")
	r.fingerprint = r.fingerprintOf(identifying, nil)
	s.MaxBytes = gateway.MaxPageBytes
	change := query.Change{
		Update: update, DryRun: dryRun, Write: r.writeMatch, WriteBatch: r.writeMatches, Timeout: changeTime,
		Options: s.Options,
	}
	return r.onOneTable(ctx, func(t *route.Description) error {
		tally, err := change.Run(ctx, r.shared().NewShardReader(t, &s.Selection).QueryTable(), s.Query)
		if errors.Is(err, context.DeadlineExceeded) {
			err = errOutOfTime
		}
		if err != nil && tally.Changed+tally.Unknown == 0 {
			return fromQuery(err)
		}
		r.writeTally(tally, fromQuery(err))
		return nil
	})
}

// checkChange rejects a filtered update or delete that could change more records than intended.
func (r *request) checkChange(s *selection) error {
	switch {
	case hasPrecondition(r.http):
		return errInvalid.because("a filtered update or delete takes its condition in the where parameter, not in a header")
	case r.key != "" && s.Limit > 0:
		return errInvalid.because("specify a limit or an %s, not both: a retried request would match additional records",
			idempotencyHeader)
	}
	return r.params.refuseEmpty(filterParams)
}

// writeMatch applies the write for one matching record. Because the request is already under way, throttling
// delays the write instead of rejecting it.
func (r *request) writeMatch(ctx context.Context, txn *kv.Txn) (query.Outcome, error) {
	c := route.Call{Op: load.Txn, Stage: gate.Resumed, Write: txn}
	if r.key != "" {
		c.ID = r.recordID(txn.HashKey, string(txn.Then[0].SortKey))
	}
	err := r.call(ctx, &c)
	switch {
	case err != nil:
		return outcomeAfter(err), err
	case c.Status == kv.OK:
		return query.Changed, nil
	case c.Status == kv.Unmet:
		return query.Skipped, nil
	}
	return query.Rejected, failureOfUpdate(c.Outcome.TxnFault(), txn.Then[0].Value)
}

// writeMatches is like writeMatch for a batch.
func (r *request) writeMatches(ctx context.Context, batch *kv.Batch) ([]query.Result, query.Outcome, error) {
	for i := 0; r.key != "" && i < len(batch.Keys); i++ {
		_, hashKey, sortKey, _ := key.DecodeStored(batch.Keys[i]) // package query has encoded the key
		batch.IDs = append(batch.IDs, r.recordID(hashKey, string(sortKey)))
	}
	c := route.Call{Op: load.Txn, Stage: gate.Resumed, Write: batch}
	if err := r.call(ctx, &c); err != nil {
		if errors.Is(c.Err, kv.ErrInvalid) { // the leader may not have heard of the release level yet
			return nil, query.Rejected, err
		}
		return nil, outcomeAfter(err), err
	}
	explain := func(f object.Fault) error { return failureOfUpdate(f, batch.Update) }
	results := query.ResultsOf(c.Outcome.Results, explain)
	if n := len(results); n > 0 && errors.Is(results[n-1].Err, kv.ErrIDTaken) {
		results[n-1].Err = errKeyReused
	}
	return results, query.Changed, nil
}

func outcomeAfter(err error) query.Outcome {
	switch asFailure(err).Code {
	case errOutcomeUnknown.Code, errInternal.Code:
		return query.Unknown
	case errForbidden.Code, errTooLarge.Code:
		return query.Rejected
	}
	return query.Failed
}

func (r *request) writeTally(t query.Tally, stoppedBy error) {
	answer := tallyJSON{
		Matched: t.Matched, Changed: t.Changed, Skipped: t.Skipped, Failed: t.Failed, Unknown: t.Unknown,
		Index: t.Index, Cursor: t.Cursor, Stopped: stoppedBy != nil, MayHaveMissed: t.MayHaveMissed,
	}
	status := http.StatusOK
	if err := cmp.Or(stoppedBy, t.FirstFailure); err != nil {
		status = http.StatusMultiStatus
		answer.Code, answer.Error = asFailure(err).Code, err.Error()
	}
	writeJSON(r.w, status, answer)
}
