package httpapi

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// resultsJSON is the response body of a batch.
type resultsJSON struct {
	// Failed is the number of operations that failed or whose outcome is unknown. A get that finds no record
	// does not count as failed.
	Failed  int          `json:"failed"`
	Results []resultJSON `json:"results"`
}

// resultJSON is the result of one operation in a batch. Status is the HTTP status that the operation would
// have returned as a separate request.
type resultJSON struct {
	Status int    `json:"status"`
	Code   string `json:"code,omitempty"`
	Error  string `json:"error,omitempty"`
	valueJSON
}

// batch handles a batch request. It validates all operations before it runs any of them.
func (r *request) batch(ctx context.Context) error {
	if has(r.http, "If-Match") || has(r.http, "If-None-Match") {
		return errInvalid.because(
			"a batch does not accept If-Match or If-None-Match headers; set if_version on its operations instead")
	}
	body, err := r.body()
	if err != nil {
		return err
	}
	ops, atomic, err := r.parseBatch(body)
	if err != nil {
		return err
	}
	run := r.runEach
	if atomic {
		run = r.runAtomically
	}
	outcomes, errs := make([]outcome, len(ops)), make([]error, len(ops))
	if err := run(ctx, ops, outcomes, errs); err != nil {
		return err
	}
	answer, status := resultsJSON{Results: make([]resultJSON, 0, len(ops))}, http.StatusOK
	for i, o := range ops {
		answer.Results = append(answer.Results, resultOf(o, &outcomes[i], errs[i], r.form))
		if errs[i] != nil && (o.kind != kv.KindGet || !errors.Is(errs[i], errNoRecord)) {
			answer.Failed, status = answer.Failed+1, http.StatusMultiStatus
		}
	}
	writeList(r.w, status, &answer, &answer.Results)
	return nil
}

// runAtomically runs the operations as a single transaction on one hash key. Nothing is written unless all of
// their conditions hold.
func (r *request) runAtomically(ctx context.Context, ops []*operation, outcomes []outcome, errs []error) error {
	txn := &kv.Txn{HashKey: ops[0].hashKey}
	for _, o := range ops {
		switch {
		case len(o.hashKey) == 0 || !bytes.Equal(o.hashKey, txn.HashKey):
			return errInvalid.because("all operations in an atomic batch must have the same hash key, which must not be " +
				"empty; use POST transaction for multiple hash keys")
		case o.kind == kv.KindPatch:
			return errInvalid.because("an atomic batch cannot contain an update; use a transaction")
		case o.kind == kv.KindAdd:
			return errInvalid.because("an atomic batch cannot contain an increment; use POST transaction")
		}
		for _, c := range o.conditions {
			if err := guard(txn, c); err != nil {
				return err
			}
		}
		txn.Then = append(txn.Then, o.mutations()...)
	}
	c := route.Call{Op: load.Txn, Write: txn, ID: r.writeID(txn.HashKey, 0, 0)}
	switch err := r.call(ctx, &c); {
	case err != nil:
		return err
	case c.Status == kv.Unmet:
		return unmet(txn.If)
	case c.Status != kv.OK:
		return errTooLarge.because("the batch exceeds the read or write limit for one transaction; nothing was written")
	case len(c.Outcome.Got) != kv.CountKind(txn.Then, kv.KindGet):
		return errIDReused
	}
	got, now := c.Outcome.Got, r.nowSec()
	size := 0
	for i := range got {
		size += len(got[i].Value)
	}
	if !r.afford(size) && !txn.Changes() { // a batch that has already written must return its result
		return errNoMemory
	}
	for i, o := range ops {
		switch o.kind {
		case kv.KindGet:
			if outcomes[i] = (outcome{Record: got[0].Record, now: now}); !got[0].Exists {
				errs[i] = errNoRecord
			}
			got = got[1:]
		case kv.KindPut:
			outcomes[i].Version = c.Outcome.Version
		}
	}
	return nil
}

// guard adds condition c to an atomic batch, like kv.TransactionBuilder.Guard. The only writes in an atomic
// batch are puts and deletes, so if the batch has already written the record, its state is known and guard
// evaluates the condition immediately.
func guard(txn *kv.Txn, c kv.Condition) error {
	last := kv.LastChange(txn.Then, c.SortKey)
	if last == nil || c.NamesVersion() {
		txn.If = append(txn.If, c)
		return nil
	}
	row := expr.Row{HashKey: txn.HashKey, SortKey: c.SortKey, Value: last.Value, Absent: last.Kind == kv.KindRemove}
	holds := row.Absent // version 0 means that the record must not exist
	if c.Test == kv.IfMatch {
		filter, err := expr.DecodeFilter(c.Operand)
		if err != nil {
			return err
		}
		if filter.ReadsExpiry() && !row.Absent {
			return errInvalid.because(
				"an atomic batch cannot test $expires of a record that it has written; use POST transaction")
		}
		holds = filter.At(time.Now()).Match(row)
	}
	if !holds {
		return errPrecondition.because(
			"a condition does not hold after an earlier write in the same batch; nothing was written")
	}
	return nil
}

func resultOf(o *operation, out *outcome, err error, f form) resultJSON {
	if err != nil {
		failed := asFailure(err)
		return resultJSON{Status: failed.Status, Code: failed.Code, Error: failed.Message}
	}
	result := resultJSON{Status: http.StatusOK, valueJSON: valueJSON{Version: out.Version}}
	switch {
	case o.kind == kv.KindGet || (o.returns && !out.gone):
		result.setValue(out.Value, f)
		result.TTL = gateway.SecondsLeft(&out.Record, out.now)
	case o.kind == kv.KindAdd:
		result.Value, result.ValueBase64 = textOrBytes(strconv.AppendInt(nil, out.sum, 10), f.base64)
	default:
		result.Status = http.StatusNoContent
	}
	return result
}
