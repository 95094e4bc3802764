package fakekv

import (
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// request is a data call at its partition, with Cluster.mu held.
type request struct {
	n    *Node
	t    *table
	h    *frame.Header
	args []byte
	ttls kv.TTLs
	now  uint32
	// refusal is the error if the call returns no result.
	refusal code.Code
}

// handle carries a call out.
func (n *Node) handle(h *frame.Header, args []byte) result {
	c := n.c
	c.mu.Lock()
	defer c.mu.Unlock()
	var r result
	switch {
	case h.AppID > 0:
		r = n.data(h, args)
	case n.meta:
		r = c.metaCall(h, args)
	default:
		r = nodeCall(h, args)
	}
	if r.err == "ERR_OK" {
		c.applied[h.Name]++
	}
	return r
}

func refuse(c code.Code) result { return result{err: c.String()} }

var dataCalls = map[string]func(*request) frame.Message{
	"RPC_RRDB_RRDB_GET":              (*request).get,
	"RPC_RRDB_RRDB_PUT":              (*request).put,
	"RPC_RRDB_RRDB_REMOVE":           (*request).remove,
	"RPC_RRDB_RRDB_DUPLICATE":        (*request).duplicate,
	"RPC_RRDB_RRDB_TTL":              (*request).ttl,
	"RPC_RRDB_RRDB_INCR":             (*request).incr,
	"RPC_RRDB_RRDB_SORTKEY_COUNT":    (*request).sortKeyCount,
	"RPC_RRDB_RRDB_MULTI_GET":        (*request).multiGet,
	"RPC_RRDB_RRDB_MULTI_PUT":        (*request).multiPut,
	"RPC_RRDB_RRDB_MULTI_REMOVE":     (*request).multiRemove,
	"RPC_RRDB_RRDB_BATCH_GET":        (*request).batchGet,
	"RPC_RRDB_RRDB_CHECK_AND_SET":    (*request).checkAndSet,
	"RPC_RRDB_RRDB_CHECK_AND_MUTATE": (*request).checkAndMutate,
	"RPC_RRDB_RRDB_GET_SCANNER":      (*request).getScanner,
	"RPC_RRDB_RRDB_SCAN":             (*request).scan,
	"RPC_RRDB_RRDB_CLEAR_SCANNER":    (*request).clearScanner,
	frame.RPCArionGet:                (*request).getRecord,
	frame.RPCArionChanges:            (*request).changes,
	frame.RPCArionSelect:             (*request).selectPage,
	frame.RPCArionConsumers:          (*request).consumers,
	frame.RPCArionTxn:                (*request).txnOrBatch,
	frame.RPCArionTransact:           (*request).transact,
	frame.RPCArionOutcome:            (*request).outcome,
}

func (n *Node) data(h *frame.Header, args []byte) result {
	t := n.c.byID[h.AppID]
	if t == nil || t.dropped || h.PartitionIndex < 0 || int(h.PartitionIndex) >= len(t.parts) {
		return refuse(code.ObjectNotFound)
	}
	call := dataCalls[h.Name]
	if call == nil {
		return refuse(code.HandlerNotFound)
	}
	p := t.parts[h.PartitionIndex]
	if p.leader != n && !(h.Backup && contains(p.followers, n)) {
		return refuse(code.InvalidState)
	}
	args, ttls := cutTTLs(args)
	r := &request{n: n, t: t, h: h, args: args, ttls: ttls, now: n.c.nowLocked(), refusal: code.InvalidParameters}
	n.c.beginLocked(t)
	body := call(r)
	if body == nil {
		if h.Name == "RPC_RRDB_RRDB_CLEAR_SCANNER" {
			return result{}
		}
		return refuse(r.refusal)
	}
	return result{err: "ERR_OK", body: body}
}

func contains(list []*Node, n *Node) bool {
	for _, x := range list {
		if x == n {
			return true
		}
	}
	return false
}

// into reads the argument.
func (r *request) into(m frame.Message) bool { return frame.Decode(r.args, m) == nil }

// tooLarge reports whether the table rejects a write whose values have so many bytes, and notes the error.
func (r *request) tooLarge(valueBytes int) bool {
	const lowestLimit = 1 << 10
	if valueBytes <= lowestLimit {
		return false
	}
	if settings, _ := setting.Parse(r.t.envs); valueBytes <= settings.MaxValueSize { // a bad setting keeps its default
		return false
	}
	r.refusal = code.InvalidData
	return true
}

func (r *request) key() ([]byte, bool) {
	var b base.Blob
	if !r.into(&b) {
		return nil, false
	}
	_, _, err := key.Decode(b.Data)
	return b.Data, err == nil
}

func (r *request) decree() int64 {
	r.t.decree++
	return r.t.decree
}

func (r *request) updated(status code.Status) frame.Message {
	return &rrdb.UpdateResponse{Error: int32(status), AppID: r.h.AppID, PartitionIndex: r.h.PartitionIndex,
		Decree: r.decree(), Server: r.n.addr}
}

func (r *request) get() frame.Message {
	k, ok := r.key()
	if !ok {
		return nil
	}
	out := &rrdb.ReadResponse{Error: int32(code.StatusNotFound), Value: base.NewBlob(), AppID: r.h.AppID,
		PartitionIndex: r.h.PartitionIndex, Server: r.n.addr}
	if rec := r.t.store.get(k, r.now); rec != nil {
		out.Error, out.Value = 0, base.BlobOf(rec.value)
	}
	return out
}

func (r *request) ttl() frame.Message {
	k, ok := r.key()
	if !ok {
		return nil
	}
	out := &rrdb.TTLResponse{Error: int32(code.StatusNotFound), AppID: r.h.AppID, PartitionIndex: r.h.PartitionIndex, Server: r.n.addr}
	if rec := r.t.store.get(k, r.now); rec != nil {
		out.Error, out.TTLSeconds = 0, -1
		if rec.expire > 0 {
			out.TTLSeconds = int32(rec.expire - r.now)
		}
	}
	return out
}

func (r *request) put() frame.Message {
	var q rrdb.UpdateRequest
	if !r.into(&q) || r.tooLarge(q.Value.Len()) {
		return nil
	}
	r.t.store.put(q.Key.Bytes(), q.Value.Bytes(), r.expiryOf(q.ExpireTsSeconds))
	return r.updated(0)
}

func (r *request) remove() frame.Message {
	k, ok := r.key()
	if !ok {
		return nil
	}
	r.t.store.remove(k)
	return r.updated(0)
}

func (r *request) multiPut() frame.Message {
	var q rrdb.MultiPutRequest
	if !r.into(&q) {
		return nil
	}
	size := 0
	for _, kv := range q.Kvs {
		size += kv.Value.Len()
	}
	if r.tooLarge(size) {
		return nil
	}
	if len(q.Kvs) == 0 {
		return r.updated(code.StatusInvalidArgument)
	}
	for _, kv := range q.Kvs {
		r.t.store.put(key.Append(nil, q.HashKey.Bytes(), kv.Key.Bytes()), kv.Value.Bytes(), r.expiryOf(q.ExpireTsSeconds))
	}
	return r.updated(0)
}

func (r *request) multiRemove() frame.Message {
	var q rrdb.MultiRemoveRequest
	if !r.into(&q) {
		return nil
	}
	out := &rrdb.MultiRemoveResponse{AppID: r.h.AppID, PartitionIndex: r.h.PartitionIndex, Decree: r.decree(),
		Server: r.n.addr, Count: int64(len(q.SortKeys))}
	if len(q.SortKeys) == 0 {
		out.Error = int32(code.StatusInvalidArgument)
	}
	for _, s := range q.SortKeys {
		r.t.store.remove(key.Append(nil, q.HashKey.Bytes(), s.Bytes()))
	}
	return out
}

// hashSpan is all of a hash key.
func hashSpan(hashKey []byte) span {
	k := key.Append(nil, hashKey, nil)
	return span{start: k, startIncl: true, stop: key.Successor(k)}
}

func (r *request) incr() frame.Message {
	var q rrdb.IncrRequest
	if !r.into(&q) {
		return nil
	}
	hashKey, sortKey, err := key.Decode(q.Key.Bytes())
	w := &kv.Add{Delta: q.Increment, Expire: uint32(max(q.ExpireTsSeconds, 0)), KeepExpire: q.ExpireTsSeconds == 0}
	var out kv.Outcome
	if err != nil || r.evaluator(hashKey, w).Add(sortKey, w, &out) != nil {
		return nil
	}
	return &rrdb.IncrResponse{
		Error: int32(statusCodes[out.Status]), NewValue_: out.Sum, AppID: r.h.AppID, PartitionIndex: r.h.PartitionIndex, Server: r.n.addr, Decree: r.decree(),
	}
}

func (r *request) checkAndSet() frame.Message {
	var q rrdb.CheckAndSetRequest
	if !r.into(&q) {
		return nil
	}
	set := &rrdb.Mutate{SortKey: q.CheckSortKey, Value: q.SetValue, SetExpireTsSeconds: q.SetExpireTsSeconds}
	if q.SetDiffSortKey {
		set.SortKey = q.SetSortKey
	}
	return r.mutateIf(&rrdb.CheckAndMutateRequest{ // the two responses have the same fields
		HashKey: q.HashKey, CheckSortKey: q.CheckSortKey, CheckType: q.CheckType, CheckOperand: q.CheckOperand,
		ReturnCheckValue: q.ReturnCheckValue, MutateList: []*rrdb.Mutate{set},
	})
}

func (r *request) checkAndMutate() frame.Message {
	var q rrdb.CheckAndMutateRequest
	if !r.into(&q) {
		return nil
	}
	return r.mutateIf(&q)
}

func (r *request) mutateIf(q *rrdb.CheckAndMutateRequest) frame.Message {
	test := kv.IfAny + kv.Test(q.CheckType) // both count in the same order
	w := &kv.Mutate{If: kv.Condition{Test: test, SortKey: q.CheckSortKey.Bytes(), Operand: q.CheckOperand.Bytes(), Show: q.ReturnCheckValue}}
	for _, m := range q.MutateList {
		kind := kv.KindPut
		if m.Operation == rrdb.MutateOperation_MO_DELETE {
			kind = kv.KindRemove
		}
		w.Mutations = append(w.Mutations, kv.Mutation{Kind: kind, SortKey: m.SortKey.Bytes(), Value: m.Value.Bytes(), Expire: uint32(m.SetExpireTsSeconds)})
	}
	out := kv.Outcome{Status: kv.Invalid}
	valid := len(w.Mutations) > 0 && test >= kv.IfAny && test <= kv.IfIntGreater
	if r.tooLarge(putBytes(w.Mutations)) || valid && r.evaluator(q.HashKey.Bytes(), w).Mutate(w, &out) != nil {
		return nil
	}
	return &rrdb.CheckAndMutateResponse{
		Error: int32(statusCodes[out.Status]), AppID: r.h.AppID, PartitionIndex: r.h.PartitionIndex, Server: r.n.addr, Decree: r.decree(),
		CheckValueReturned: out.Shown.Asked, CheckValueExist: out.Shown.Exists, CheckValue: base.BlobOf(out.Shown.Value),
	}
}

var statusCodes = map[kv.Status]code.Status{kv.OK: code.StatusOK, kv.Unmet: code.StatusTryAgain, kv.Invalid: code.StatusInvalidArgument}
