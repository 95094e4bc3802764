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

// Transact runs f and then commits its writes as one [Transaction], provided that nothing f read has changed
// in the meantime. If something has changed, Transact runs f again, so f should have no other side effects.
// After 100 conflicts, Transact fails with ErrConflict. No locks are held while f runs. If the table is
// swapped in the meantime, f runs again on the new table.
//
// If f returns an error, nothing is written and Transact returns that error unchanged. The reads within one
// run of f are not guaranteed to be consistent with each other, so Transact validates them before returning
// the error, and runs f again if they have changed. If the validation itself fails, Transact returns the
// validation's error instead.
//
// Other errors are the same as for [Transaction.Commit]. If the outcome is unknown, use Error.TransactionID
// to look it up.
func (t *Table) Transact(ctx context.Context, f func(tx *Tx) error) error {
	defer t.c.work.begin().end()
	backoff := retry.Conflicts()
	for run := 1; ; run++ {
		pinned := t.Pinned() // record versions are only meaningful within one table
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
		backoff.Wait(ctx) // if ctx is done, the next call reports the error
	}
}

// wasReplaced reports whether err means that nothing was written because the table's name now refers to a
// different table than the one to which t is pinned.
func (t *Table) wasReplaced(err error) bool {
	now := t.route.Current()
	return errors.Is(err, ErrTableReplaced) && !IsUnknownOutcome(err) && now != nil && now.Number != t.pin.number.Load()
}

// TransactAsync is the asynchronous version of Transact. f runs on its own goroutine.
func (t *Table) TransactAsync(ctx context.Context, f func(tx *Tx) error) *Deferred[struct{}] {
	return writeInBackground(ctx, t, mayLinger(func(ctx context.Context) (nothing, error) {
		return nothing{}, t.Transact(ctx, f)
	}))
}

// Tx represents one run of the function passed to [Table.Transact], and is valid only until that function
// returns. Reads go to the servers immediately, while writes are buffered until the commit. A Tx copies the
// keys and values passed to it, and is not safe for concurrent use.
type Tx struct {
	t      *Table       // the pinned handle
	origin *Table       // the handle on which Transact was called
	txn    *Transaction // holds the writes, and one condition for each record that was read
	// seen holds each record as this run last read or wrote it. A record that does not exist has a nil Value.
	seen map[txKey]Versioned
	// computed is the set of records whose values are computed by the commit, and are therefore not known yet.
	computed map[txKey]bool
	checks   []ConditionError // the conditions added by If
	numbered int              // the number of conditions that If and Create have added
	unmet    error            // the error of a Create for a record that this run has already written
	err      error            // see Abort
}

type txKey struct{ hashKey, sortKey string }

// Table returns the table on which the transaction runs. Calls made directly on the table are not part of the
// transaction.
func (tx *Tx) Table() *Table { return tx.origin }

// Get returns the value of a record, or ErrNotFound. It sees the transaction's own writes. Apart from those,
// repeated reads of a record return the same value. Any error other than ErrNotFound aborts the transaction.
func (tx *Tx) Get(ctx context.Context, hashKey, sortKey []byte) ([]byte, error) {
	r, err := tx.GetRecord(ctx, hashKey, sortKey)
	return r.Value, err
}

