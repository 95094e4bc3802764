package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
)

const (
	// MaxTransactionKeys is the most hash keys that a Transaction may name.
	MaxTransactionKeys = kv.MaxTransactionKeys
	// TransactionIDLifetime is how long the servers remember the outcome of a Transaction.
	TransactionIDLifetime = kv.KeepReceiptSec * time.Second
)

// Transaction reads and changes records of several hash keys at one instant, if all its conditions hold:
//
//	r, err := t.Transaction().
//		If(ada, client.IsAtLeast(balance, 10)).
//		Then(ada, client.IncrMutation(balance, -10)).
//		Then(bob, client.IncrMutation(balance, 10)).
//		Commit(ctx)
//
// It is one request, and is strictly serializable with all other reads and writes of records. Use [Table.Transact]
// to compute the writes from what was read. For one hash key, a [Txn] is cheaper and also has an Else.
//
// A Transaction belongs to one goroutine. Its methods copy their arguments, and Commit reports the first invalid one.
// It must not be changed after Commit. A further Commit returns the same outcome, so build a new Transaction to try
// a failed condition again.
type Transaction struct {
	t       *Table
	builder kv.TransactionBuilder
	// The conditions and the records of the mutations, in the caller's order, are kept for error messages.
	conditions []ConditionError
	mutated    []Key
	err        error
	named      bool // by WithID, so another program may have used the id
	// inDoubt says that the last Commit had an unknown outcome, which only a verdict can settle.
	inDoubt atomic.Bool
}

// TransactionResult is the result of a Transaction that was done.
type TransactionResult struct {
	// Records has the record of each GetMutation, and the record after each IncrMutation, in the order in which
	// they were added. The Value of a record that does not exist is nil. A record that the transaction itself has
	// written has no Version yet.
	Records []Versioned
	// Repeated says that an earlier request with the same id did the work, and this is its result.
	Repeated bool
	// RecordsLost says that Records is nil although the transaction has reads. It happens only with Repeated,
	// because the servers remember at most 16 KiB of results.
	RecordsLost bool
	// Number is the Change.Transaction of its changes in the feed, or 0 if it only reads.
	Number uint64
}

// Transaction begins a transaction across hash keys, none of which may be empty. It does no I/O.
func (t *Table) Transaction() *Transaction { return &Transaction{t: t} }

// If adds conditions on records of a hash key. All conditions see the records as they were before the transaction.
func (x *Transaction) If(hashKey []byte, checks ...Check) *Transaction {
	hashKey = clone(hashKey)
	for _, c := range checks {
		c.SortKey, c.Operand = clone(c.SortKey), clone(c.Operand)
		condition, err := c.condition(opTransaction.name, x.t.name)
		if x.err = cmp.Or(x.err, err); c.ReturnValue {
			x.reject("a check in a transaction cannot set ReturnValue; use GetMutation to read the record")
		}
		x.builder.If(hashKey, condition)
		x.conditions = append(x.conditions, ConditionError{Index: len(x.conditions), HashKey: hashKey, Check: c})
	}
	return x
}

// Then adds reads and writes of records of a hash key. Each sees what those before it have done.
func (x *Transaction) Then(hashKey []byte, mutations ...Mutation) *Transaction {
	hashKey = clone(hashKey)
	for _, m := range mutations {
		m.put.SortKey, m.put.Value = clone(m.put.SortKey), clone(m.put.Value)
		mutation, err := m.mutation(opTransaction.name, x.t.name)
		x.err = cmp.Or(x.err, err)
		x.builder.Do(hashKey, mutation)
		x.builder.WrittenAs(m.written)
		x.mutated = append(x.mutated, Key{hashKey, m.put.SortKey})
	}
	return x
}

// WithID replaces the random id by the caller's own, such as the number of a payment. For TransactionIDLifetime,
// all requests of one user to this table with this id share one outcome, even a failed condition. Another transaction
// under the same id is ErrInvalidArgument. An error other than ErrConditionFailed says nothing about earlier Transactions with the
// id. The id has 1 to 128 bytes, and is ignored if the transaction only reads.
func (x *Transaction) WithID(id string) *Transaction {
	x.named = true
	if x.builder.ID = id; id == "" {
		x.reject("the id is empty")
	}
	return x
}

// ID returns the id, for [Table.TransactionOutcome]. A program that must learn the outcome even after its own crash
// stores it before Commit.
func (x *Transaction) ID() string {
	if x.builder.ID == "" {
		x.builder.ID = kv.NewTransactionID(x.builder.Parts)
	}
	return x.builder.ID
}

func (x *Transaction) reject(format string, args ...any) {
	x.err = cmp.Or[error](x.err, invalid(opTransaction.name, x.t.name, format, args...))
}

var (
	// The attempts at a transaction end long before the servers forget its id.
	opTransaction     = opSpec{name: "transaction", class: classWrite, write: true, ownID: true, longest: TransactionIDLifetime / 2}
	opReadTransaction = opSpec{name: "read-transaction", class: classRead}
	opOutcome         = opSpec{name: "transaction-outcome", class: classWrite}
)

