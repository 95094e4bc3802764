package fakekv

import (
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv"
)

// txnOrBatch serves a call that carries either a kv.Txn or a kv.Batch. It processes all keys of a batch, because the
// fake has neither locks nor budgets.
func (r *request) txnOrBatch() frame.Message {
	var q arion.TxnRequest
	if !r.into(&q) {
		return nil
	}
	write, _ := new(kv.Decoder).Decode(q.Txn) // request.txn rejects a malformed write
	batch, ok := write.(*kv.Batch)
	switch {
	case !ok:
		return r.txn()
	case r.tooLarge(len(batch.Update)):
		return nil
	case version.Check(batch, version.Level) != nil:
		r.refusal = code.InvalidParameters
		return nil
	}
	results := make([]byte, len(batch.Keys))
	var txn kv.Txn
	for i := range batch.Keys {
		batch.Txn(i, &txn)
		v := r.runAll([]kv.Part{{HashKey: txn.HashKey, If: txn.If, Do: txn.Then}})
		results[i] = byte(kv.BatchResultOf(&kv.Outcome{Status: v.Status, Results: []byte{byte(v.Fault)}}))
	}
	return &arion.TxnResponse{Held: true, Version: r.t.store.version, Got: []*arion.VersionedRecord{}, Results: results}
}
