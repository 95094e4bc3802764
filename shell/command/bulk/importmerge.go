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
		if document, ok := expr.ParseJSON(r.Value, expr.MaxNesting); ok && document.IsObject() {
			pending[i] = m.table.Txn(r.HashKey).Then(mergeMutations(r, document)...).CommitAsync(ctx)
		} else {
			pending[i] = client.Fail[client.TxnResult](errNoObject)
		}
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
		case isPermanentRejection(err), errors.Is(err, errNoObject):
			refused[i] = err
		default:
			failure = cmp.Or(failure, err)
		}
	}
	return refused, failure
}

// mergeMutations returns the mutations that set the fields of document in the record, and its expiry if r has one.
func mergeMutations(r transfer.Record, document expr.JSON) (mutations []client.Mutation) {
	for some := range slices.Chunk(appendAssignments(nil, nil, document), expr.MaxTerms) {
		var actions []string
		var names []any
		for _, a := range some {
			actions, names = append(actions, a.action), append(names, a.names...)
		}
		mutations = append(mutations, client.UpdateMutation(r.SortKey, strings.Join(actions, ", "), names...))
	}
	if !r.Expires.IsZero() {
		mutations = append(mutations, client.ExpireAtMutation(r.SortKey, r.Expires))
	}
	return mutations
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
