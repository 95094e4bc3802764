package fakekv

import (
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv"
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
	if slices.ContainsFunc(t.Parts, func(p kv.Part) bool { return len(p.Ops) > 0 }) {
		return &arion.TransactResponse{Err: errName(code.NotImplemented), Hint: "no hashes", Verdict: []byte{}}
	}
	if err := t.Check(); err != nil {
		return rejection(err)
	}
	if slices.ContainsFunc(t.Parts, func(p kv.Part) bool { return r.tooLarge(putBytes(p.Do)) }) {
		return rejection(fmt.Errorf("%w: the values for one hash key exceed the table's %s", kv.ErrTooLarge, setting.MaxValueSize))
	}
	whole := &kv.KeyStep{Parts: t.Parts}
	if err := version.Check(whole, version.Level); err != nil {
		return rejection(err)
	}
	r.beginTTLs(whole)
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
