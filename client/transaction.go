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
	// MaxTransactionKeys is the maximum number of hash keys in one Transaction.
	MaxTransactionKeys = kv.MaxTransactionKeys
	// TransactionIDLifetime is how long the servers retain the outcome of a Transaction.
	TransactionIDLifetime = kv.KeepReceiptSec * time.Second
)

// Transaction atomically reads and changes records under several hash keys, provided that all its conditions
// are true:
//
//	r, err := t.Transaction().
//		If(ada, client.IsAtLeast(balance, 10)).
//		Then(ada, client.IncrMutation(balance, -10)).
//		Then(bob, client.IncrMutation(balance, 10)).
//		Commit(ctx)
//
// A Transaction is sent as one request, and is strictly serializable with all other reads and writes of
// records. Use [Table.Transact] if the writes depend on values that must be read first. For a single hash
// key, a [Txn] is cheaper and also supports Else.
//
// A Transaction is not safe for concurrent use. Its methods copy their arguments, and Commit reports the
// first invalid argument. It must not be modified after Commit. Calling Commit again returns the same
// outcome, so build a new Transaction to retry after a failed condition.
type Transaction struct {
	t       *Table
	builder kv.TransactionBuilder
	// conditions and mutated hold the conditions and the keys of the mutations in the caller's order, for use
	// in error messages.
	conditions []ConditionError
	mutated    []Key
	err        error
	// inDoubt is set if the last Commit had an unknown outcome. Only a verdict from the servers can resolve it.
	inDoubt atomic.Bool
}

// TransactionResult is the result of a committed Transaction.
type TransactionResult struct {
	// Records contains the record read by each GetMutation and the record that results from each IncrMutation,
	// in the order in which the mutations were added. A record that does not exist has a nil Value. A record
	// that the transaction itself has written has no Version yet.
	Records []Versioned
	// Repeated is set if an earlier request with the same ID already committed the transaction. The result is
	// then that of the earlier request.
	Repeated bool
	// RecordsLost is set if Records is nil even though the transaction contains reads. This happens only if
	// Repeated is set, because the servers retain at most 16 KiB of results.
	RecordsLost bool
	// Number identifies the transaction's changes in the change feed, where it appears as Change.Transaction.
	// It is 0 for a read-only transaction.
	Number uint64
}

// Transaction starts building a transaction across hash keys, none of which may be empty. It does no I/O.
func (t *Table) Transaction() *Transaction { return &Transaction{t: t} }

// If adds conditions on records under the given hash key. All conditions are evaluated against the records as
// they were before the transaction.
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

// Then adds reads and writes of records under the given hash key. Each mutation sees the effects of the
// mutations before it.
func (x *Transaction) Then(hashKey []byte, mutations ...Mutation) *Transaction {
	hashKey = clone(hashKey)
	for _, m := range mutations {
		m.put.SortKey, m.put.Value = clone(m.put.SortKey), clone(m.put.Value)
		mutation, err := m.mutation(opTransaction.name, x.t.name)
		x.err = cmp.Or(x.err, err)
		x.builder.Do(hashKey, mutation)
		x.mutated = append(x.mutated, Key{hashKey, m.put.SortKey})
	}
	return x
}

// WithID replaces the transaction's random ID with one that the caller chooses, such as a payment number. For
// TransactionIDLifetime, all requests with this ID from the same user to the same table have the same
// outcome, even if that outcome is a failed condition. Reusing the ID for a different transaction fails with
// ErrInvalidArgument. An error other than ErrConditionFailed does not show whether an earlier Transaction
// with the ID was committed. The ID must be 1 to 128 bytes long, and is ignored for a read-only transaction.
func (x *Transaction) WithID(id string) *Transaction {
	if x.builder.ID = id; id == "" {
		x.reject("the id is empty")
	}
	return x
}

