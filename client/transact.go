package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/retry"
)

// Transact runs f, and then commits its writes as one [Transaction], on the condition that nothing it has read has
// changed since. Otherwise it runs f again, so f should have no other effects. After 100 conflicts the error is
// ErrConflict. No locks are held while f runs. If the table is swapped meanwhile, f runs again on the new one.
//
// If f fails, nothing is written and its error is returned as it is. The reads of a run need not fit together, so
// Transact checks them before it returns such an error, and runs f again if they have changed. If that check fails,
// its error is returned instead.
//
// Other errors are those of [Transaction.Commit]. After an unknown outcome, Error.TransactionID is the id to ask for.
func (t *Table) Transact(ctx context.Context, f func(tx *Tx) error) error {
	defer t.c.work.begin().end()
	backoff := retry.Conflicts()
	for run := 1; ; run++ {
		pinned := t.Pinned() // a version means nothing in another table
		tx := &Tx{t: pinned, origin: t, seen: map[txKey]Versioned{}, txn: pinned.Transaction()}
		conflict, err := tx.finish(ctx, f(tx))
		if pinned != t && pinned.wasReplaced(err) && run < retry.MaxConflicts {
			continue
		}
		if conflict == nil {
			return err
		}
		if run == retry.MaxConflicts {
			return &Error{Op: opTransaction.name, Table: t.name, Partition: -1, Class: code.ClassRetryHere, Kind: ErrConflict,
				Cause: fmt.Errorf("the transaction conflicted with other writes %d times, most recently on %.64q %.64q", run,
					conflict.HashKey, conflict.Check.SortKey)}
		}
		backoff.Wait(ctx) // if ctx has ended, the next call reports it
	}
}

// wasReplaced reports whether err says that the table of this pinned handle has lost its name, with nothing written.
func (t *Table) wasReplaced(err error) bool {
	now := t.route.Current()
	return errors.Is(err, ErrTableReplaced) && !IsUnknownOutcome(err) && now != nil && now.Number != t.pin.number.Load()
}

// TransactAsync is Transact without waiting. f runs on a goroutine of its own.
func (t *Table) TransactAsync(ctx context.Context, f func(tx *Tx) error) *Deferred[struct{}] {
	return writeInBackground(ctx, t, mayLinger(func(ctx context.Context) (nothing, error) {
		return nothing{}, t.Transact(ctx, f)
	}))
}

// Tx is one run of the function of [Table.Transact], and is valid until that returns. It reads from the servers at
// once, and collects the writes for the commit. It belongs to one goroutine, and copies keys and values.
type Tx struct {
	t      *Table       // pinned
	origin *Table       // on which Transact was called
	txn    *Transaction // has a condition for each record read, and the writes
	// seen has the records as this run has read or left them. The Value of a record that does not exist is nil.
	seen map[txKey]Versioned
	// computed has the records whose values only the commit will tell.
	computed map[txKey]bool
	checks   []ConditionError // of If
	numbered int              // the conditions of If and Create so far
	unmet    error            // of a Create that follows a write of its record
	err      error            // see Abort
}

type txKey struct{ hashKey, sortKey string }

// Table returns the table on which the transaction runs. Calls on it are not part of the transaction.
func (tx *Tx) Table() *Table { return tx.origin }

// Get reads a value, or returns ErrNotFound. It sees the transaction's own writes, and otherwise gives the same answer
// each time. Any other error aborts the transaction.
func (tx *Tx) Get(ctx context.Context, hashKey, sortKey []byte) ([]byte, error) {
	r, err := tx.GetRecord(ctx, hashKey, sortKey)
	return r.Value, err
}

// GetRecord is Get with the record's version and times. A record that the transaction has written has only its Value
// and Expires.
func (tx *Tx) GetRecord(ctx context.Context, hashKey, sortKey []byte) (Versioned, error) {
	k := txKey{string(hashKey), string(sortKey)}
	if tx.computed[k] {
		err := invalid(opTransaction.name, tx.t.name,
			"%.64q %.64q cannot be read after an increment or a field update in the same transaction; read it first", hashKey,
			sortKey)
		tx.Abort(err)
		return Versioned{}, err
	}
	r, ok := tx.seen[k]
	if !ok {
		err := checkKey(opTransaction.name, tx.t.name, hashKey, true)
		if err == nil {
			ctx, release := outliveReturn(ctx) // this read is part of a write
			defer release()
			r, err = tx.t.GetRecord(WithMaxAge(ctx, 0), hashKey, sortKey)
		}
		if err != nil && !errors.Is(err, ErrNotFound) {
			tx.Abort(err)
			return Versioned{}, err
		}
		tx.seen[k] = r
		tx.txn.If(hashKey, HasVersion(sortKey, r.Version))
	}
	if r.Value == nil {
		return Versioned{}, &Error{Op: opGet.name, Table: tx.t.name, Partition: -1, Class: code.ClassPermanent, Kind: ErrNotFound}
	}
	r.Value = append([]byte{}, r.Value...)
	return r, nil
}

// Set writes a value that never expires, unless the table has a default TTL.
func (tx *Tx) Set(hashKey, sortKey, value []byte) { tx.SetTTL(hashKey, sortKey, value, 0) }

