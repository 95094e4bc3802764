package fakekv

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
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
	out, branch := &arion.TxnResponse{Held: true, Version: r.t.store.version, Got: []*arion.VersionedRecord{}}, txn.Then
	switch status, _ := r.checkAll(txn.HashKey, txn.If); status {
	case code.StatusOK:
	case code.StatusTryAgain:
		out.Held, branch = false, txn.Else
	default:
		out.Held, out.Status, branch = false, int32(status), nil
	}
	for _, m := range branch {
		if m.Kind == kv.KindGet {
			out.Got = append(out.Got, versioned(r.t.store.get(key.Append(nil, txn.HashKey, m.SortKey), r.now)))
		} else {
			r.mutate(txn.HashKey, m)
		}
	}
	return out
}

func putBytes(mutations []kv.Mutation) (n int) {
	for _, m := range mutations {
		if m.Kind == kv.KindPut {
			n += len(m.Value)
		}
	}
	return n
}

// checkAll returns the status and the index of the first condition that does not hold.
func (r *request) checkAll(hashKey []byte, conditions []kv.Condition) (code.Status, int) {
	for i, c := range conditions {
		rec := r.t.store.get(key.Append(nil, hashKey, c.SortKey), r.now)
		if c.Test == kv.IfVersion {
			if !bytes.Equal(c.Operand, binary.BigEndian.AppendUint64(nil, uint64(versioned(rec).Version))) {
				return code.StatusTryAgain, i
			}
		} else if status := check(int(c.Test-kv.IfAny), rec, c.Operand, decimal); status != code.StatusOK { // both count in the same order
			return status, i
		}
	}
	return code.StatusOK, 0
}

func (r *request) mutate(hashKey []byte, m kv.Mutation) {
	s, k := &r.t.store, key.Append(nil, hashKey, m.SortKey)
	switch m.Kind {
	case kv.KindPut:
		s.put(k, m.Value, m.Expire)
	case kv.KindRemove:
		s.remove(k)
	case kv.KindExpire:
		if rec := s.get(k, r.now); rec != nil {
			s.put(k, rec.value, m.Expire)
		}
	case kv.KindRemoveRange:
		p := hashSpan(hashKey)
		if p.start = k; len(m.Value) > 0 {
			p.stop = key.Append(nil, hashKey, m.Value)
		}
		lo, hi := s.bounds(p)
		s.records = slices.Delete(s.records, lo, hi)
	}
}