// GetRecord is like Get, but also returns the record's version and timestamps. For a record that the
// transaction has written, only Value and Expires are set.
func (tx *Tx) GetRecord(ctx context.Context, hashKey, sortKey []byte) (Versioned, error) {
	k := txKey{string(hashKey), string(sortKey)}
	if tx.computed[k] {
		err := invalid(opTransaction.name, tx.t.name,
			"%.64q %.64q cannot be read after an increment or a field update in the same transaction; read the record before changing it", hashKey,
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

// Set writes a value without a TTL. The table's default TTL applies, if it has one.
func (tx *Tx) Set(hashKey, sortKey, value []byte) { tx.SetTTL(hashKey, sortKey, value, 0) }

// Create is like Set, but requires that the record does not exist, taking the transaction's earlier writes
// into account. If the record exists, Transact fails with ErrConditionFailed.
func (tx *Tx) Create(hashKey, sortKey, value []byte) {
	k := txKey{string(hashKey), string(sortKey)}
	switch r, known := tx.seen[k]; {
	case tx.computed[k] || (r.Value != nil && r.Version == 0): // the transaction has already written the record
		failed := &ConditionError{Index: tx.numbered, HashKey: clone(hashKey), Check: IsAbsent(clone(sortKey))}
		tx.unmet = cmp.Or[error](tx.unmet, &Error{
			Op: opTransaction.name, Table: tx.t.name, Partition: -1,
			Class: code.ClassPermanent, Kind: ErrConditionFailed, Cause: failed,
		})
	case known && r.Value == nil: // the transaction deleted the record, or an earlier read already added the condition
		tx.numbered++
	default:
		tx.If(hashKey, IsAbsent(sortKey))
	}
	tx.Set(hashKey, sortKey, value)
}

// SetTTL writes a value that expires after ttl, measured from the commit.
func (tx *Tx) SetTTL(hashKey, sortKey, value []byte, ttl time.Duration) {
	e, err := checkTTL(opTransaction.name, tx.t.name, ttl)
	tx.Abort(err)
	tx.put(hashKey, PutMutation(sortKey, value, ttl), expiresAt(uint32(e.at)))
}

// SetUntil writes a value that expires at the given time. To keep a record's expiry time, pass the Expires
// field that GetRecord returned.
func (tx *Tx) SetUntil(hashKey, sortKey, value []byte, expires time.Time) {
	m, old := PutUntilMutation(sortKey, value, expires), tx.seen[txKey{string(hashKey), string(sortKey)}]
	m.keeps = old.Value != nil && old.Expires.Equal(expires)
	tx.put(hashKey, m, expires)
}

func (tx *Tx) put(hashKey []byte, m Mutation, expires time.Time) {
	tx.replace(hashKey, m, Versioned{Value: append([]byte{}, m.put.Value...), Expires: expires})
}

// replace adds a mutation whose result is known in advance, and records that result for later reads.
func (tx *Tx) replace(hashKey []byte, m Mutation, result Versioned) {
	k := txKey{string(hashKey), string(m.put.SortKey)}
	tx.seen[k] = result
	delete(tx.computed, k)
	tx.txn.Then(hashKey, m)
}

// Del deletes a record. It is not an error if the record does not exist.
func (tx *Tx) Del(hashKey, sortKey []byte) {
	tx.replace(hashKey, DeleteMutation(sortKey), Versioned{})
}

// If adds conditions, which the commit evaluates against the records as they were before the transaction. If
// a condition is false, Transact fails with ErrConditionFailed. Unlike a read, a condition needs no extra
// round trip and cannot cause a conflict.
func (tx *Tx) If(hashKey []byte, checks ...Check) {
	for _, c := range checks {
		c.SortKey, c.Operand = clone(c.SortKey), clone(c.Operand)
		tx.checks = append(tx.checks, ConditionError{Index: tx.numbered, HashKey: clone(hashKey), Check: c})
		tx.numbered++
	}
}

// Incr adds an IncrMutation to the transaction. The sum is computed at commit time, so an increment cannot
// cause a conflict. A later Get of the record in the same transaction fails with ErrInvalidArgument.
func (tx *Tx) Incr(hashKey, sortKey []byte, by int64) { tx.compute(hashKey, IncrMutation(sortKey, by)) }

// Update adds an UpdateMutation to the transaction. As with Incr, the result is computed at commit time and
// cannot be read in the same transaction. If the record does not exist, Transact fails with ErrNotFound.
func (tx *Tx) Update(hashKey, sortKey []byte, actions string, args ...any) {
	tx.compute(hashKey, UpdateMutation(sortKey, actions, args...))
}

// Upsert is like Update, but treats a missing record as the empty object {}.
func (tx *Tx) Upsert(hashKey, sortKey []byte, actions string, args ...any) {
	tx.compute(hashKey, UpsertMutation(sortKey, actions, args...))
}

func (tx *Tx) compute(hashKey []byte, m Mutation) {
	if tx.computed == nil {
		tx.computed = map[txKey]bool{}
	}
	tx.computed[txKey{string(hashKey), string(m.put.SortKey)}] = true
	tx.txn.Then(hashKey, m)
}

// Abort prevents the transaction from writing anything. Transact returns the first error passed to Abort,
// unless the function returns an error of its own. A nil err has no effect.
func (tx *Tx) Abort(err error) { tx.err = cmp.Or(tx.err, err) }

// finish completes one run of the transaction function, given the error that the function returned. If the
// function read a record that has changed since then, the first result identifies that record. Otherwise the
// returned error is the final result of Transact.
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
		case tx.computed == nil || IsUnknownOutcome(result),
			!errors.Is(result, ErrInvalidArgument) && !errors.Is(result, ErrNotFound):
			return nil, result
		}
		// The failed condition or mutation may have been based on a stale read, so validate the reads.
	} else if len(reads) < 2 { // a single read is always consistent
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
	return err
}

// recheck verifies that the records that were read have not changed.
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