// ID returns the transaction's ID, for use with [Table.TransactionOutcome]. A program that needs to find out
// the outcome even after it crashes should store the ID before calling Commit.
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
	// Retries of a transaction stop long before the servers discard its ID.
	opTransaction     = opSpec{name: "transaction", class: classWrite, write: true, ownID: true, longest: TransactionIDLifetime / 2}
	opReadTransaction = opSpec{name: "read-transaction", class: classRead}
	opOutcome         = opSpec{name: "transaction-outcome", class: classWrite}
)

// Commit executes the transaction. If a reply is lost, the client retries with the same ID, so the writes are
// applied only once. If Commit returns an error, nothing was written, unless IsUnknownOutcome is true for the
// error. In that case, call Commit again or [Table.TransactionOutcome] within TransactionIDLifetime.
//
// If a condition is false, the error matches ErrConditionFailed and wraps a *ConditionError. A transaction
// that exceeds the limits fails with ErrTooLarge. Commit fails with ErrNotSupported on Apache Pegasus.
func (x *Transaction) Commit(ctx context.Context) (TransactionResult, error) {
	return x.prepare().wait(ctx)
}

// CommitAsync is the asynchronous version of Commit.
func (x *Transaction) CommitAsync(ctx context.Context) *Deferred[TransactionResult] {
	return x.prepare().async(ctx, x.t.c)
}

func (x *Transaction) prepare() prepared[TransactionResult] {
	if err := cmp.Or(x.err, x.check()); err != nil {
		return prepared[TransactionResult]{err: err}
	}
	spec, id := &opReadTransaction, ""
	if x.builder.Writes() {
		spec, id = &opTransaction, x.ID()
	}
	// Send the request to the leader of the lowest slot, which minimises the number of forwarded steps. The
	// highest slot needs only one step, the commit, while every other slot needs a lock and a roll.
	slot := uint16(key.SlotCount - 1)
	for i := range x.builder.Parts {
		slot = min(slot, x.builder.Parts[i].Slot())
	}
	sent := kv.Transaction{ID: x.builder.ID, Parts: x.builder.Parts}
	request := &arion.TransactRequest{Table: x.t.name, Transaction: sent.AppendTo(nil)}
	whole := &kv.KeyStep{Parts: sent.Parts}
	p := prepare(x.t, spec, key.HashIn(slot), frame.RPCArionTransact, request, x.decode).living(kv.TTLsOf(whole))
	p.op.c.transactionID, p.op.c.maybe = id, x.inDoubt.Load()
	p.op.c.level = whole.ReleaseLevel()
	p.op.then = func(r TransactionResult, err error) {
		x.inDoubt.Store(IsUnknownOutcome(err))
		p.op.d.fire(r, err)
	}
	return p
}

// check validates the transaction by the same rules as the servers, to avoid sending a request that they
// would reject.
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

// failure returns the error for a verdict other than OK. Each ID has only one verdict, so the outcome is
// known even if an earlier attempt received no reply.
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
		part := &x.builder.Parts[v.Part]
		e = c.faulted(v.Fault, part.Do[v.Index-len(part.If)].Value)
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

// decodeVerdict decodes the reply to a transaction, or returns an error if the server rejected the request.
// The verdict shares memory with body.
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

// TransactionOutcome reports whether the caller's transaction with the given ID was committed. The result is
// final: a transaction that is still undecided is cancelled, and a later Commit with its ID fails with
// ErrCanceled.
//
// Call it within TransactionIDLifetime of the first Commit. After that time, the result is false for every
// ID. It fails with ErrCannotTell if the table may not have a record of the outcome, for example if the table
// is a duplicate whose source cluster was lost.
func (t *Table) TransactionOutcome(ctx context.Context, id string) (done bool, err error) {
	return t.outcome(id).wait(ctx)
}

// TransactionOutcomeAsync is the asynchronous version of TransactionOutcome.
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

// unsupportedCause returns a specific explanation for a call that the server does not support, or nil if
// there is none.
func (c *pendingCall) unsupportedCause() error {
	switch c.op {
	case &opTransaction, &opReadTransaction, &opOutcome:
		return errNoTransactions
	}
	return nil
}
