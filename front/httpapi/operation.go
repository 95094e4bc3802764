package httpapi

import (
	"bytes"
	"context"
	"encoding/binary"
	"sync"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// operation concerns one record. It comes from a request of its own or from a batch.
type operation struct {
	kind             kv.Kind // KindGet, KindPut, KindRemove, KindExpire, KindAdd or KindPatch
	hashKey, sortKey []byte
	value            []byte
	asWritten        []byte // of an update; see expr.Update.AsWritten
	expire, ttl      uint32 // see kv.Put
	by               int64
	conditions       []kv.Condition // all on this record
	id               kv.WriteID
	decimal          bool // an increment reads no octal or hexadecimal numbers
	creates, returns bool // an update creates a missing record; it returns the record
}

// outcome is what an operation that succeeded has found or left.
type outcome struct {
	kv.Record        // after a write, only a Version that is safe to use in a condition, or none
	now       uint32 // the second at which the record was read
	sum       int64
}

// expireAfter returns the expiry time for a TTL; 0 stays 0. It rounds up, so that a record never
// expires early.
func (r *request) expireAfter(ttl int64) uint32 {
	if ttl == 0 {
		return 0
	}
	return kv.ExpireAfter(uint64(r.now().UnixMilli()), uint64(ttl))
}

// require adds a condition that the record exists, or that it does not.
func (o *operation) require(test kv.Test) {
	o.conditions = append(o.conditions, kv.Condition{Test: test, SortKey: o.sortKey})
}

// requireVersion adds a condition on the record's version, which is 0 if there is no record.
func (o *operation) requireVersion(version uint64) {
	o.conditions = append(o.conditions, kv.Condition{Test: kv.IfVersion, SortKey: o.sortKey, Operand: binary.BigEndian.AppendUint64(nil, version)})
}

// mutations returns the operation as the steps of a transaction.
func (o *operation) mutations() []kv.Mutation {
	m := kv.Mutation{Kind: o.kind, SortKey: o.sortKey, Value: o.value, Expire: o.expire, TTL: o.ttl}
	if o.kind == kv.KindAdd {
		m.Delta = o.by
	}
	if o.returns {
		return []kv.Mutation{m, {Kind: kv.KindGet, SortKey: o.sortKey}}
	}
	return []kv.Mutation{m}
}

func (o *operation) storedKey() []byte { return key.AppendStored(nil, o.hashKey, o.sortKey) }

func checkHashKey(hashKey []byte) error { return fromGateway(gateway.CheckHashKey(hashKey)) }

// check refuses an operation that cannot be carried out, whatever is stored.
func (o *operation) check() error {
	switch {
	case len(o.conditions) > 0 && (o.kind == kv.KindAdd || o.kind == kv.KindGet):
		return errInvalid.because("only a put, an update, a delete or a TTL change can have a condition")
	case len(o.hashKey) == 0 && (len(o.conditions) > 0 || o.kind == kv.KindExpire || o.kind == kv.KindPatch):
		return errInvalid.because("an update, a condition or a TTL change requires a non-empty hash key")
	}
	return checkHashKey(o.hashKey)
}

// operationCalls has calls for operation.prepare. They are large, and keep their buffers.
var operationCalls = sync.Pool{New: func() any { return new(route.Call) }}

// run carries out the only operation of a request. It must have passed check.
func (r *request) run(ctx context.Context, o *operation) (_ outcome, err error) {
	if o.kind != kv.KindGet {
		if o.id, err = r.soleWriteID(ctx, o.hashKey, string(o.sortKey)); err != nil {
			return outcome{}, err
		}
	}
	c := operationCalls.Get().(*route.Call)
	defer operationCalls.Put(c)
	o.prepare(c, r.gate.ReleaseLevel())
	if err := r.call(ctx, c); err != nil {
		return outcome{}, err
	}
	return r.outcomeOf(o, c)
}

// outcomeOf interprets a call that was carried out. The result shares no memory with it.
func (r *request) outcomeOf(o *operation, c *route.Call) (outcome, error) {
	switch {
	case c.Status == kv.NotFound, c.Status == kv.Unmet && !o.conditional():
		return outcome{}, errNoRecord
	case c.Status == kv.Unmet:
		return outcome{}, unmet(o.conditions)
	case c.Status == kv.Invalid && o.kind == kv.KindAdd:
		return outcome{}, errNotANumber
	case c.Status == kv.Invalid && o.kind == kv.KindPatch:
		return outcome{}, failureOfUpdate(c.Outcome.TxnFault())
	case c.Status != kv.OK:
		return outcome{}, errInvalid.because("the table does not accept this operation")
	}
	out := outcome{Record: c.Record, now: c.NowSec, sum: c.Outcome.Sum}
	if o.returns {
		if len(c.Outcome.Got) != 1 {
			return outcome{}, errIDReused
		}
		out.Record, out.now = c.Outcome.Got[0].Record, r.nowSec()
	}
	if _, ok := c.Write.(*kv.Txn); ok && o.kind != kv.KindRemove {
		out.Version = c.Outcome.Version
	}
	out.Value = bytes.Clone(out.Value)
	return out, nil
}

// nowSec returns the cluster's time in seconds since key.EpochUnix.
func (r *request) nowSec() uint32 { return uint32(r.now().Unix() - key.EpochUnix) }

// conditional reports whether the client has given a condition. An update may also have the one that its record exists.
func (o *operation) conditional() bool {
	if o.kind == kv.KindPatch && !o.creates {
		return len(o.conditions) > 1
	}
	return len(o.conditions) > 0
}

// prepare translates the operation into c, which may have been used for another.
//
// Most writes become a transaction. Even a plain put needs one for its ETag: puts in the same log entry share a
// version, whereas a write that follows a transaction on its record gets a new one.
func (o *operation) prepare(c *route.Call, level int32) {
	c.ID, c.Needs = o.id, 0
	c.Key, c.Write = nil, nil
	switch {
	case o.kind == kv.KindGet:
		c.Op, c.Key = load.Get, o.storedKey()
	case o.kind == kv.KindAdd:
		c.Op = load.Incr
		c.Write = &kv.Add{
			Key: o.storedKey(), Delta: o.by, Decimal: o.decimal, Expire: o.expire, TTL: o.ttl, KeepExpire: o.expire == 0,
		}
	case o.kind == kv.KindRemove && len(o.conditions) == 0:
		c.Op, c.Write = load.Remove, &kv.Remove{Key: o.storedKey()}
	case len(o.hashKey) == 0:
		c.Op, c.Write = load.Put, &kv.Put{Key: o.storedKey(), Value: o.value, Expire: o.expire, TTL: o.ttl}
	case o.kind == kv.KindPut && len(o.conditions) == 0:
		c.Op, c.Write = load.Put, o.txn()
		c.Needs = acl.Write
	default:
		c.Op, c.Write = load.Txn, o.txn()
	}
	kv.UseKeepPermanent(c.Write, level)
}

func (o *operation) txn() *kv.Txn {
	txn := &kv.Txn{HashKey: o.hashKey, If: o.conditions, Then: o.mutations()}
	if o.kind == kv.KindExpire {
		txn.If = append([]kv.Condition{{Test: kv.IfExists, SortKey: o.sortKey}}, o.conditions...)
	}
	return txn
}
