package client

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
)

// Txn reads and changes records of one hash key in one atomic step:
//
//	r, err := t.Txn(user).
//		If(client.HasVersion(balance, old.Version)).
//		Then(client.PutMutation(balance, less, 0), client.PutMutation(receipt, paper, 0)).
//		Else(client.GetMutation(balance)).
//		Commit(ctx)
//
// It is made by Table.Txn and used once. A [Transaction] may name several hash keys.
//
// The builder methods do not copy the sort keys, operands and values passed to them, which must
// stay unchanged until Commit. The first invalid argument is reported by Commit.
type Txn struct {
	t   *Table
	txn kv.Txn
	err error
}

// Txn begins a step on the records of a hash key, which is not empty.
func (t *Table) Txn(hashKey []byte) *Txn {
	x := &Txn{t: t, txn: kv.Txn{HashKey: clone(hashKey)}}
	x.err = checkKey(opTxn.name, t.name, hashKey, true)
	return x
}

// HasVersion is the check that a record has not been written since; 0 is that there is
// none. It is for a Txn or a Transaction.
func HasVersion(sortKey []byte, version uint64) Check {
	return Check{SortKey: sortKey, Type: versionEqual, Operand: binary.BigEndian.AppendUint64(nil, version)}
}

// versionEqual is no test that Pegasus has.
const versionEqual CheckType = -1

// GetMutation reads a record, as it is at this place of a Txn or a Transaction.
func GetMutation(sortKey []byte) Mutation {
	return Mutation{put: Put{SortKey: sortKey}, kind: kv.KindGet}
}

// PutUntilMutation writes a record that expires at a given time, such as the Expires that GetRecord has
// returned. The zero time is the same as no TTL.
func PutUntilMutation(sortKey, value []byte, expires time.Time) Mutation {
	return Mutation{put: Put{SortKey: sortKey, Value: value}, kind: kv.KindPut, expires: expires}
}

// ReplaceMutation writes a value and keeps the record's expiry. A permanent record stays so in a table with a default
// TTL, which only a new record gets. It is for a Txn or a Transaction.
func ReplaceMutation(sortKey, value []byte) Mutation {
	return Mutation{put: Put{SortKey: sortKey, Value: value}, kind: kv.KindPut, keeps: true}
}

// WithCreateTTL returns a put, an increment or an update that gives its record a TTL only if it creates the record. An
// existing record keeps its expiry. The ttl may be Permanent, and 0 is the table's default TTL. The result is for a Txn
// or a Transaction.
func (m Mutation) WithCreateTTL(ttl time.Duration) Mutation {
	switch {
	case m.kind != kv.KindPut && m.kind != kv.KindAdd && m.kind != kv.KindPatch:
		m.err = errors.New("WithCreateTTL is only valid for a put, an increment or an update")
	case m.put.TTL != 0 || !m.expires.IsZero():
		m.err = errors.New("WithCreateTTL cannot be combined with another TTL")
	}
	m.put.TTL, m.keeps = ttl, m.kind == kv.KindPut || (ttl != 0 && ttl != NoTTL)
	return m
}

// expiry returns the protocol's moment of expiry.
func (m *Mutation) expiry(op, table string) (expiry, error) {
	if !m.expires.IsZero() {
		return checkExpires(op, table, m.expires)
	}
	return checkTTL(op, table, m.put.TTL)
}

// mutation returns m as a Txn or a Transaction has it, and aliases it.
func (m *Mutation) mutation(op, table string) (kv.Mutation, error) {
	if m.err != nil {
		return kv.Mutation{}, invalid(op, table, "%w", m.err)
	}
	e, err := m.expiry(op, table)
	return kv.Mutation{
		Kind: m.kind, SortKey: m.put.SortKey, Value: m.put.Value, Delta: m.delta,
		Expire: uint32(e.at), TTL: e.ttl, KeepExpiry: m.keeps, Permanent: e.permanent,
	}, err
}

// ExpireMutation gives a record another TTL and leaves its value. 0 is the table's default TTL, or else none.
// That there is no record is fine. It is for a Txn or a Transaction.
func ExpireMutation(sortKey []byte, ttl time.Duration) Mutation {
	return Mutation{put: Put{SortKey: sortKey, TTL: ttl}, kind: kv.KindExpire}
}

// DeleteRangeMutation deletes the records of a Txn's hash key from a sort key on and below
// another; an empty end is that of the hash key.
func DeleteRangeMutation(from, to []byte) Mutation {
	return Mutation{put: Put{SortKey: from, Value: to}, kind: kv.KindRemoveRange}
}

// IncrMutation adds to a record that holds a decimal number, as Incr does, and returns the record with the sum. It
// is for a Txn or a Transaction, which fails as a whole with ErrInvalidArgument if the value is no number or would
// overflow.
func IncrMutation(sortKey []byte, by int64) Mutation {
	return Mutation{put: Put{SortKey: sortKey}, kind: kv.KindAdd, delta: by}
}

