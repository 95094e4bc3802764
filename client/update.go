package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/object"
)

// Update describes a change to some fields of a JSON value, in the language of docs/reference/expressions.md:
//
//	client.Update{Set: `status = ?, payments += 1`, Args: []any{"paid"}, If: `status = "open"`}
type Update struct {
	// Set contains the update actions, which can set, remove and append to fields. Each ? placeholder is
	// replaced by the next element of Args.
	Set  string
	Args []any
	// If is an optional filter that the record must match. IfArgs contains the values for its placeholders.
	If     string
	IfArgs []any
	// Create treats a missing record as the empty object {} instead of failing.
	Create bool
	// CreateTTL is the TTL of the record if the update creates it; see Mutation.WithCreateTTL. It requires Create.
	CreateTTL time.Duration
	// Return requests the updated record. Without it, the result contains only the Version. The result is the zero
	// Versioned if no record is left, because the update has set $expires to a past time.
	Return bool
}

var opUpdateFields = opSpec{name: "update", class: classWrite, write: true, once: true}

// Update atomically changes fields of a record on the server. The rest of the value is preserved byte for
// byte, and so is the record's expiry time, unless the update changes $expires. The hash key must not be empty.
//
// Update fails with ErrNotFound if the record does not exist, with ErrConditionFailed if the record does not
// match u.If, and with ErrInvalidArgument if the actions cannot be applied to the value. It fails with
// ErrNotSupported on Apache Pegasus.
func (t *Table) Update(ctx context.Context, hashKey, sortKey []byte, u Update) (Versioned, error) {
	return t.update(hashKey, sortKey, &u).wait(ctx)
}

// UpdateAsync is the asynchronous version of Update.
func (t *Table) UpdateAsync(ctx context.Context, hashKey, sortKey []byte, u Update) *Deferred[Versioned] {
	return t.update(hashKey, sortKey, &u).async(ctx, t.c)
}

func (t *Table) update(hashKey, sortKey []byte, u *Update) prepared[Versioned] {
	if err := checkKey(opUpdateFields.name, t.name, hashKey, true); err != nil {
		return prepared[Versioned]{err: err}
	}
	actions, err := expr.ParseUpdate(u.Set, u.Args...)
	if err != nil {
		return prepared[Versioned]{err: invalid(opUpdateFields.name, t.name, "%w", err)}
	}
	filter, err := optionalFilter(u.If, u.IfArgs)
	if err != nil {
		return prepared[Versioned]{err: invalid(opUpdateFields.name, t.name, "condition: %w", err)}
	}
	if u.CreateTTL != 0 && !u.Create {
		return prepared[Versioned]{err: invalid(opUpdateFields.name, t.name, "CreateTTL requires Create")}
	}
	change := patchOf(sortKey, actions).WithCreateTTL(u.CreateTTL)
	patch, err := change.mutation(opUpdateFields.name, t.name)
	if err != nil {
		return prepared[Versioned]{err: err}
	}
	get := kv.Mutation{Kind: kv.KindGet, SortKey: sortKey}
	txn := kv.Txn{HashKey: hashKey, Then: []kv.Mutation{patch}}
	if u.Return {
		txn.Then = append(txn.Then, get)
	}
	if !u.Create {
		txn.If = append(txn.If, kv.Condition{Test: kv.IfExists, SortKey: sortKey})
	}
	var unmet *ConditionError
	if filter != nil {
		txn.If = append(txn.If, kv.Condition{Test: kv.IfMatch, SortKey: sortKey, Operand: filter})
		unmet = &ConditionError{HashKey: clone(hashKey), Check: Check{SortKey: clone(sortKey), Type: filterMatch, Operand: filter}}
	}
	if len(txn.If) == 2 { // read the record, to find out which of the two conditions failed
		txn.Else = []kv.Mutation{get}
	}
	return prepareTxn(t, &opUpdateFields, &txn, func(c *pendingCall, body []byte) (Versioned, error) {
		return decodeUpdated(c, body, unmet)
	})
}

// decodeUpdated decodes the reply to an Update. The last argument is the error to report if the record does not
// match the update's filter. It is nil if the update has no filter.
func decodeUpdated(c *pendingCall, body []byte, unmet *ConditionError) (Versioned, error) {
	r, err := decodeTxn(c, body)
	switch {
	case err != nil:
		return Versioned{}, err
	case r.Held && len(r.Records) > 0:
		return r.Records[0], nil
	case r.Held:
		return Versioned{Version: r.Version}, nil
	}
	e := c.describe()
	e.Class, e.Kind = code.ClassPermanent, ErrNotFound
	if unmet != nil && (len(r.Records) == 0 || r.Records[0].Value != nil) {
		e.Kind, e.Cause = ErrConditionFailed, unmet
	}
	return Versioned{}, e
}

// UpdateMutation returns a mutation for a Txn or a Transaction that changes fields of a JSON value. It works
// like [Table.Update], except that a missing record is treated as {}; add an IsPresent check to prevent that.
// If the actions cannot be applied, the whole transaction fails. The mutation does not return the record.
func UpdateMutation(sortKey []byte, actions string, args ...any) Mutation {
	u, err := expr.ParseUpdate(actions, args...)
	if err != nil {
		return Mutation{kind: kv.KindPatch, err: fmt.Errorf("update: %w", err)}
	}
	return patchOf(sortKey, u)
}

func patchOf(sortKey []byte, u *expr.Update) Mutation {
	return Mutation{put: Put{SortKey: sortKey, Value: u.Encoded()}, kind: kv.KindPatch}
}

// optionalFilter parses and encodes a filter. It returns nil if no filter is given.
func optionalFilter(text string, args []any) ([]byte, error) {
	if text == "" && len(args) == 0 {
		return nil, nil
	}
	f, err := expr.ParseFilter(text, args...)
	return f.Encoded(), err
}

// faulted returns the error for a mutation that could not be applied to its record. Nothing was written in
// that case.
func (c *pendingCall) faulted(f object.Fault, updates ...[]byte) *Error {
	reason, tooLarge := kv.ExplainFault(f, updates...)
	e := c.describe()
	e.Class, e.Kind, e.Cause = code.ClassPermanent, ErrInvalidArgument, errors.New(reason)
	if tooLarge {
		e.Kind = ErrTooLarge
	}
	return e
}
