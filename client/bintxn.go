package client

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/txn"
)

// The client coordinates a transaction. Its durable state is the monitor, a record derived from the
// transaction's ID that holds the deadline, the digests written and the commit flag.
//
// Before the first write to a record, its digest is added to the monitor (list). This order lets
// the servers find every lock if the client dies. Reads only remember the version they saw.
//
// Commit has three steps. It checks that the records read still have their versions (verify). It
// sets the flag in the monitor, which is the commit point (decide). Finally it rolls the written
// records forward and deletes the monitor (end). A read-only transaction has no monitor and needs
// only the first step.

// BinTxn is a serializable transaction over records of a table of model bins, in any shards. A write
// locks its record until Commit or Abort. Reads lock nothing: that they fit together is known only
// once Commit has succeeded.
type BinTxn struct {
	b       *Bins
	id      uint64
	timeout time.Duration

	deadline uint32                // of the monitor; 0 = not opened
	records  map[string]*txnRecord // by digest
	state    txnState
	doomed   error // of a write whose outcome is unknown: there is nothing definite to commit
}

type txnRecord struct {
	set     string
	version uint64 // to verify; 0 = none
	listed  bool   // in the monitor
}

type txnState uint8

const (
	txnOpen    txnState = iota
	txnInDoubt          // the commit was sent, and there is no answer
	txnCommitted
	txnAborted
)

var errTxnEnded = errors.New(
	"the transaction has already been committed or aborted, or the outcome of its commit is unknown")

// Begin starts a transaction, without I/O. Servers abort it if it is not committed within the timeout
// after its first write: 0 = 10 s, at most 2 min.
func (b *Bins) Begin(timeout time.Duration) *BinTxn {
	return &BinTxn{b: b, id: rand.Uint64() | 1, timeout: timeout, records: map[string]*txnRecord{}}
}

// releaseTimeout bounds the release of locks, which is also tried for a caller that has given up.
const releaseTimeout = 5 * time.Second

// Transact runs f in a transaction and commits it, or aborts it if f fails. After ErrConflict it
// runs f again, until ctx ends.
func (b *Bins) Transact(ctx context.Context, f func(*BinTxn) error) error {
	backoff := retry.Conflicts()
	for {
		t := b.Begin(0)
		err := f(t)
		if err == nil {
			err = t.Commit(ctx)
		} else {
			_ = t.Abort(ctx) // fails only if f has ended the transaction itself
		}
		if !errors.Is(err, ErrConflict) || IsUnknownOutcome(err) || !backoff.Wait(ctx) {
			return err
		}
	}
}

// Get is Bins.Get. It sees the transaction's own writes.
func (t *BinTxn) Get(ctx context.Context, set string, digest []byte) (*BinRecord, error) {
	return t.b.get(ctx, set, digest, t.call)
}

// Operate is Bins.Operate. After a write that got no answer the transaction cannot commit.
func (t *BinTxn) Operate(ctx context.Context, r *BinRecord, ops []bins.Op, w BinWrite) ([]bins.Op, error) {
	return t.b.operate(ctx, r, ops, w, t.call)
}

// call sends a request as part of the transaction and tracks the record's version. A successful
// write whose reply carries no version clears it: the record is now locked and need not be verified
// at commit.
func (t *BinTxn) call(ctx context.Context, op string, m aerospike.Message) (answer aerospike.Message, err error) {
	digest, write := m.Fields.Get(aerospike.FieldDigest), m.Info2 != 0
	if t.state != txnOpen {
		return answer, t.b.failure(op, ErrInvalidArgument, errTxnEnded, false)
	}
	r := t.records[string(digest)]
	if r == nil {
		r = &txnRecord{set: string(m.Fields.Get(aerospike.FieldSet))}
		t.records[string(digest)] = r
	}
	if write && !r.listed {
		if err := t.list(ctx, digest); err != nil {
			return answer, t.settle(err)
		}
		r.listed = true
	}
	m.AddTxn(aerospike.Txn{ID: t.id, Version: r.version, Deadline: t.deadline})
	answer, err = t.b.one(ctx, op, m)
	if told, _ := answer.Fields.Txn(); told.Version != 0 || write && err == nil {
		r.version = told.Version
	}
	return answer, t.settle(err)
}

// settle makes an unknown outcome a known one, by making sure that the transaction never commits.
func (t *BinTxn) settle(err error) error {
	if e, ok := errors.AsType[*Error](err); ok && e.Unknown {
		e.Unknown, t.doomed = false, e
	}
	return err
}

