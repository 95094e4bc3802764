package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// rangeParams are the filter parameters that select a contiguous range of sort keys.
var rangeParams = []string{"sort_key_from", "sort_key_below", "sort_key_prefix"}

// deleteRange atomically deletes a range of records under one hash key. The time it takes does not depend on
// the number of records.
func (r *request) deleteRange(ctx context.Context) error {
	if err := cmp.Or(r.refuseBody(), r.checkDeletedRange()); err != nil {
		return err
	}
	s, err := r.selection()
	if err != nil {
		return err
	}
	span := s.Span()
	if span.Empty() {
		return errInvalid.because("the sort key range is empty")
	}
	head := key.AppendStored(nil, s.HashKey, nil)
	m := kv.Mutation{Kind: kv.KindRemoveRange, SortKey: span.Lower[len(head):]}
	if below, within := bytes.CutPrefix(span.Upper, head); within {
		m.Value = below
	}
	id := r.soleWriteID(s.HashKey, string(m.SortKey), string(m.Value))
	txn := &kv.Txn{HashKey: s.HashKey, Then: []kv.Mutation{m}}
	c := route.Call{Op: load.Txn, Needs: acl.Write, Write: txn, ID: id}
	kv.UseLazy(c.Write)
	if err := r.call(ctx, &c); err != nil {
		return err
	}
	if c.Status != kv.OK {
		return errTooLarge.because("the range has too many records for this table to delete atomically, so none were " +
			"deleted; narrow the range, or use arion multi_del_range")
	}
	r.w.WriteHeader(http.StatusNoContent)
	return nil
}

// checkDeletedRange rejects requests that could delete more than intended, such as a record URL whose sort
// key was accidentally omitted.
func (r *request) checkDeletedRange() error {
	switch all, err := r.params.flag("all"); {
	case err != nil:
		return err
	case r.params["hash_key"] == "":
		return errInvalid.because(
			"deleting a range requires a hash_key, which must not be empty; to clear a whole table, use arion clear_data")
	case hasPrecondition(r.http):
		return errInvalid.because("a range delete cannot be conditional, because a range has no version")
	case all == slices.ContainsFunc(rangeParams, r.params.has):
		return errInvalid.because(
			"specify either all=true, to delete every record with this hash key, or at least one of %s",
			strings.Join(rangeParams, ", "))
	}
	return r.params.refuseEmpty(rangeParams)
}
