package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
)

// Update describes a change of some fields of a JSON value, in the language of docs/reference/expressions.md:
//
//	client.Update{Set: `status = ?, payments += 1`, Args: []any{"paid"}, If: `status = "open"`}
type Update struct {
	// Set has the actions, which may also remove and append. Each ? in it stands for the next of Args.
	Set  string
	Args []any
	// If, unless it is empty, is a filter that the record must pass. IfArgs are its parameters.
	If     string
	IfArgs []any
	// Create lets a record that does not exist start as {}.
	Create bool
	// Return asks for the record after the update. Otherwise the result has only its Version.
	Return bool
}

var opUpdateFields = opSpec{name: "update", class: classWrite, write: true, once: true}

// Update changes fields of a record at the server, in one atomic step. All other bytes of the value, and the record's
// expiry, stay as they are. The hash key must not be empty.
//
// A record that does not exist is ErrNotFound, and one that fails u.If is ErrConditionFailed. A value that the actions
// do not apply to is ErrInvalidArgument. Apache Pegasus and clusters below release level 9 give ErrNotSupported.
func (t *Table) Update(ctx context.Context, hashKey, sortKey []byte, u Update) (Versioned, error) {
	return t.update(hashKey, sortKey, &u).wait(ctx)
}

// UpdateAsync is Update without waiting.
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
	get := kv.Mutation{Kind: kv.KindGet, SortKey: sortKey}
	txn := kv.Txn{HashKey: hashKey, Then: []kv.Mutation{{Kind: kv.KindPatch, SortKey: sortKey, Value: actions.Encoded()}}}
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
	if len(txn.If) == 2 { // the record tells which has failed
		txn.Else = []kv.Mutation{get}
	}
	return prepareTxn(t, &opUpdateFields, &txn, func(c *pendingCall, body []byte) (Versioned, error) {
		return decodeUpdated(c, body, unmet)
	})
}

// decodeUpdated reads the reply to an Update. unmet describes its condition, if it has one.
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

// UpdateMutation changes fields of a JSON value as [Table.Update] does, but a record that does not exist starts as {}; add
// the check IsPresent to prevent that. It is for a Txn or a Transaction, which fails as a whole if the actions do not apply.
// It returns no record.
func UpdateMutation(sortKey []byte, actions string, args ...any) Mutation {
	u, err := expr.ParseUpdate(actions, args...)
	if err != nil {
		return Mutation{kind: kv.KindPatch, err: err}
	}
	return Mutation{put: Put{SortKey: sortKey, Value: u.Encoded()}, kind: kv.KindPatch, written: u.AsWritten()}
}

// optionalFilter returns an encoded filter, or nil if none is given.
func optionalFilter(text string, args []any) ([]byte, error) {
	if text == "" && len(args) == 0 {
		return nil, nil
	}
	f, err := expr.ParseFilter(text, args...)
	return f.Encoded(), err
}

// faulted returns the error of a mutation that does not apply to its record, so that nothing was written.
func (c *pendingCall) faulted(f object.Fault) *Error {
	reason, tooLarge := kv.ExplainFault(f)
	e := c.describe()
	e.Class, e.Kind, e.Cause = code.ClassPermanent, ErrInvalidArgument, errors.New(reason)
	if tooLarge {
		e.Kind = ErrTooLarge
	}
	return e
}

var errNoExpressions = expressionsNeed(release.Queries.Level())

func expressionsNeed(level int32) error {
	return fmt.Errorf("these expressions need release level %d: upgrade all servers, then run cluster finalize", level)
}

// blameLevel explains the rejection of a write whose expressions need a later release level than the cluster has.
// Its servers call such a write malformed.
func (c *pendingCall) blameLevel(err error, needed int32) error {
	e, ok := errors.AsType[*Error](err)
	tooNew := release.Queries.In(needed) && c.snap != nil && c.snap.Level < needed
	if ok && e.Code == code.InvalidParameters && tooNew && c.wrongModel() == nil &&
		(e.Cause == nil || e.Cause.Error() != kv.Detail(kv.ErrIDReused)) {
		e.Kind, e.Cause = ErrNotSupported, expressionsNeed(needed)
	}
	return err
}
