package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/route"
)

// committedJSON is the response to a committed transaction.
type committedJSON struct {
	// Results has one entry per operation. It is omitted only if the server has no memory for the results, or
	// if Repeated is set and the original results were too large to store.
	Results  []resultJSON `json:"results,omitzero"`
	Repeated bool         `json:"repeated,omitempty"`
	// Transaction is the hexadecimal number that identifies this transaction's changes in the change feed.
	Transaction string `json:"transaction,omitempty"`
}

// doneJSON is the response to a request for a transaction's outcome.
type doneJSON struct {
	Done bool `json:"done"`
}

// transaction handles a transaction, which atomically evaluates conditions and runs operations across
// multiple hash keys.
func (r *request) transaction(ctx context.Context) error {
	if has(r.http, "If-Match") || has(r.http, "If-None-Match") {
		return errInvalid.because("a transaction's conditions must be in the body, not in headers")
	}
	body, err := r.body()
	if err != nil {
		return err
	}
	t, err := r.parseTransaction(body)
	if err != nil {
		return err
	}
	if t.ID = cmp.Or(t.ID, r.key); r.key != "" && t.ID != r.key {
		return errInvalid.because("the id in the body differs from the %s; specify only one of them", idempotencyHeader)
	}
	if t.ID == "" && t.Writes() { // the client needs an ID to resolve an unknown outcome
		t.ID = kv.NewTransactionID(t.Parts)
	}
	ctx, cancel := context.WithTimeout(ctx, gateway.CallTimeout)
	defer cancel()
	v, err := r.router.Transact(ctx, r.client(), &t.Transaction)
	if r.key != "" && errors.Is(err, kv.ErrIDReused) {
		return errKeyReused
	}
	if errors.Is(err, kv.ErrInvalid) { // the cluster's release level may be too low
		return r.failureOf(&route.Call{Write: &kv.KeyStep{Parts: t.Parts}, Result: route.Result{Err: err}})
	}
	if err != nil {
		return fromCoordinator(err, &t.Transaction)
	}
	if v.Status != kv.OK {
		return t.failure(&v)
	}
	return r.replyCommitted(t, &v)
}

func (r *request) replyCommitted(t *transaction, v *kv.Verdict) error {
	reply, size := committedJSON{Repeated: v.Repeated}, 0
	if t.Writes() {
		reply.Transaction = strconv.FormatUint(v.Number, 16)
	}
	for i := range v.Results {
		size += v.Results[i].Size()
	}
	if records, whole := t.Records(v); whole && r.afford(size) {
		reply.Results = t.results(records, r.nowSec(), r.form)
	} else if !t.Writes() {
		return errUnavailable.because("the server has no memory available for the response; try again")
	}
	writeList(r.w, http.StatusOK, &reply, &reply.Results)
	return nil
}

// results returns one result for each operation. records holds the records that the operations returned, in
// order.
func (t *transaction) results(records []kv.Got, now uint32, f form) (results []resultJSON) {
	for _, o := range t.operations {
		out := outcome{now: now}
		var err error
		if o.kind == kv.KindGet || o.kind == kv.KindAdd || o.returns {
			o.take(&records[0], &out)
			records = records[1:]
		}
		if o.kind == kv.KindGet && out.gone {
			err = errNoRecord
		}
		results = append(results, resultOf(o, &out, err, f))
	}
	return results
}

// failure converts a verdict other than OK to an error. Where possible, the error points to the condition or
// operation in the request body that caused it.
func (t *transaction) failure(v *kv.Verdict) error {
	switch {
	case v.Status == kv.Late:
		return errCancelled
	case v.Status == kv.Invalid && v.Fault == object.TooMuch:
		return errTooLarge.because(
			"the transaction reads or changes too many bytes, including index entries; nothing was written")
	}
	f := errNotANumber
	if i := t.FailedCondition(v); i >= 0 {
		f.At, f.Message = t.conditionAt[i],
			"the value is not a 64-bit decimal integer, so it cannot be compared; nothing was written"
	} else if i := t.FailedMutation(v); i >= 0 {
		if o := t.operations[t.operationOf[i]]; o.kind == kv.KindPatch {
			f = failureOfUpdate(v.Fault, o.value)
		}
		f.At = fmt.Sprint("/operations/", t.operationOf[i])
	}
	if v.Status == kv.Unmet {
		f.Status, f.Code, f.Message = errPrecondition.Status, errPrecondition.Code, "a condition does not hold, so nothing was written"
	}
	if v.Repeated {
		f.Message += "; this is the stored outcome of an earlier request, so use a different id to try again"
	}
	return f
}

// transactionOutcome reports whether the transaction with the given ID was committed. The endpoint uses POST
// instead of GET, because it also cancels the transaction if it was not committed.
func (r *request) transactionOutcome(ctx context.Context) error {
	if err := r.refuseBody(); err != nil {
		return err
	}
	id := r.params["id"]
	if err := checkTransactionID(id); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, gateway.CallTimeout)
	defer cancel()
	v, err := r.router.TransactionOutcome(ctx, r.client(), id)
	if err != nil {
		return fromCoordinator(err, &kv.Transaction{})
	}
	writeJSON(r.w, http.StatusOK, doneJSON{v.Status == kv.OK})
	return nil
}

func (r *request) client() route.Client {
	return route.Client{Who: r.who, Peer: r.http.RemoteAddr, Table: route.Named(r.table), OnlyTable: r.tableID}
}

// fromCoordinator converts an error that prevented transaction t from reaching a verdict to an HTTP failure.
func fromCoordinator(err error, t *kv.Transaction) error {
	switch {
	case errors.Is(err, kv.ErrCannotTell):
		f := errOutcomeUnknown
		f.ID = t.ID
		return f.because("%s", kv.Detail(err))
	case errors.Is(err, kv.ErrTimeout) && t.Writes():
		f := errOutcomeUnknown
		f.ID = t.ID
		return f.because(
			"the transaction may or may not have been committed; send it again with this id, or request its outcome: %v", err)
	case errors.Is(err, kv.ErrTimeout):
		return errUnavailable.because("%v", err)
	}
	return fromGate(err)
}
