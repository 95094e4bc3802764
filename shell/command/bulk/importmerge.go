package bulk

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/transfer"
)

// This file has the targets of --no_overwrite and --merge, which do not replace stored records. Repeating either
// write changes nothing, so these imports can be resumed like any other.

// errNoObject rejects a record that has no fields to merge.
var errNoObject = errors.New("--merge needs a JSON object as the value; --document stores the row as one")

// cannotMerge reports whether r must be rejected with errNoObject.
func (m *importer) cannotMerge(r transfer.Record) bool {
	if !m.options.Merge {
		return false
	}
	document, ok := expr.ParseJSON(r.Value, expr.MaxNesting)
	return !ok || !document.IsObject()
}

// addMissing is the importTarget of --no_overwrite.
func (m *importer) addMissing(ctx context.Context, batch []transfer.Record) (map[int]error, error) {
	pending := make([]*client.Deferred[client.CheckResult], len(batch))
	for i, r := range batch {
		pending[i] = m.table.SetRowIfAbsentAsync(ctx, rowOf(r))
	}
	return awaitWrites(ctx, pending, func(r client.CheckResult) {
		if !r.Passed {
			m.state.Kept++
			m.state.Written--
		}
	})
}

// merge is the importTarget of --merge. Each record is merged atomically.
func (m *importer) merge(ctx context.Context, batch []transfer.Record) (map[int]error, error) {
	pending := make([]*client.Deferred[client.TxnResult], len(batch))
	for i, r := range batch {
		pending[i] = mergeTxn(m.table, r).CommitAsync(ctx)
	}
	return awaitWrites(ctx, pending, func(client.TxnResult) {})
}

// awaitWrites waits for all writes, even after an error, and passes each successful result to done. Its results are
// those of an importTarget.
func awaitWrites[T any](ctx context.Context, pending []*client.Deferred[T], done func(T)) (map[int]error, error) {
	refused := map[int]error{}
	var failure error
	for i, write := range pending {
		switch result, err := write.Wait(ctx); {
		case err == nil:
			done(result)
		case isPermanentRejection(err):
			refused[i] = err
		default:
			failure = cmp.Or(failure, err)
		}
	}
	return refused, failure
}

// mergeTxn returns the transaction that sets the fields of r in the stored record, and its expiry if r has one.
func mergeTxn(t *client.Table, r transfer.Record) *client.Txn {
	document, _ := expr.ParseJSON(r.Value, expr.MaxNesting) // cannotMerge has checked it
	assignments := appendAssignments(nil, nil, document)
	var mutations []client.Mutation
	for some := range slices.Chunk(assignments, expr.MaxTerms) {
		var actions []string
		var names []any
		for _, a := range some {
			actions, names = append(actions, a.action), append(names, a.names...)
		}
		mutations = append(mutations, client.UpsertMutation(r.SortKey, strings.Join(actions, ", "), names...))
	}
	create := client.PutUntilMutation(r.SortKey, r.Value, r.Expires)
	switch {
	case r.Permanent:
		create = client.PutMutation(r.SortKey, r.Value, client.Permanent)
		mutations = append(mutations, client.ExpireMutation(r.SortKey, client.Permanent))
	case !r.Expires.IsZero():
		mutations = append(mutations, client.ExpireAtMutation(r.SortKey, r.Expires))
	}
	if len(assignments) == 0 { // an update cannot create an empty document
		absent := client.Check{SortKey: r.SortKey, Type: client.ValueNotExist}
		return t.Txn(r.HashKey).If(absent).Then(create).Else(mutations...)
	}
	return t.Txn(r.HashKey).Then(mutations...)
}

// An assignment is one action of an update, with the member names that are its parameters.
type assignment struct {
	action string
	names  []any
}

// appendAssignments appends an assignment for each value that is not an object, so that nested objects keep their
// other members. path holds the names of the members that lead to value.
func appendAssignments(all []assignment, path []any, value expr.JSON) []assignment {
	target := "$value" + strings.Repeat("[?]", len(path))
	if !value.IsObject() {
		return append(all, assignment{target + " = " + string(value), slices.Clone(path)})
	}
	before := len(all)
	for name, member := range value.Members() {
		all = appendAssignments(all, append(path, name), member)
	}
	if len(all) == before && len(path) > 0 {
		all = append(all, assignment{target + " = if_not_exists(" + target + ", {})", slices.Concat(path, path)})
	}
	return all
}
