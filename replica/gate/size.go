package gate

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
)

// keyRoom is the allowance for keys and protocol overhead on top of the values of a request.
const keyRoom = 128 << 10

// maxRequestBytes bounds a write as it was sent, before it is decoded.
//
// The arguments of an operation on bins may be far larger than what it stores, as when values are
// added to a sketch or removed from a list. Apply limits the record that results, so such a request
// may be as large as any, unless the table was given a lower limit than that of a record.
func maxRequestBytes(s *setting.Values) int {
	if s.Model == setting.ModelBins && s.MaxValueSize >= bins.MaxBytes {
		return setting.LargestValue + keyRoom
	}
	return s.MaxValueSize + keyRoom
}

// valueBytes is the sum of the values that w stores as they are, which the table's
// setting.MaxValueSize limits. Of a Txn only the larger branch counts, since only one is carried out.
func valueBytes(w kv.Write) (n int) {
	switch w := w.(type) {
	case *kv.Put:
		return len(w.Value)
	case *kv.Mutate:
		return putBytes(w.Mutations)
	case *kv.Txn:
		return max(putBytes(w.Then), putBytes(w.Else))
	case *kv.Update:
		for i := range w.Steps {
			n += len(w.Steps[i].Value)
		}
	case *kv.Operate:
		return binBytes(w.Ops)
	case *kv.TxnStep:
		return binBytes(w.Write.Ops)
	case interface{ ValueBytes() int }:
		return w.ValueBytes()
	}
	return n
}

func putBytes(mutations []kv.Mutation) (n int) {
	for i := range mutations {
		if m := &mutations[i]; m.Kind == kv.KindPut {
			n += len(m.Value)
		}
	}
	return n
}

// binBytes is the sum of the values that encoded operations write or add to bins.
func binBytes(ops []byte) (n int) {
	for op, rest, ok := kv.CutOp(ops); ok; op, rest, ok = kv.CutOp(rest) {
		if op.Code == bins.OpWrite || op.Code == bins.OpAppend || op.Code == bins.OpPrepend {
			n += len(op.Value)
		}
	}
	return n
}
