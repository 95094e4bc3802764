package fakekv

import (
	"cmp"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv"
)

func (r *request) getRecord() frame.Message {
	var q arion.GetRequest
	if !r.into(&q) {
		return nil
	}
	return &arion.GetResponse{Record: versioned(r.t.store.get(q.Key, r.now))}
}

// versioned describes a record, which may be nil.
func versioned(rec *record) *arion.VersionedRecord {
	if rec == nil {
		return &arion.VersionedRecord{Value: []byte{}}
	}
	return &arion.VersionedRecord{Exists: true, Value: rec.value, Version: rec.version, Expire: int32(rec.expire), WriteTimeMs: rec.writtenMS}
}

func (r *request) txn() frame.Message {
	var q arion.TxnRequest
	if !r.into(&q) {
		return nil
	}
	write, err := new(kv.Decoder).Decode(q.Txn)
	txn, ok := write.(*kv.Txn)
	if err != nil || !ok || r.tooLarge(max(putBytes(txn.Then), putBytes(txn.Else))) {
		return nil
	}
	if version.Check(txn, version.Level) != nil {
		r.refusal = code.InvalidParameters
		return nil
	}
	e := r.evaluator(txn.HashKey, txn)
	branch, status, _ := e.Branch(txn)
	var got []kv.Got
	var fault *int32
	if !kv.MayFail(branch) {
		_, _ = e.Do(branch, &got) // it cannot fail
	} else if v := r.runAll([]kv.Part{{HashKey: txn.HashKey, Do: branch}}); v.Status == kv.OK {
		got = v.Results[0].Got
	} else {
		status = kv.Invalid
		if kv.FaultResults(branch, v.Fault) != nil {
			fault = new(int32(v.Fault))
		}
	}
	out := &arion.TxnResponse{Held: status == kv.OK, Fault: fault, Version: r.t.store.version, Got: []*arion.VersionedRecord{}}
	if status == kv.Invalid {
		out.Status = int32(statusCodes[status])
	}
	for _, g := range got {
		var rec *record
		if g.Exists {
			rec = &record{value: append([]byte{}, g.Value...), expire: g.Expire, version: cmp.Or(int64(g.Version), out.Version), writtenMS: int64(g.WriteTimeMS)}
		}
		out.Got = append(out.Got, versioned(rec))
	}
	return out
}

func putBytes(mutations []kv.Mutation) (n int) {
	for _, m := range mutations {
		if m.Kind == kv.KindPut || m.Kind == kv.KindPatch {
			n += len(m.Value)
		}
	}
	return n
}
