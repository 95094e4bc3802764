package client

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
)

// A delete that is conditional on its own record is safe to retry, even on servers that do not support write
// IDs.
var opBatchDelIf = opSpec{name: "batch-del-if", class: classWrite, write: true}

// BatchDelIf deletes each of the given records if it passes all checks at the time of the delete. It is
// intended for keys that a scan selected by their values; use the same Pinned handle for the scan and the
// delete. The results and errors are the same as for DeleteWhere.
//
// The checks must not have sort keys. Each must be created by Matches, or have the type BytesEqual,
// ValueContains, ValueHasPrefix or ValueHasPostfix. All of these also work with Apache Pegasus and older
// Arion servers.
func (t *Table) BatchDelIf(ctx context.Context, keys []Key, checks ...Check) (BulkResult, error) {
	return t.batchDelIf(keys, checks)(ctx)
}

// BatchDelIfAsync is the asynchronous version of BatchDelIf.
func (t *Table) BatchDelIfAsync(ctx context.Context, keys []Key, checks ...Check) *Deferred[BulkResult] {
	return writeInBackground(ctx, t, t.batchDelIf(keys, checks))
}

func (t *Table) batchDelIf(keys []Key, checks []Check) bulkCall {
	conditions, err := t.valueConditions(checks)
	if err != nil {
		return failingBulk(err)
	}
	own := make([]query.Key, len(keys))
	for i, k := range cloneKeys(keys) {
		if err := checkKey(opBatchDelIf.name, t.name, k.HashKey, false); err != nil {
			return failingBulk(err)
		}
		own[i] = query.Key(k)
	}
	w := &guardedWriter{t: t.Pinned(), spec: &opBatchDelIf}
	return func(ctx context.Context) (BulkResult, error) {
		defer t.c.work.begin().end()
		var tally query.Tally
		err := tally.WriteEach(ctx, own, func(ctx context.Context, k query.Key) (query.Outcome, error) {
			return w.write(ctx, query.GuardedWrite(k, nil, conditions...))
		})
		return w.result(ctx, &tally, err)
	}
}

// valueConditions converts checks into conditions, copying their operands. It accepts only checks that the
// client can also evaluate locally.
func (t *Table) valueConditions(checks []Check) (conditions []kv.Condition, _ error) {
	op := opBatchDelIf.name
	if len(checks) == 0 {
		return nil, invalid(op, t.name, "no checks were given; use BatchDel to delete unconditionally")
	}
	for _, check := range checks {
		c, err := check.condition(op, t.name)
		switch {
		case err != nil:
			return nil, err
		case len(c.SortKey) > 0:
			return nil, invalid(op, t.name, "a check must not have a sort key, because it applies to every record")
		case c.Test != kv.IfMatch && valueTests[c.Test] == nil:
			return nil, invalid(op, t.name, "unsupported check type %d", check.Type)
		}
		c.Operand = clone(c.Operand)
		conditions = append(conditions, c)
	}
	return conditions, nil
}

var valueTests = map[kv.Test]func(value, operand []byte) bool{
	kv.IfExists:    func(_, _ []byte) bool { return true },
	kv.IfEqual:     bytes.Equal,
	kv.IfContains:  bytes.Contains,
	kv.IfHasPrefix: bytes.HasPrefix,
	kv.IfHasSuffix: bytes.HasSuffix,
}

func passesAll(conditions []kv.Condition, row expr.Row) bool {
	for _, c := range conditions {
		if c.Test == kv.IfMatch {
			filter, err := expr.DecodeFilter(c.Operand)
			if err != nil || !filter.At(time.Now()).Match(row) {
				return false
			}
		} else if !valueTests[c.Test](row.Value, c.Operand) {
			return false
		}
	}
	return true
}

func readsExpiry(c kv.Condition) bool {
	if c.Test != kv.IfMatch {
		return false
	}
	filter, _ := expr.DecodeFilter(c.Operand) // cannot fail: the client has encoded it
	return filter.ReadsExpiry()
}

// deleteByValue is the fallback for servers that reject the conditions or the empty hash key of txn. It reads
// the current value, evaluates the conditions locally, and deletes the record only if it still has that
// value.
func (w *guardedWriter) deleteByValue(ctx context.Context, txn *kv.Txn) (deleted bool, err error) {
	if slices.ContainsFunc(txn.If, readsExpiry) { // an equal value does not imply an equal expiry
		return false, &Error{
			Op: w.spec.name, Table: w.t.name, Partition: -1, Class: code.ClassPermanent, Kind: ErrNotSupported,
			Cause: errors.New("the servers do not support conditions on $expires"),
		}
	}
	row := expr.Row{HashKey: txn.HashKey, SortKey: txn.Then[0].SortKey}
	for {
		row.Value, err = w.t.Get(WithMaxAge(ctx, 0), row.HashKey, row.SortKey)
		if errors.Is(err, ErrNotFound) {
			return false, nil
		}
		if err != nil || !passesAll(txn.If, row) {
			return false, err
		}
		sortKey := base.BlobOf(row.SortKey)
		request := &rrdb.CheckAndMutateRequest{
			HashKey: base.BlobOf(row.HashKey), CheckSortKey: sortKey,
			CheckType: rrdb.CasCheckType(BytesEqual), CheckOperand: base.BlobOf(row.Value),
			MutateList: []*rrdb.Mutate{{Operation: rrdb.MutateOperation_MO_DELETE, SortKey: sortKey, Value: base.BlobOf(nil)}},
		}
		hash := key.Hash(row.HashKey, row.SortKey)
		r, err := prepare(w.t, w.spec, hash, frame.RPCCheckAndMutate, request, decodeCheck).wait(ctx)
		if err != nil || r.Passed {
			return r.Passed, err
		}
	}
}
