package httpapi

import (
	"bytes"
	"context"
	"encoding/binary"
	"strconv"
	"sync"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// operation is a read or write of a single record. It is either a whole request or one item in a batch.
type operation struct {
	kind             kv.Kind // KindGet, KindPut, KindRemove, KindExpire, KindAdd or KindPatch
	hashKey, sortKey []byte
	value            []byte
	life             lifetime
	by               int64
	conditions       []kv.Condition // all conditions refer to this record
	id               kv.WriteID
	creates, returns bool // for an update: create the record if it is missing; return the updated record
}

// outcome is the result of a successful operation.
type outcome struct {
	kv.Record        // after a write, Version is set only if it is safe to use in a condition
	now       uint32 // time of the read, in seconds
	sum       int64
	gone      bool // an update has left no record to return
}

// require adds a condition that the record exists, or that it does not.
func (o *operation) require(test kv.Test) {
	o.conditions = append(o.conditions, kv.Condition{Test: test, SortKey: o.sortKey})
}

// requireVersion adds a condition that the record has the given version. Version 0 means that the record must
// not exist.
func (o *operation) requireVersion(version uint64) {
	o.conditions = append(o.conditions, kv.Condition{Test: kv.IfVersion, SortKey: o.sortKey, Operand: binary.BigEndian.AppendUint64(nil, version)})
}

// mutations converts the operation to the mutations of a transaction.
func (o *operation) mutations() []kv.Mutation {
	m := kv.Mutation{
		Kind: o.kind, SortKey: o.sortKey, Value: o.value,
		Expire: o.life.expire, TTL: o.life.ttl, Permanent: o.life.permanent, KeepExpiry: o.life.onCreation,
	}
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

// check rejects an operation that is invalid regardless of the stored data.
func (o *operation) check() error {
	switch {
	case len(o.conditions) > 0 && (o.kind == kv.KindAdd || o.kind == kv.KindGet):
		return errInvalid.because("only a put, an update, a delete or a TTL change can have a condition")
	case len(o.hashKey) == 0 && (len(o.conditions) > 0 || o.kind == kv.KindExpire || o.kind == kv.KindPatch):
		return errInvalid.because("an update, a condition or a TTL change requires a hash key that is not empty")
	}
	return checkHashKey(o.hashKey)
}

// operationCalls is a pool of route.Call values for operation.prepare. Calls are pooled because they are
// large and can reuse their buffers.
var operationCalls = sync.Pool{New: func() any { return new(route.Call) }}

// run executes o, the only operation of a request. The caller must have validated o with its check method.
func (r *request) run(ctx context.Context, o *operation) (outcome, error) {
	if o.kind != kv.KindGet {
		o.id = r.soleWriteID(o.hashKey, string(o.sortKey))
	}
	c := operationCalls.Get().(*route.Call)
	defer operationCalls.Put(c)
	o.prepare(c)
	if err := r.call(ctx, c); err != nil {
		return outcome{}, err
	}
	return r.outcomeOf(o, c)
}

// outcomeOf converts a completed call to the operation's outcome or error. The outcome shares no memory with
// c, so c can be reused.
func (r *request) outcomeOf(o *operation, c *route.Call) (outcome, error) {
	switch {
	case c.Status == kv.NotFound, c.Status == kv.Unmet && !o.conditional():
		return outcome{}, errNoRecord
	case c.Status == kv.Unmet:
		return outcome{}, unmet(o.conditions)
	case c.Status == kv.Invalid && o.kind == kv.KindAdd:
		return outcome{}, errNotANumber
	case c.Status == kv.Invalid && o.kind == kv.KindPatch:
		return outcome{}, failureOfUpdate(c.Outcome.TxnFault(), o.value)
	case c.Status != kv.OK:
		return outcome{}, errInvalid.because("the table does not accept this operation")
	}
	out := outcome{Record: c.Record, now: c.NowSec, sum: c.Outcome.Sum}
	_, inTxn := c.Write.(*kv.Txn)
	if o.returns || (inTxn && o.kind == kv.KindAdd) {
		if len(c.Outcome.Got) != 1 {
			return outcome{}, errIDReused
		}
		out.now = r.nowSec()
		o.take(&c.Outcome.Got[0], &out)
	}
	if inTxn && o.kind != kv.KindRemove && o.kind != kv.KindAdd && len(o.hashKey) > 0 {
		out.Version = c.Outcome.Version
	}
	out.Value = bytes.Clone(out.Value)
	return out, nil
}

// take stores the record that the operation has returned in out.
func (o *operation) take(got *kv.Got, out *outcome) {
	out.Record, out.gone = got.Record, !got.Exists
	if o.kind == kv.KindAdd {
		out.sum, _ = strconv.ParseInt(string(got.Value), 10, 64) // cannot fail: the increment wrote this value
	}
}

// nowSec returns the cluster's time in seconds since key.EpochUnix.
func (r *request) nowSec() uint32 { return uint32(r.now().Unix() - key.EpochUnix) }

// conditional reports whether the client specified a condition. It ignores the implicit condition of an
// update that the record must exist.
func (o *operation) conditional() bool {
	if o.kind == kv.KindPatch && !o.creates {
		return len(o.conditions) > 1
	}
	return len(o.conditions) > 0
}

// prepare fills in c for the operation. c may be reused from an earlier operation.
//
// Most writes are sent as a transaction. Even a plain put needs one to get a unique ETag: plain puts in the
// same log entry share a version, whereas a write that follows a transaction on the same record gets a new
// version.
func (o *operation) prepare(c *route.Call) {
	c.ID, c.Needs = o.id, 0
	c.Key, c.Write = nil, nil
	switch {
	case o.kind == kv.KindGet:
		c.Op, c.Key = load.Get, o.storedKey()
	case o.kind == kv.KindAdd && o.life.permanent:
		c.Op, c.Write = load.Incr, o.txn()
	case o.kind == kv.KindAdd:
		keeps := o.life.expire == 0 || o.life.onCreation
		c.Op = load.Incr
		c.Write = &kv.Add{Key: o.storedKey(), Delta: o.by, Expire: o.life.expire, TTL: o.life.ttl, KeepExpire: keeps}
	case o.kind == kv.KindRemove && len(o.conditions) == 0:
		c.Op, c.Write = load.Remove, &kv.Remove{Key: o.storedKey()}
	case len(o.hashKey) == 0 && !o.life.permanent && !o.life.onCreation:
		c.Op, c.Write = load.Put, &kv.Put{Key: o.storedKey(), Value: o.value, Expire: o.life.expire, TTL: o.life.ttl}
	case o.kind == kv.KindPut && len(o.conditions) == 0:
		c.Op, c.Write = load.Put, o.txn()
		c.Needs = acl.Write
	default:
		c.Op, c.Write = load.Txn, o.txn()
	}
	kv.UseOwnRules(c.Write)
}

func (o *operation) txn() *kv.Txn {
	txn := &kv.Txn{HashKey: o.hashKey, If: o.conditions, Then: o.mutations()}
	if o.kind == kv.KindExpire {
		txn.If = append([]kv.Condition{{Test: kv.IfExists, SortKey: o.sortKey}}, o.conditions...)
	}
	return txn
}
