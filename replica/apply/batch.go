package apply

import (
	"cmp"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/eval"
)

// Batch applies each key's Txn as op.write would, and stops before a key that op.write would not attempt.
func (h handler) Batch(w *kv.Batch) error {
	h.evaluator.Decoded = cmp.Or(h.evaluator.Decoded, new(eval.Decoded))
	results := make([]byte, 0, len(w.Keys))
	var t kv.Txn
	defer h.batched.close()
	for i, stored := range w.Keys {
		w.Txn(i, &t)
		if i > 0 && (!h.state.Slots.Owns(stored) || h.mustWait(&t) || h.hasEnoughRecords(w)) {
			break
		}
		h.out, h.inherited = kv.Outcome{}, inheritedExpiry{}
		h.old.write = 0
		if err := h.batched.prefetch(h.storage, w.Keys, i); err != nil {
			return err
		}
		if err := h.applyKey(w, i, &t); err != nil {
			return err
		}
		h.changes.feed.End()
		results = append(results, byte(kv.BatchResultOf(&h.out)))
		if h.out.Refusal != nil {
			break
		}
	}
	h.out = kv.Outcome{Version: h.version, Results: results}
	return nil
}

// applyKey applies t, the Txn of the key with index i, unless the key's ID has a receipt. It sets h.out.
func (h handler) applyKey(w *kv.Batch, i int, t *kv.Txn) (err error) {
	if len(w.IDs) == 0 {
		return h.Txn(t)
	}
	var answered bool
	if h.out, answered, err = h.recallNamed(w.IDs[i], t); answered || err != nil {
		return err
	}
	if err = h.Txn(t); err == nil {
		h.keep(w.IDs[i], nil, t, &h.out)
	}
	return err
}

// hasEnoughRecords reports whether the log entry has exceeded one of its budgets. The values that a filter has tested
// count towards maxMade.
func (o *op) hasEnoughRecords(w *kv.Batch) bool {
	return o.made > maxMade || o.hasEnoughOldValues(w) || o.hasEnoughIndexEntries(w)
}
