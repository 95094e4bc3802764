package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// This file runs the units of a batch at one instant, as a kv.Transaction.

// limitError says why commands cannot be a transaction. Nothing has been applied.
type limitError string

func (e limitError) Error() string { return string(e) }

var (
	errManyKeys   = limitError(fmt.Sprintf("an atomic command, a transaction or a script may use at most %d keys", kv.MaxBatchKeys))
	errBatchLevel = limitError(fmt.Sprintf(
		"atomic operations on more than %d keys need release level %d: upgrade all servers, then run `cluster finalize`",
		kv.MaxTransactionKeys, release.Batches.Level()))
	errLevel = limitError(fmt.Sprintf(
		"atomic operations on several keys need release level %d: upgrade all servers, then run `cluster finalize`",
		release.Transactions.Level()))
)

const errTooMuch limitError = "the commands read or change too much data for one transaction"

var errLocked = replyError("ERR " + kv.ErrContended.Error())

// checkKeyCount returns the limitError for a transaction on that many keys, or nil.
func (s *session) checkKeyCount(keys int) error {
	switch {
	case keys > kv.MaxBatchKeys:
		return errManyKeys
	case keys > kv.MaxTransactionKeys && !s.front.o.Router.Batches():
		return errBatchLevel
	case keys > 1 && !s.front.o.Router.Transacts():
		return errLevel
	}
	return nil
}

func (s *session) asClient() route.Client {
	return route.Client{Who: s.who, Peer: s.peer, Table: s.table(), OnlyTable: s.pinned, Riders: &s.riders}
}

// failureOf returns why a transaction is not known to be done, or nil. That is errConflict for a guard, a limitError
// or a replyError.
func (s *session) failureOf(v kv.Verdict, err error) error {
	switch {
	case errors.Is(err, kv.ErrIDTaken):
		return errWithdrawn
	case errors.Is(err, kv.ErrContended):
		return errLocked
	case errors.Is(err, kv.ErrTooLarge):
		return limitError(err.Error())
	case err != nil:
		return replyError(s.errorText(err))
	case v.Status == kv.Unmet:
		return errConflict
	case v.Status != kv.OK:
		return errTooMuch
	}
	return nil
}

func isLimit(err error) bool {
	_, is := errors.AsType[limitError](err)
	return is
}

func isUnknown(err error) bool { return strings.HasPrefix(err.Error(), errUnknown) }

// transact returns the results of a transaction, or an error as failureOf does.
func (s *session) transact(t *kv.Transaction) ([]kv.PartResult, error) {
	return s.transactAs(s.asClient(), t)
}

func (s *session) transactAs(client route.Client, t *kv.Transaction) ([]kv.PartResult, error) {
	t.Batch = s.front.o.Router.Batches()
	v, err := s.front.o.Router.Transact(context.Background(), client, t)
	return v.Results, s.failureOf(v, err)
}

// purpose is that of a transaction.
type purpose uint8

const (
	unconditional     purpose = iota
	alone                     // it has guards or a large hash, and so joins no convoy
	sharedByPipeline          // it fails with errLocked rather than wait
	contendedPipeline         // it waits for its keys, in a convoy
)

// transact is run for units that must all be applied at one instant, or not at all. An error leaves them as they were.
func (b *batch) transact(p purpose) error {
	resultBytes, err := b.transactOn(b.units, p)
	if resultBytes > idleBuffer {
		b.onAfford(resultBytes) // it is too late to refuse, but others are to make room
	}
	return err
}

func (b *batch) transactOn(units []*unit, p purpose) (resultBytes int, err error) {
	pipelined := p == sharedByPipeline || p == contendedPipeline
	if err := b.s.checkKeyCount(len(units)); err != nil && !pipelined {
		return 0, err
	}
	parts := make([]kv.Part, len(units))
	for i, u := range units {
		parts[i] = kv.Part{HashKey: u.key, Ops: u.ops, Blind: u.call.Needs&acl.Read == 0, Large: u.large}
	}
	var results []kv.PartResult
	t := &kv.Transaction{Parts: parts, Pipeline: pipelined}
	if p == unconditional || p == contendedPipeline {
		results, err = b.s.front.convoys.transact(b.s, t)
	} else {
		client := b.s.asClient()
		client.Hasty = pipelined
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

// fail gives all units the error of their transaction.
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

// atomicAcrossKeys reports whether a command on several keys is to be atomic, if it is within the limits.
func (s *session) atomicAcrossKeys() bool {
	t, err := s.selectedTable()
	return err == nil && t.Settings.Redis.Transactions != setting.KeyByKey && s.front.o.Router.Transacts()
}

// runAtomically is run for the units of one command. Beyond the limits of a transaction it works key by key.
func (b *batch) runAtomically(writes bool) {
	if n := len(b.units); n == 1 || b.s.checkKeyCount(n) != nil {
		b.run()
		return
	}
	if !writes && b.readUndisturbed() {
		return
	}
	switch err := b.transact(unconditional); {
	case err == nil:
	case !isLimit(err):
		b.fail(err)
	case writes:
		b.run()
	}
}

// readUndisturbed reads the units by plain calls, which need no log entry. It reports false if they may have seen
// a part of a transaction. That takes one which has changed a key since the first call began.
func (b *batch) readUndisturbed() bool {
	const tries = 2 // the first often meets the connection's own last transaction
	planned := b.replyBytes.Load()
	for range tries {
		began := time.Now()
		b.run()
		took := time.Since(began)
		if slices.ContainsFunc(b.units, func(u *unit) bool { return u.err != "" }) ||
			!slices.ContainsFunc(b.units, func(u *unit) bool { return u.call.Quiet() <= took }) {
			return true
		}
		b.s.memory.release(int(b.replyBytes.Swap(planned) - planned)) // the next results replace these
	}
	return false
}