// Commit runs the transaction. If a reply is lost, the client asks again under the same id, so that the writes are
// applied once. After an error nothing has been written, unless IsUnknownOutcome: then call Commit again, or
// [Table.TransactionOutcome], within TransactionIDLifetime.
//
// If a condition does not hold, the error matches ErrConditionFailed and has a *ConditionError. A transaction beyond
// the limits is ErrTooLarge. Apache Pegasus, older servers and a cluster that is not finalized give ErrNotSupported.
func (x *Transaction) Commit(ctx context.Context) (TransactionResult, error) {
	defer x.t.c.work.begin().end()
	r, err := x.prepare(x.builder.Parts).wait(ctx)
	if e, failed := errors.AsType[*Error](err); failed && e.Code == code.InvalidParameters && x.hasFormerEncoding() {
		return x.prepare(x.builder.PartsAsWritten()).wait(ctx)
	}
	return r, err
}

// hasFormerEncoding reports whether a program of release 0.11 may have sent the transaction with other bytes. The
// servers would then refuse its id as belonging to another transaction.
func (x *Transaction) hasFormerEncoding() bool { return x.named && x.builder.PartsAsWritten() != nil }

// CommitAsync is Commit without waiting.
func (x *Transaction) CommitAsync(ctx context.Context) *Deferred[TransactionResult] {
	if x.hasFormerEncoding() {
		return writeInBackground(ctx, x.t, x.Commit)
	}
	return x.prepare(x.builder.Parts).async(ctx, x.t.c)
}

func (x *Transaction) prepare(parts []kv.Part) prepared[TransactionResult] {
	if err := cmp.Or(x.err, x.check()); err != nil {
		return prepared[TransactionResult]{err: err}
	}
	spec, id := &opReadTransaction, ""
	if x.builder.Writes() {
		spec, id = &opTransaction, x.ID()
	}
	// The highest slot takes one step, the commit, and the others a lock and a roll. So the leader of the lowest
	// slot forwards the fewest steps.
	slot := uint16(key.SlotCount - 1)
	for i := range x.builder.Parts {
		slot = min(slot, x.builder.Parts[i].Slot())
	}
	sent := kv.Transaction{ID: x.builder.ID, Parts: parts}
	request := &arion.TransactRequest{Table: x.t.name, Transaction: sent.AppendTo(nil)}
	p := prepare(x.t, spec, key.HashIn(slot), frame.RPCArionTransact, request, x.decode).living(kv.TTLsOf(&kv.KeyStep{Parts: x.builder.Parts}))
	p.op.c.transactionID, p.op.c.maybe = id, x.inDoubt.Load()
	p.op.then = func(r TransactionResult, err error) {
		if err != nil {
			err = p.op.c.blameLevel(err, (&kv.KeyStep{Parts: x.builder.Parts}).ReleaseLevel())
		}
		x.inDoubt.Store(IsUnknownOutcome(err))
		p.op.d.fire(r, err)
	}
	return p
}

// withoutKeptExpiries turns each ReplaceMutation into a put, and reports whether there was any.
func (x *Transaction) withoutKeptExpiries() (some bool) {
	for _, p := range x.builder.Parts {
		for i := range p.Do {
			some, p.Do[i].KeepExpiry = some || p.Do[i].KeepExpiry, false
		}
	}
	return some
}

// check applies the servers' own rules, so that a request which they would reject is not sent.
func (x *Transaction) check() error {
	err := x.builder.Check()
	if err == nil {
		return nil
	}
	e := invalid(opTransaction.name, x.t.name, "%s", kv.Detail(err))
	if errors.Is(err, kv.ErrTooLarge) {
		e.Kind = ErrTooLarge
	}
	return e
}

func (x *Transaction) decode(c *pendingCall, body []byte) (TransactionResult, error) {
	v, err := decodeVerdict(c, body)
	if err != nil {
		return TransactionResult{}, err
	}
	if v.Status != kv.OK {
		return TransactionResult{}, x.failure(c, &v)
	}
	got, whole := x.builder.Records(&v)
	if !whole && !v.Repeated {
		return TransactionResult{}, c.badDecode(errNoField)
	}
	r := TransactionResult{Repeated: v.Repeated, RecordsLost: !whole}
	if c.op.write {
		r.Number = v.Number
	}
	for _, g := range got {
		var record Versioned
		if g.Exists {
			record = Versioned{Value: append([]byte{}, g.Value...), Version: g.Version, Expires: expiresAt(g.Expire), Written: time.UnixMilli(int64(g.WriteTimeMS))}
		}
		r.Records = append(r.Records, record)
	}
	return r, nil
}