// list adds a record to the monitor, and opens that if need be.
func (t *BinTxn) list(ctx context.Context, digest []byte) error {
	appendBlob := append([]byte{0x92, 1, 0xd9, byte(1 + len(digest)), bins.ParticleBytes}, digest...) // MessagePack: [append, digest]
	ops := []bins.Op{{Code: bins.OpCDTModify, Particle: bins.ParticleBytes, Name: aerospike.MonitorBinDigests, Value: appendBlob}}
	if t.deadline == 0 {
		ops = append(ops, bins.Op{Code: bins.OpWrite, Particle: bins.ParticleInteger, Name: aerospike.MonitorBinID, Value: binary.BigEndian.AppendUint64(nil, t.id)})
	}
	answer, err := t.monitor(ctx, "operate", BinWrite{TTL: max(t.timeout, 0)}, ops...)
	if told, _ := answer.Fields.Txn(); err == nil {
		t.deadline = told.Deadline
	}
	return err
}

func (t *BinTxn) monitor(ctx context.Context, op string, w BinWrite, ops ...bins.Op) (aerospike.Message, error) {
	return t.b.one(ctx, op, t.b.operation(&BinRecord{Set: aerospike.MonitorSet, Digest: aerospike.MonitorDigest(t.id)}, ops, w))
}

// Commit makes all writes take effect. After an error none does, unless IsUnknownOutcome: then it is all
// or none, and to call Commit again within an hour tells which.
//
// If a server fails at this moment, some records may stay locked until the timeout although Commit
// succeeds. Reads outside of transactions see them as they were until then.
func (t *BinTxn) Commit(ctx context.Context) error {
	switch t.state {
	case txnCommitted:
		return nil
	case txnAborted:
		return t.b.failure("commit", ErrInvalidArgument, errTxnEnded, false)
	case txnOpen:
		if err := t.verify(ctx); err != nil {
			t.end(ctx, txnAborted)
			return err
		}
	}
	if t.deadline == 0 {
		t.state = txnCommitted
		return nil
	}
	return t.decide(ctx)
}

// decide writes the commit flag. Any result other than a definite commit or abort leaves the
// transaction in doubt with its locks held, and Commit may be called again.
func (t *BinTxn) decide(ctx context.Context) error {
	answer, err := t.monitor(ctx, "commit", BinWrite{}, bins.Op{Code: bins.OpWrite, Particle: bins.ParticleBool, Name: aerospike.MonitorBinCommit, Value: []byte{1}})
	switch {
	case err == nil || answer.Result == txn.Committed:
		t.end(ctx, txnCommitted)
		return nil
	case answer.Result == txn.Aborted:
		t.end(ctx, txnAborted)
		return err
	}
	// Only the monitor's word allows a roll back from here on.
	t.state = txnInDoubt
	if e, ok := errors.AsType[*Error](err); ok {
		return t.b.failure("commit", e.Kind, e.Cause, true)
	}
	return t.b.failure("commit", ErrUnavailable, err, true)
}

// Abort discards all writes. It fails only after a Commit that has, or may have, succeeded.
func (t *BinTxn) Abort(ctx context.Context) error {
	if t.state == txnOpen {
		t.end(ctx, txnAborted)
	}
	if t.state != txnAborted {
		return t.b.failure("abort", ErrInvalidArgument, errTxnEnded, t.state == txnInDoubt)
	}
	return nil
}

// verify fails if a record has changed since it was read, or if a write had an unknown outcome.
func (t *BinTxn) verify(ctx context.Context) error {
	if t.doomed != nil {
		return t.doomed
	}
	return t.each(ctx, func(r *txnRecord, m *aerospike.Message) bool {
		m.Info1, m.Info4 = aerospike.Info1Read|aerospike.Info1NoBins, aerospike.Info4Verify
		m.AddTxn(aerospike.Txn{Version: r.version})
		return r.version != 0
	})
}

// end releases the locks, then the monitor. What fails is done by the servers at the deadline.
func (t *BinTxn) end(ctx context.Context, state txnState) {
	t.state = state
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()
	err := t.each(ctx, func(r *txnRecord, m *aerospike.Message) bool {
		if m.Info2, m.Info4 = aerospike.Info2Write, aerospike.Info4RollBack; state == txnCommitted {
			m.Info4 = aerospike.Info4RollForward
		}
		m.AddTxn(aerospike.Txn{ID: t.id})
		return r.listed
	})
	if err == nil && t.deadline != 0 {
		_, _ = t.monitor(ctx, "commit", BinWrite{Remove: true})
	}
}

// each sends a request for the records for which fill returns true. It fails if one of them does.
func (t *BinTxn) each(ctx context.Context, fill func(*txnRecord, *aerospike.Message) bool) error {
	var rows []aerospike.Row
	for digest, r := range t.records {
		if m := t.b.about(&BinRecord{Set: r.set, Digest: []byte(digest)}); fill(r, &m) {
			rows = append(rows, aerospike.Row{Index: uint32(len(rows)), Digest: []byte(digest), Message: m})
		}
	}
	for part := range slices.Chunk(rows, txn.MaxWrites) {
		refused, err := t.b.batch(ctx, "commit", part)
		if err != nil {
			return err
		}
		for _, err := range refused {
			return err
		}
	}
	return nil
}
