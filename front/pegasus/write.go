package pegasus

import (
	"math"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/binproto"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// Write decodes a write request and builds its reply. It is reusable: each Read invalidates the
// previous Op and reply.
type Write struct {
	// Op is what the request asks for. It aliases the arguments.
	Op kv.Write

	call *WriteCall
	// Memory of the small calls, which make no garbage.
	reader  binproto.Reader
	put     kv.Put
	remove  kv.Remove
	updated rrdb.UpdateResponse
	key     []byte // as it is stored
}

// WriteCall is one of the protocol's calls that write.
type WriteCall struct {
	read  func(w *Write, args []byte) (kv.Write, error)
	reply func(w *Write, from Origin, out kv.Outcome) frame.Message
}

// The calls.
var (
	Put            = &WriteCall{readPut, replyUpdated}
	Remove         = &WriteCall{readRemove, replyUpdated}
	MultiPut       = &WriteCall{readMultiPut, replyUpdated}
	MultiRemove    = &WriteCall{readMultiRemove, replyRemoved}
	Incr           = &WriteCall{readIncr, replyIncr}
	CheckAndSet    = &WriteCall{readCheckAndSet, replyCheckAndSet}
	CheckAndMutate = &WriteCall{readCheckAndMutate, replyCheckAndMutate}
)

// Read sets Op to what a call with these arguments asks for, which need not be valid.
// It fails if the arguments are not those of the call.
func (w *Write) Read(c *WriteCall, args []byte) (err error) {
	w.call = c
	w.Op, err = c.read(w, args)
	return err
}

// Reply is the answer to the request last read. It is valid until the next one.
func (w *Write) Reply(from Origin, out kv.Outcome) frame.Message {
	return w.call.reply(w, from, out)
}

// decree returns the log position reported in a reply, or -1 if the write never reached the log.
// Pegasus logs invalid writes too, but no client looks at their decree.
func decree(out kv.Outcome) int64 {
	if out.Version == 0 {
		return -1
	}
	return int64(out.Version)
}

// place converts an encoded key to a stored key in w's scratch buffer. A malformed key gives an
// empty result, which makes the write fail its Valid method.
func (w *Write) place(encoded []byte) []byte {
	if cap(w.key) > maxIdleKey {
		w.key = nil
	}
	w.key = key.AppendPlaced(w.key[:0], encoded)
	return w.key
}

func readPut(w *Write, args []byte) (_ kv.Write, err error) {
	w.put, err = decodePut(&w.reader, args)
	w.put.Key = w.place(w.put.Key)
	return &w.put, err
}

func readRemove(w *Write, args []byte) (kv.Write, error) {
	w.reader.Reset(args)
	encoded, err := w.reader.Blob()
	w.remove.Key = w.place(encoded)
	return &w.remove, err
}

func readMultiPut(_ *Write, args []byte) (kv.Write, error) {
	var req rrdb.MultiPutRequest
	if err := frame.Decode(args, &req); err != nil {
		return nil, err
	}
	op := &kv.Mutate{HashKey: req.HashKey.Bytes(), Mutations: make([]kv.Mutation, len(req.Kvs))}
	for i, r := range req.Kvs {
		op.Mutations[i] = kv.Mutation{Kind: kv.KindPut, SortKey: r.Key.Bytes(), Value: r.Value.Bytes(), Expire: uint32(req.ExpireTsSeconds)}
	}
	return op, nil
}

func readMultiRemove(_ *Write, args []byte) (kv.Write, error) {
	var req rrdb.MultiRemoveRequest
	if err := frame.Decode(args, &req); err != nil {
		return nil, err
	}
	op := &kv.Mutate{HashKey: req.HashKey.Bytes(), Mutations: make([]kv.Mutation, len(req.SortKeys))}
	for i, k := range req.SortKeys {
		op.Mutations[i] = kv.Mutation{Kind: kv.KindRemove, SortKey: k.Bytes()}
	}
	return op, nil
}

// readIncr translates an increment. Its expiry has three meanings: 0 keeps that of the record, a
// negative number removes it, and a positive one replaces it.
func readIncr(w *Write, args []byte) (kv.Write, error) {
	var req rrdb.IncrRequest
	err := frame.Decode(args, &req)
	return &kv.Add{
		Key: w.place(req.Key.Bytes()), Delta: req.Increment,
		Expire: uint32(max(req.ExpireTsSeconds, 0)), KeepExpire: req.ExpireTsSeconds == 0,
	}, err
}

func readCheckAndSet(_ *Write, args []byte) (kv.Write, error) {
	var req rrdb.CheckAndSetRequest
	err := frame.Decode(args, &req)
	target := req.CheckSortKey
	if req.SetDiffSortKey {
		target = req.SetSortKey
	}
	return &kv.Mutate{
		HashKey: req.HashKey.Bytes(),
		If:      condition(req.CheckType, req.CheckSortKey, req.CheckOperand, req.ReturnCheckValue),
		Mutations: []kv.Mutation{
			{Kind: kv.KindPut, SortKey: target.Bytes(), Value: req.SetValue.Bytes(), Expire: uint32(req.SetExpireTsSeconds)},
		},
	}, err
}

func readCheckAndMutate(_ *Write, args []byte) (kv.Write, error) {
	var req rrdb.CheckAndMutateRequest
	if err := frame.Decode(args, &req); err != nil {
		return nil, err
	}
	op := &kv.Mutate{
		HashKey:   req.HashKey.Bytes(),
		If:        condition(req.CheckType, req.CheckSortKey, req.CheckOperand, req.ReturnCheckValue),
		Mutations: make([]kv.Mutation, len(req.MutateList)),
	}
	for i, m := range req.MutateList {
		op.Mutations[i] = mutation(m)
	}
	return op, nil
}

// mutation translates one operation of a check_and_mutate. An unknown operation yields the zero
// Mutation, which makes the write invalid.
func mutation(m *rrdb.Mutate) kv.Mutation {
	switch m.Operation {
	case rrdb.MutateOperation_MO_PUT:
		return kv.Mutation{Kind: kv.KindPut, SortKey: m.SortKey.Bytes(), Value: m.Value.Bytes(), Expire: uint32(m.SetExpireTsSeconds)}
	case rrdb.MutateOperation_MO_DELETE:
		return kv.Mutation{Kind: kv.KindRemove, SortKey: m.SortKey.Bytes()}
	}
	return kv.Mutation{}
}

var tests = [...]kv.Test{
	rrdb.CasCheckType_CT_NO_CHECK:                     kv.IfAny,
	rrdb.CasCheckType_CT_VALUE_NOT_EXIST:              kv.IfAbsent,
	rrdb.CasCheckType_CT_VALUE_NOT_EXIST_OR_EMPTY:     kv.IfAbsentOrEmpty,
	rrdb.CasCheckType_CT_VALUE_EXIST:                  kv.IfExists,
	rrdb.CasCheckType_CT_VALUE_NOT_EMPTY:              kv.IfNotEmpty,
	rrdb.CasCheckType_CT_VALUE_MATCH_ANYWHERE:         kv.IfContains,
	rrdb.CasCheckType_CT_VALUE_MATCH_PREFIX:           kv.IfHasPrefix,
	rrdb.CasCheckType_CT_VALUE_MATCH_POSTFIX:          kv.IfHasSuffix,
	rrdb.CasCheckType_CT_VALUE_BYTES_LESS:             kv.IfLess,
	rrdb.CasCheckType_CT_VALUE_BYTES_LESS_OR_EQUAL:    kv.IfLessOrEqual,
	rrdb.CasCheckType_CT_VALUE_BYTES_EQUAL:            kv.IfEqual,
	rrdb.CasCheckType_CT_VALUE_BYTES_GREATER_OR_EQUAL: kv.IfGreaterOrEqual,
	rrdb.CasCheckType_CT_VALUE_BYTES_GREATER:          kv.IfGreater,
	rrdb.CasCheckType_CT_VALUE_INT_LESS:               kv.IfIntLess,
	rrdb.CasCheckType_CT_VALUE_INT_LESS_OR_EQUAL:      kv.IfIntLessOrEqual,
	rrdb.CasCheckType_CT_VALUE_INT_EQUAL:              kv.IfIntEqual,
	rrdb.CasCheckType_CT_VALUE_INT_GREATER_OR_EQUAL:   kv.IfIntGreaterOrEqual,
	rrdb.CasCheckType_CT_VALUE_INT_GREATER:            kv.IfIntGreater,
}

// condition translates a check. An unknown type becomes an out-of-range Test, so that the write is
// answered as invalid instead of running unconditionally.
func condition(t rrdb.CasCheckType, sortKey, operand *base.Blob, show bool) kv.Condition {
	c := kv.Condition{Test: math.MaxUint8, SortKey: sortKey.Bytes(), Operand: operand.Bytes(), Show: show}
	if t >= 0 && int(t) < len(tests) {
		c.Test = tests[t]
	}
	return c
}

func replyUpdated(w *Write, from Origin, out kv.Outcome) frame.Message {
	w.updated = rrdb.UpdateResponse{
		Error: kvcode.StatusOf(out.Status), AppID: from.TableID, PartitionIndex: from.PartitionIndex, Decree: decree(out), Server: from.Server,
	}
	return &w.updated
}

// replyRemoved reports the number of sort keys in the request, whether or not they existed. Clients
// compare the count with their request.
func replyRemoved(w *Write, from Origin, out kv.Outcome) frame.Message {
	r := &rrdb.MultiRemoveResponse{
		Error: kvcode.StatusOf(out.Status), AppID: from.TableID, PartitionIndex: from.PartitionIndex, Decree: decree(out), Server: from.Server,
	}
	if out.Status == kv.OK {
		r.Count = int64(len(w.Op.(*kv.Mutate).Mutations))
	}
	return r
}

func replyIncr(_ *Write, from Origin, out kv.Outcome) frame.Message {
	return &rrdb.IncrResponse{
		Error: kvcode.StatusOf(out.Status), NewValue_: out.Sum,
		AppID: from.TableID, PartitionIndex: from.PartitionIndex, Decree: decree(out), Server: from.Server,
	}
}

func replyCheckAndSet(_ *Write, from Origin, out kv.Outcome) frame.Message {
	return &rrdb.CheckAndSetResponse{
		Error: kvcode.StatusOf(out.Status), CheckValueReturned: out.Shown.Asked, CheckValueExist: out.Shown.Exists, CheckValue: shown(out),
		AppID: from.TableID, PartitionIndex: from.PartitionIndex, Decree: decree(out), Server: from.Server,
	}
}

// replyCheckAndMutate reuses the reply of check_and_set, whose Thrift struct has the same fields.
func replyCheckAndMutate(w *Write, from Origin, out kv.Outcome) frame.Message {
	return (*rrdb.CheckAndMutateResponse)(replyCheckAndSet(w, from, out).(*rrdb.CheckAndSetResponse))
}

func shown(out kv.Outcome) *base.Blob {
	if !out.Shown.Exists {
		return nil
	}
	return base.BlobOf(out.Shown.Value)
}
