package client

import (
	"bytes"
	"context"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

var (
	opCheckAndSet     = opSpec{name: "check-and-set", class: classWrite, write: true, once: true}
	opCheckAndMutate  = opSpec{name: "check-and-mutate", class: classWrite, write: true, once: true}
	opCompareExchange = opSpec{name: "compare-exchange", class: classWrite, write: true, once: true}
)

// CheckType is the test of a conditional write.
type CheckType int

// The tests. All but the first three need a record that exists. Byte comparison
// is unsigned, a prefix being smaller; number comparison needs value and operand
// to be integers.
const (
	NoCheck CheckType = iota
	ValueNotExist
	ValueNotExistOrEmpty
	ValueExist
	ValueNotEmpty
	ValueContains
	ValueHasPrefix
	ValueHasPostfix
	BytesLess
	BytesLessOrEqual
	BytesEqual
	BytesGreaterOrEqual
	BytesGreater
	IntLess
	IntLessOrEqual
	IntEqual
	IntGreaterOrEqual
	IntGreater
)

// Check is the condition of a conditional write: the record at SortKey against
// Operand.
type Check struct {
	SortKey []byte
	Type    CheckType
	Operand []byte
	// ReturnValue asks for the value that was tested.
	ReturnValue bool
}

// CheckResult is the outcome of a conditional write. A check that did not pass is
// a result, not an error.
type CheckResult struct {
	Passed bool
	// Value and Exist describe the record tested, as it was before; only if
	// ReturnValue was set.
	Value []byte
	Exist bool
}

// Put is a write of one record; TTL 0 is the table's default TTL, or else none.
type Put struct {
	SortKey, Value []byte
	TTL            time.Duration
}

// Mutation is one step of a CheckAndMutate, a Txn or a Transaction.
type Mutation struct {
	put     Put
	kind    kv.Kind
	expires time.Time // if set, in place of put.TTL
	delta   int64     // of an increment
	keeps   bool      // the expiry; see ReplaceMutation
	creates bool      // an update may create its record
	err     error     // in the arguments, such as the text of an update
}

// PutMutation writes a record; ttl 0 is the table's default TTL, or else none.
func PutMutation(sortKey, value []byte, ttl time.Duration) Mutation {
	return Mutation{put: Put{sortKey, value, ttl}, kind: kv.KindPut}
}

// DeleteMutation deletes a record.
func DeleteMutation(sortKey []byte) Mutation {
	return Mutation{put: Put{SortKey: sortKey}, kind: kv.KindRemove}
}

// CheckAndSet writes a record if the check passes, in one atomic step. Both are
// under the same hash key.
func (t *Table) CheckAndSet(ctx context.Context, hashKey []byte, c Check, p Put) (CheckResult, error) {
	return t.checkAndSet(&opCheckAndSet, hashKey, c, p).wait(ctx)
}

// CheckAndSetAsync is CheckAndSet without waiting.
func (t *Table) CheckAndSetAsync(ctx context.Context, hashKey []byte, c Check, p Put) *Deferred[CheckResult] {
	return t.checkAndSet(&opCheckAndSet, hashKey, c, p).async(ctx, t.c)
}

func (t *Table) checkAndSet(spec *opSpec, hashKey []byte, c Check, p Put) prepared[CheckResult] {
	at, err := t.checkCheck(spec, hashKey, c, p.TTL)
	if err != nil {
		return prepared[CheckResult]{err: err}
	}
	return t.checkAndSetAt(spec, hashKey, c, p, at)
}

// checkAndSetAt takes checked arguments, and the protocol's moment of expiry in place of p.TTL.
func (t *Table) checkAndSetAt(spec *opSpec, hashKey []byte, c Check, p Put, e expiry) prepared[CheckResult] {
	if e.permanent {
		return t.checkInTxn(spec, hashKey, c, PutMutation(p.SortKey, p.Value, Permanent))
	}
	req := &rrdb.CheckAndSetRequest{
		HashKey: base.BlobOf(hashKey), CheckSortKey: base.BlobOf(c.SortKey),
		CheckType: rrdb.CasCheckType(c.Type), CheckOperand: base.BlobOf(c.Operand),
		SetDiffSortKey: !bytes.Equal(c.SortKey, p.SortKey), SetSortKey: base.BlobOf(p.SortKey),
		SetValue: base.BlobOf(p.Value), SetExpireTsSeconds: e.at, ReturnCheckValue: c.ReturnValue,
	}
	return prepare(t, spec, key.Hash(hashKey, p.SortKey), frame.RPCCheckAndSet, req, decodeCheck).living(e.addTo(nil))
}

// checkCheck validates the arguments common to conditional writes and converts ttl to an expiry
// time.
func (t *Table) checkCheck(spec *opSpec, hashKey []byte, c Check, ttl time.Duration) (expiry, error) {
	if err := checkKey(spec.name, t.name, hashKey, true); err != nil {
		return expiry{}, err
	}
	if c.Type < NoCheck || c.Type > IntGreater {
		return expiry{}, invalid(spec.name, t.name, "unknown check type %d", c.Type)
	}
	if c.Type == NoCheck && len(c.Operand) > 0 {
		return expiry{}, invalid(spec.name, t.name,
			"the check has an operand, but no type; set its Type, for example to BytesEqual")
	}
	return checkTTL(spec.name, t.name, ttl)
}

// decodeCheck decodes the reply to a conditional write. The Pegasus protocol reports a failed
// condition as the status TryAgain, which is therefore a result here and not an error.
func decodeCheck(c *pendingCall, body []byte) (CheckResult, error) {
	r, err := wire.DecodeCheck(body)
	if err != nil {
		return CheckResult{}, c.badDecode(err)
	}
	if r.Status != 0 && r.Status != statusTryAgain {
		return CheckResult{}, c.badStatus(r.Status)
	}
	out := CheckResult{Passed: r.Status == 0, Exist: r.Returned && r.Exist}
	c.unchanged = !out.Passed
	if out.Exist {
		out.Value = append([]byte{}, r.Value...)
	}
	return out, nil
}

// CheckAndMutate carries out mutations, in order, if the check passes, all in one
// atomic step. All are under the same hash key.
func (t *Table) CheckAndMutate(ctx context.Context, hashKey []byte, c Check, mutations []Mutation) (CheckResult, error) {
	return t.checkAndMutate(hashKey, c, mutations).wait(ctx)
}

// CheckAndMutateAsync is CheckAndMutate without waiting.
func (t *Table) CheckAndMutateAsync(ctx context.Context, hashKey []byte, c Check, mutations []Mutation) *Deferred[CheckResult] {
	return t.checkAndMutate(hashKey, c, mutations).async(ctx, t.c)
}

func (t *Table) checkAndMutate(hashKey []byte, c Check, mutations []Mutation) prepared[CheckResult] {
	spec := &opCheckAndMutate
	if _, err := t.checkCheck(spec, hashKey, c, 0); err != nil {
		return prepared[CheckResult]{err: err}
	}
	if len(mutations) == 0 {
		return prepared[CheckResult]{err: invalid(spec.name, t.name, "no mutations were given")}
	}
	req := &rrdb.CheckAndMutateRequest{
		HashKey: base.BlobOf(hashKey), CheckSortKey: base.BlobOf(c.SortKey),
		CheckType: rrdb.CasCheckType(c.Type), CheckOperand: base.BlobOf(c.Operand), ReturnCheckValue: c.ReturnValue,
	}
	var ttls kv.TTLs
	permanent := false
	for _, m := range mutations {
		e, err := m.expiry(spec.name, t.name)
		if err != nil {
			return prepared[CheckResult]{err: err}
		}
		step := &rrdb.Mutate{SortKey: base.BlobOf(m.put.SortKey), Value: base.BlobOf(m.put.Value), SetExpireTsSeconds: e.at}
		ttls, permanent = e.addTo(ttls), permanent || e.permanent
		switch {
		case m.keeps:
			return prepared[CheckResult]{err: invalid(spec.name, t.name,
				"ReplaceMutation and WithCreateTTL can only be used in a Txn or a Transaction")}
		case m.kind == kv.KindPut:
		case m.kind == kv.KindRemove:
			step.Operation = rrdb.MutateOperation_MO_DELETE
		default:
			return prepared[CheckResult]{err: invalid(spec.name, t.name,
				"a %v mutation can only be used in a Txn or a Transaction", m.kind)}
		}
		req.MutateList = append(req.MutateList, step)
	}
	if permanent {
		return t.checkInTxn(spec, hashKey, c, mutations...)
	}
	return prepare(t, spec, key.Hash(hashKey, nil), frame.RPCCheckAndMutate, req, decodeCheck).living(ttls)
}

// ExchangeResult is the outcome of a CompareExchange. If it was not done, Actual
// and Exist describe the record as it is.
type ExchangeResult struct {
	Exchanged bool
	Actual    []byte
	Exist     bool
}

// CompareExchange sets a value if the present one equals expected; the record
// must exist. ttl is of the new value, 0 for none.
func (t *Table) CompareExchange(ctx context.Context, hashKey, sortKey, expected, desired []byte, ttl time.Duration) (ExchangeResult, error) {
	r, err := t.compareExchange(hashKey, sortKey, expected, desired, ttl).wait(ctx)
	if err != nil {
		return ExchangeResult{}, err
	}
	return exchangeOf(r)
}

// CompareExchangeAsync is CompareExchange without waiting.
func (t *Table) CompareExchangeAsync(ctx context.Context, hashKey, sortKey, expected, desired []byte, ttl time.Duration) *Deferred[ExchangeResult] {
	return Then(t.compareExchange(hashKey, sortKey, expected, desired, ttl).async(ctx, t.c), exchangeOf)
}

func (t *Table) compareExchange(hashKey, sortKey, expected, desired []byte, ttl time.Duration) prepared[CheckResult] {
	return t.checkAndSet(&opCompareExchange, hashKey,
		Check{SortKey: sortKey, Type: BytesEqual, Operand: expected, ReturnValue: true},
		Put{SortKey: sortKey, Value: desired, TTL: ttl})
}

func exchangeOf(r CheckResult) (ExchangeResult, error) {
	if r.Passed {
		return ExchangeResult{Exchanged: true}, nil
	}
	return ExchangeResult{Actual: r.Value, Exist: r.Exist}, nil
}