// Create is Set on the condition that the record does not exist, as the transaction's earlier writes have left it.
// Otherwise Transact ends with ErrConditionFailed.
func (tx *Tx) Create(hashKey, sortKey, value []byte) {
	k := txKey{string(hashKey), string(sortKey)}
	switch r, known := tx.seen[k]; {
	case tx.computed[k] || (r.Value != nil && r.Version == 0): // the transaction has written it
		failed := &ConditionError{Index: tx.numbered, HashKey: clone(hashKey), Check: IsAbsent(clone(sortKey))}
		tx.unmet = cmp.Or[error](tx.unmet, &Error{
			Op: opTransaction.name, Table: tx.t.name, Partition: -1,
			Class: code.ClassPermanent, Kind: ErrConditionFailed, Cause: failed,
		})
	case known && r.Value == nil: // it has deleted the record, or its read is a condition already
		tx.numbered++
	default:
		tx.If(hashKey, IsAbsent(sortKey))
	}
	tx.Set(hashKey, sortKey, value)
}

// SetTTL writes a value that expires after ttl, counted from the commit.
func (tx *Tx) SetTTL(hashKey, sortKey, value []byte, ttl time.Duration) {
	e, err := checkTTL(opTransaction.name, tx.t.name, ttl)
	tx.Abort(err)
	tx.put(hashKey, PutMutation(sortKey, value, ttl), expiresAt(uint32(e.at)))
}

// SetUntil writes a value that expires at a given time. Pass the Expires of GetRecord to keep a record's expiry.
func (tx *Tx) SetUntil(hashKey, sortKey, value []byte, expires time.Time) {
	m, old := PutUntilMutation(sortKey, value, expires), tx.seen[txKey{string(hashKey), string(sortKey)}]
	m.keeps = old.Value != nil && old.Expires.Equal(expires)
	tx.put(hashKey, m, expires)
}

func (tx *Tx) put(hashKey []byte, m Mutation, expires time.Time) {
	tx.replace(hashKey, m, Versioned{Value: append([]byte{}, m.put.Value...), Expires: expires})
}

// replace adds a mutation whose result is known.
func (tx *Tx) replace(hashKey []byte, m Mutation, result Versioned) {
	k := txKey{string(hashKey), string(m.put.SortKey)}
	tx.seen[k] = result
	delete(tx.computed, k)
	tx.txn.Then(hashKey, m)
}

// Del deletes a record; one that does not exist is fine.
func (tx *Tx) Del(hashKey, sortKey []byte) {
	tx.replace(hashKey, DeleteMutation(sortKey), Versioned{})
}

// If adds conditions, which the commit tests on the records as they were before the transaction. If one does not hold,
// Transact ends with ErrConditionFailed. Unlike a read, a condition costs no round trip and causes no conflict.
func (tx *Tx) If(hashKey []byte, checks ...Check) {
	for _, c := range checks {
		c.SortKey, c.Operand = clone(c.SortKey), clone(c.Operand)
		tx.checks = append(tx.checks, ConditionError{Index: tx.numbered, HashKey: clone(hashKey), Check: c})
		tx.numbered++
	}
}

// Incr adds an IncrMutation. The commit computes the sum, so it causes no conflict, and a later Get of the record in
// this transaction is ErrInvalidArgument.
func (tx *Tx) Incr(hashKey, sortKey []byte, by int64) { tx.compute(hashKey, IncrMutation(sortKey, by)) }

// Update adds an UpdateMutation, and is otherwise like Incr.
func (tx *Tx) Update(hashKey, sortKey []byte, actions string, args ...any) {
	tx.compute(hashKey, UpdateMutation(sortKey, actions, args...))
}

func (tx *Tx) compute(hashKey []byte, m Mutation) {
	if tx.computed == nil {
		tx.computed = map[txKey]bool{}
	}
	tx.computed[txKey{string(hashKey), string(m.put.SortKey)}] = true
	tx.txn.Then(hashKey, m)
}

// Abort makes sure that nothing is written. Transact returns the first such err, unless the function returns an error
// of its own. A nil err has no effect.
func (tx *Tx) Abort(err error) { tx.err = cmp.Or(tx.err, err) }

// finish ends a run whose function has returned result. It returns the read that is out of date, or else the result
// of Transact.
func (tx *Tx) finish(ctx context.Context, result error) (conflict *ConditionError, _ error) {
	if tx.err != nil {
		return nil, cmp.Or(result, tx.err)
	}
	reads := tx.txn.conditions
	result = cmp.Or(result, tx.unmet)
	if result == nil && len(tx.txn.mutated)+len(tx.checks) > 0 {
		result = tx.commit(ctx)
		failed, unmet := errors.AsType[*ConditionError](result)
		switch {
		case unmet && failed.Index < len(reads):
			return failed, result
		case unmet:
			failed.Index = tx.checks[failed.Index-len(reads)].Index
		case tx.computed == nil || !errors.Is(result, ErrInvalidArgument) || IsUnknownOutcome(result):
			return nil, result
		}
		// What has failed may have been chosen by a read that is out of date.
	} else if len(reads) < 2 { // a single read is consistent by itself
		return nil, result
	}
	err := tx.recheck(ctx, reads)
	conflict, _ = errors.AsType[*ConditionError](err)
	return conflict, cmp.Or(err, result)
}

func (tx *Tx) commit(ctx context.Context) error {
	x := tx.txn
	for _, c := range tx.checks {
		x.If(c.HashKey, c.Check)
	}
	_, err := x.Commit(ctx)
	e, failed := errors.AsType[*Error](err)
	if failed && e.Code == code.InvalidParameters && !e.Unknown && x.withoutKeptExpiries() { // for an earlier release
		_, err = x.Commit(ctx)
	}
	return err
}

// recheck tests that reads are still current.
func (tx *Tx) recheck(ctx context.Context, reads []ConditionError) error {
	if len(reads) == 0 {
		return nil
	}
	x := tx.t.Transaction()
	for _, c := range reads {
		x.If(c.HashKey, c.Check)
	}
	_, err := x.Commit(ctx)
	return err
}
