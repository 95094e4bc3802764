package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// This file runs the units of a batch atomically, as a kv.Transaction.

// A limitError means that commands exceed a limit and cannot run as one transaction. Nothing has been
// applied.
type limitError string

func (e limitError) Error() string { return string(e) }

var errManyKeys = limitError(
	fmt.Sprintf("an atomic command, a transaction or a script may use at most %d keys", kv.MaxBatchKeys))

const errTooMuch limitError = "the commands read or change too much data for one transaction"

const errLongValue limitError = "a value is larger than the table's " + setting.MaxValueSize + " allows"

const errUnnamed limitError = "a hash with an empty key or field name is not supported by Arion"

// limitOf returns the error of a transaction or script in which an operation has failed with the limit f.
func limitOf(f object.Fault) error {
	switch f {
	case object.TooLarge:
		return errLongValue
	case object.Unnamed:
		return errUnnamed
	}
	return errTooMuch
}

var errLocked = replyError("ERR " + kv.ErrContended.Error())

// checkKeyCount returns a limitError if a transaction cannot use the given number of keys, and nil otherwise.
func checkKeyCount(keys int) error {
	if keys > kv.MaxBatchKeys {
		return errManyKeys
	}
	return nil
}

func (s *session) asClient() route.Client {
	return route.Client{Who: s.who, Peer: s.peer, Table: s.table(), OnlyTable: s.pinned, Combined: &s.combined}
}

// failureOf converts the result of a transaction to an error. It returns nil if the transaction definitely
// committed, and errConflict if a guard failed. Other failures are returned as a limitError or a replyError.
func (s *session) failureOf(v kv.Verdict, err error) error {
	switch {
	case errors.Is(err, kv.ErrIDTaken):
		return errWithdrawn
	case errors.Is(err, kv.ErrContended):
		return errLocked
	case errors.Is(err, kv.ErrTooLarge):
		return limitError(err.Error())
	case err != nil:
		return replyTo(err, s.errorText(err))
	case v.Status == kv.Unmet:
		return errConflict
	case v.Status != kv.OK:
		return limitOf(v.Fault)
	}
	return nil
}

func isLimit(err error) bool {
	_, is := errors.AsType[limitError](err)
	return is
}

// transact runs transaction t and returns its results. See failureOf for the errors.
func (s *session) transact(t *kv.Transaction) ([]kv.PartResult, error) {
	return s.transactAs(s.asClient(), t)
}

func (s *session) transactAs(client route.Client, t *kv.Transaction) ([]kv.PartResult, error) {
	t.Batch = true
	v, err := s.front.o.Router.Transact(context.Background(), client, t)
	return v.Results, s.failureOf(v, err)
}

// purpose specifies why a transaction is run, which determines how it handles lock contention.
type purpose uint8

const (
	unconditional     purpose = iota
	alone                     // is never merged with other transactions
	sharedByPipeline          // fails with errLocked instead of waiting for a lock
	contendedPipeline         // waits for its keys, and may be merged with other transactions
)

// transact is like batch.run, but applies the operations on all of the batch's keys atomically, in one
// transaction. On error, the batch's units are left unchanged.
func (b *batch) transact(p purpose) error {
	resultBytes, err := b.transactOn(b.units, p)
	if resultBytes > idleBuffer {
		b.onAfford(resultBytes) // too late to reject, but reserving makes other connections free memory
	}
	return err
}

func (b *batch) transactOn(units []*unit, p purpose) (resultBytes int, err error) {
	pipelined := p == sharedByPipeline || p == contendedPipeline
	if err := checkKeyCount(len(units)); err != nil && !pipelined {
		return 0, err
	}
	parts := make([]kv.Part, len(units))
	for i, u := range units {
		parts[i] = kv.Part{HashKey: u.key, Ops: u.ops, Blind: u.call.Needs&acl.Read == 0, Large: u.large}
	}
	var results []kv.PartResult
	t := &kv.Transaction{Parts: parts, Pipeline: pipelined && !b.outweighsLargeExpiry()}
	if p == unconditional || p == contendedPipeline {
		results, err = b.s.front.merger.transact(b.s, t)
	} else {
		client := b.s.asClient().At(units[0].call.Stage)
		client.NoWait = pipelined
		results, err = b.s.transactAs(client, t)
	}
	if err != nil {
		return 0, err
	}
	for i, u := range units {
		u.results, resultBytes = results[i].Results, resultBytes+len(results[i].Results)
	}
	return resultBytes, nil
}

// fail sets the transaction's error on all units of the batch.
func (b *batch) fail(err error) {
	for _, u := range b.units {
		u.fail(err)
	}
}

func (u *unit) fail(err error) {
	u.err, u.unknown = errorReply(err), isUnknown(err)
	if isLimit(err) {
		u.limit = err
	}
}

// atomicAcrossKeys reports whether multi-key commands on the selected table should run atomically.
func (s *session) atomicAcrossKeys() bool {
	t, err := s.selectedTable()
	return err == nil && t.Settings.Redis.Transactions != setting.KeyByKey
}

// runAtomically runs the units of q, a multi-key command that is alone in the batch, atomically. If the command
// exceeds the transaction limits, it is refused or runs key by key; see request.mustBeAtomic.
func (b *batch) runAtomically(q *request) {
	if len(b.units) == 1 {
		b.run()
		return
	}
	p := unconditional
	if !q.op.Write() {
		if b.tryConsistentRead() {
			return
		}
		p = b.s.purposeOfRead()
	}
	switch err := b.transact(p); {
	case err == nil:
	case !isLimit(err):
		b.fail(err)
	case q.mustBeAtomic():
		q.refuse(err)
	case q.op.Write():
		b.run()
	}
}

// tryConsistentRead tries to read the units at one point in time with plain reads, which need no log entry. It
// returns false if one of the keys may have been written since the first read started.
func (b *batch) tryConsistentRead() bool {
	const tries = 2 // the first try often follows the connection's own write too closely
	planned := b.replyBytes.Load()
	for try := range tries {
		if try > 0 {
			time.Sleep(time.Millisecond) // the resolution of route.Result.Unwritten
		}
		began := time.Now()
		b.run()
		took := time.Since(began)
		if slices.ContainsFunc(b.units, func(u *unit) bool { return u.err != "" }) ||
			!slices.ContainsFunc(b.units, func(u *unit) bool { return u.call.Unwritten() <= took }) {
			return true
		}
		b.releaseDownTo(planned) // the memory of the discarded results
	}
	return false
}