// failure explains a verdict other than OK. An id has one verdict, so the outcome is known even if an earlier attempt
// went unanswered.
func (x *Transaction) failure(c *pendingCall, v *kv.Verdict) error {
	e := c.describe()
	e.Class, e.Kind = code.ClassPermanent, ErrInvalidArgument
	switch condition, mutation := x.builder.FailedCondition(v), x.builder.FailedMutation(v); {
	case v.Status == kv.Late:
		e.Kind, e.Cause = ErrCanceled,
			errors.New("the transaction was cancelled because its outcome was looked up before it committed")
	case v.Status == kv.Unmet && condition >= 0:
		failed := x.conditions[condition]
		failed.Repeated = v.Repeated
		e.Kind, e.Cause = ErrConditionFailed, &failed
	case v.Status == kv.Invalid && v.Fault == object.TooMuch:
		e.Kind = ErrTooLarge
		e.Cause = errors.New("the transaction reads or changes too many bytes, including index entries")
	case v.Status == kv.Invalid && condition >= 0:
		e.Cause = fmt.Errorf("%s, but the value or the operand is not a 64-bit integer", x.conditions[condition].Error())
	case v.Status == kv.Invalid && mutation >= 0 && v.Fault >= object.TooLarge:
		e = c.faulted(v.Fault)
		e.Cause = fmt.Errorf("update of %.64q %.64q: %w", x.mutated[mutation].HashKey, x.mutated[mutation].SortKey, e.Cause)
	case v.Status == kv.Invalid && mutation >= 0:
		k := x.mutated[mutation]
		e.Cause = fmt.Errorf("the value of %.64q %.64q is not a 64-bit integer, or the sum would overflow", k.HashKey,
			k.SortKey)
	default:
		return c.badDecode(fmt.Errorf("unexpected transaction status %v at item %d of part %d", v.Status, v.Index, v.Part))
	}
	return e
}

// decodeVerdict returns a verdict that aliases body, or the reason for which the server has rejected the request.
func decodeVerdict(c *pendingCall, body []byte) (kv.Verdict, error) {
	resp := arion.NewTransactResponse()
	if err := wire.Decode(body, resp); err != nil {
		return kv.Verdict{}, c.badDecode(err)
	}
	if resp.Err == nil {
		return kv.Verdict{}, c.badDecode(errNoField)
	}
	if rejection := resp.Err.Code(); rejection != code.OK {
		e := c.describe()
		e.Code, e.Kind, e.Class = rejection, kindOfCode(rejection, true), code.ClassPermanent
		if e.Cause = c.wrongModel(); e.Cause == nil && resp.Hint != "" {
			e.Cause = errors.New(resp.Hint)
		}
		if c.maybe {
			e.Unknown, e.Class = true, code.ClassUnknownOutcome
		}
		return kv.Verdict{}, e
	}
	if len(resp.Verdict) == 0 && resp.Hint != "" {
		e := c.describe()
		e.Kind, e.Cause, e.Unknown, e.Class = ErrCannotTell, errors.New(resp.Hint), true, code.ClassUnknownOutcome
		return kv.Verdict{}, e
	}
	v, err := kv.DecodeVerdict(resp.Verdict)
	if err != nil {
		return kv.Verdict{}, c.badDecode(err)
	}
	return v, nil
}

// TransactionOutcome reports whether the caller's transaction with this id was done. The answer is final: a
// transaction that has not been decided yet is cancelled, and a Commit with its id then fails with ErrCanceled.
//
// Ask within TransactionIDLifetime of the first Commit. After that time the answer is false for every id.
// If the table may lack the outcome, as a duplicate of a lost cluster does, the error is ErrCannotTell.
func (t *Table) TransactionOutcome(ctx context.Context, id string) (done bool, err error) {
	return t.outcome(id).wait(ctx)
}

// TransactionOutcomeAsync is TransactionOutcome without waiting.
func (t *Table) TransactionOutcomeAsync(ctx context.Context, id string) *Deferred[bool] {
	return t.outcome(id).async(ctx, t.c)
}

func (t *Table) outcome(id string) prepared[bool] {
	if id == "" || len(id) > kv.MaxTransactionIDLen {
		return prepared[bool]{err: invalid(opOutcome.name, t.name, "the id is %d bytes long, but must be 1 to %d bytes",
			len(id), kv.MaxTransactionIDLen)}
	}
	request := &arion.OutcomeRequest{Table: t.name, ID: []byte(id)}
	return prepare(t, &opOutcome, key.HashIn(kv.SlotOfID(id)), frame.RPCArionOutcome, request, func(c *pendingCall, body []byte) (bool, error) {
		v, err := decodeVerdict(c, body)
		return err == nil && v.Status == kv.OK, err
	})
}

var errNoTransactions = errors.New(
	"the server does not support transactions across hash keys: it runs Apache Pegasus or an older Arion release")

// unsupportedCause explains why a server does not know the call, if there is more to say than its name.
func (c *pendingCall) unsupportedCause() error {
	switch c.op {
	case &opTransaction, &opReadTransaction, &opOutcome:
		return errNoTransactions
	}
	return nil
}
