package fakekv

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
)

// receipt is the remembered outcome of a transaction.
type receipt struct {
	verdict kv.Verdict
	request string // see fingerprint; empty for an id that a question has cancelled
	expire  uint32
}

func (r *request) transact() frame.Message {
	var q arion.TransactRequest
	if !r.into(&q) {
		return nil
	}
	t, err := kv.DecodeTransaction(q.Transaction)
	if err != nil {
		return nil
	}
	if err := t.Check(); err != nil {
		return rejection(err)
	}
	if slices.ContainsFunc(t.Parts, func(p kv.Part) bool { return r.tooLarge(putBytes(p.Do)) }) {
		return rejection(fmt.Errorf("%w: the values for one hash key exceed the table's %s", kv.ErrTooLarge, setting.MaxValueSize))
	}
	if t.ID == "" || !t.Writes() {
		return answer(r.runAll(t.Parts))
	}
	request := fingerprint(t.Parts)
	if earlier, ok := r.receipt(t.ID); ok {
		if earlier.request != "" && earlier.request != request {
			return rejection(kv.ErrIDReused)
		}
		return answer(earlier.verdict)
	}
	v := r.runAll(t.Parts)
	r.keepReceipt(t.ID, request, v)
	return answer(v)
}

func (r *request) outcome() frame.Message {
	var q arion.OutcomeRequest
	if !r.into(&q) {
		return nil
	}
	if earlier, ok := r.receipt(string(q.ID)); ok {
		return answer(earlier.verdict)
	}
	r.keepReceipt(string(q.ID), "", kv.Verdict{Status: kv.Late})
	return answer(kv.Verdict{Status: kv.Late})
}

func answer(v kv.Verdict) frame.Message {
	return &arion.TransactResponse{Err: errName(code.OK), Verdict: v.AppendTo(nil)}
}

func rejection(err error) frame.Message {
	c := code.InvalidParameters
	if errors.Is(err, kv.ErrTooLarge) {
		c = code.InvalidData
	}
	return &arion.TransactResponse{Err: errName(c), Hint: kv.Detail(err), Verdict: []byte{}}
}

// fingerprint identifies a request apart from its expiry times, which differ whenever a TTL is sent again.
func fingerprint(parts []kv.Part) string {
	parts = slices.Clone(parts)
	for i := range parts {
		parts[i].Do = slices.Clone(parts[i].Do)
		for j := range parts[i].Do {
			parts[i].Do[j].Expire = min(parts[i].Do[j].Expire, 1)
		}
	}
	return string(kv.AppendParts(nil, parts))
}

func (r *request) receipt(id string) (receipt, bool) {
	found := r.t.receipts[id]
	return found, found.expire > r.now
}

func (r *request) keepReceipt(id, request string, v kv.Verdict) {
	size := 0
	for i := range v.Results {
		size += v.Results[i].Size()
	}
	if v.Repeated = true; size > kv.MaxReceiptResults {
		v.Results = nil
	}
	if r.t.receipts == nil {
		r.t.receipts = map[string]receipt{}
	}
	r.t.receipts[id] = receipt{v, request, r.now + kv.KeepReceiptSec}
}

// runAll carries out all parts, or leaves the table as it was.
func (r *request) runAll(parts []kv.Part) kv.Verdict {
	for i, p := range parts {
		switch status, failed := r.checkAll(p.HashKey, p.If); status {
		case code.StatusOK:
		case code.StatusTryAgain:
			return kv.Verdict{Status: kv.Unmet, Part: i, Index: failed}
		default:
			return kv.Verdict{Status: kv.Invalid, Part: i, Index: failed, Fault: object.NotInteger}
		}
	}
	before := slices.Clone(r.t.store.records)
	v := kv.Verdict{Number: uint64(r.t.store.version), Results: make([]kv.PartResult, len(parts))}
	for i, p := range parts {
		for j, m := range p.Do {
			if fault := r.run(p.HashKey, m, &v.Results[i]); fault != object.None {
				r.t.store.records = before
				return kv.Verdict{Status: kv.Invalid, Part: i, Index: len(p.If) + j, Fault: fault}
			}
		}
	}
	return v
}

func (r *request) run(hashKey []byte, m kv.Mutation, result *kv.PartResult) object.Fault {
	k := key.Append(nil, hashKey, m.SortKey)
	switch m.Kind {
	case kv.KindGet:
	case kv.KindAdd:
		if fault := r.add(k, m); fault != object.None {
			return fault
		}
	default:
		r.mutate(hashKey, m)
		return object.None
	}
	var got kv.Got
	if rec := r.t.store.get(k, r.now); rec != nil {
		got = kv.Got{Exists: true, Record: kv.Record{Value: rec.value, Expire: rec.expire, WriteTimeMS: uint64(rec.writtenMS)}}
		if rec.version != r.t.store.version { // the transaction's own writes have none yet
			got.Version = uint64(rec.version)
		}
	}
	result.Got = append(result.Got, got)
	return object.None
}

func (r *request) add(k []byte, m kv.Mutation) object.Fault {
	var old int64
	if rec := r.t.store.get(k, r.now); rec != nil {
		var ok bool
		if old, ok = decimal(rec.value); !ok && len(rec.value) > 0 {
			return object.NotInteger
		}
		if m.Expire == 0 {
			m.Expire = rec.expire
		}
	}
	if m.Delta > 0 && old > math.MaxInt64-m.Delta || m.Delta < 0 && old < math.MinInt64-m.Delta {
		return object.Overflow
	}
	r.t.store.put(k, strconv.AppendInt(nil, old+m.Delta, 10), m.Expire)
	return object.None
}