// TxnResult is what a Txn did.
type TxnResult struct {
	Held    bool   // all checks passed, and Then was done; else Else was
	Version uint64 // of the records written
	// Records are those that GetMutation and IncrMutation asked for, in that order. One without a version
	// does not exist.
	Records []Versioned
}

// If adds checks. All must pass for Then to be done; without any it always is.
func (x *Txn) If(checks ...Check) *Txn {
	for _, c := range checks {
		condition, err := c.condition(opTxn.name, x.t.name)
		x.txn.If, x.err = append(x.txn.If, condition), cmp.Or(x.err, err)
	}
	return x
}

// Then adds what is done if all checks pass.
func (x *Txn) Then(list ...Mutation) *Txn { return x.add(&x.txn.Then, list) }

// Else adds what is done if one does not.
func (x *Txn) Else(list ...Mutation) *Txn { return x.add(&x.txn.Else, list) }

func (x *Txn) add(to *[]kv.Mutation, list []Mutation) *Txn {
	for _, m := range list {
		mutation, err := m.mutation(opTxn.name, x.t.name)
		*to, x.err = append(*to, mutation), cmp.Or(x.err, err)
	}
	return x
}

var opTxn = opSpec{name: "txn", class: classWrite, write: true, once: true}

// Commit carries it out. Servers of Apache
// Pegasus answer ErrNotSupported.
func (x *Txn) Commit(ctx context.Context) (TxnResult, error) {
	return x.prepare().wait(ctx)
}

// CommitAsync is Commit without waiting.
func (x *Txn) CommitAsync(ctx context.Context) *Deferred[TxnResult] {
	return x.prepare().async(ctx, x.t.c)
}

func (x *Txn) prepare() prepared[TxnResult] {
	if len(x.txn.Then)+len(x.txn.Else) == 0 {
		x.err = cmp.Or[error](x.err, invalid(opTxn.name, x.t.name, "the transaction has no mutations"))
	}
	if x.err != nil {
		return prepared[TxnResult]{err: x.err}
	}
	return prepareTxn(x.t, &opTxn, &x.txn, decodeTxn)
}

func prepareTxn[T any](t *Table, spec *opSpec, txn *kv.Txn, decode func(*pendingCall, []byte) (T, error)) prepared[T] {
	request := &arion.TxnRequest{Txn: txn.AppendTo(make([]byte, 0, txn.Size()))}
	p := prepare(t, spec, txn.Hash(), frame.RPCArionTxn, request, decode).living(kv.TTLsOf(txn))
	p.op.c.level, p.op.c.updates = txn.ReleaseLevel(), txn.Updates()
	p.op.c.writesElse = slices.ContainsFunc(txn.Else, func(m kv.Mutation) bool { return m.Kind != kv.KindGet })
	return p
}

func decodeTxn(c *pendingCall, body []byte) (TxnResult, error) {
	resp := arion.NewTxnResponse()
	err := wire.Decode(body, resp)
	if err == nil && resp.Fault != nil {
		return TxnResult{}, c.faulted(object.Fault(*resp.Fault), c.updates...)
	}
	if err := c.check(resp.Status, err); err != nil {
		return TxnResult{}, err
	}
	c.unchanged = !resp.Held && !c.writesElse
	r := TxnResult{Held: resp.Held, Version: uint64(resp.Version)}
	for _, got := range resp.Got {
		if !got.Exists {
			r.Records = append(r.Records, Versioned{})
			continue
		}
		r.Records = append(r.Records, recordOf(got))
	}
	return r, nil
}

// tests maps the check types that a Txn accepts to the server's conditions. NoCheck is not among
// them.
var tests = map[CheckType]kv.Test{
	ValueNotExist: kv.IfAbsent, ValueNotExistOrEmpty: kv.IfAbsentOrEmpty, ValueExist: kv.IfExists, ValueNotEmpty: kv.IfNotEmpty,
	ValueContains: kv.IfContains, ValueHasPrefix: kv.IfHasPrefix, ValueHasPostfix: kv.IfHasSuffix,
	BytesLess: kv.IfLess, BytesLessOrEqual: kv.IfLessOrEqual, BytesEqual: kv.IfEqual, BytesGreaterOrEqual: kv.IfGreaterOrEqual, BytesGreater: kv.IfGreater,
	IntLess: kv.IfIntLess, IntLessOrEqual: kv.IfIntLessOrEqual, IntEqual: kv.IfIntEqual, IntGreaterOrEqual: kv.IfIntGreaterOrEqual, IntGreater: kv.IfIntGreater,
	versionEqual: kv.IfVersion, filterMatch: kv.IfMatch,
}
