package apply

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/eval"
)

// write carries out one operation on records.
//
// Three outcomes mean that it was not attempted: Foreign, if the shard does not own its keys;
// Postponed, if the entry has used up its memory budget; and Waits, if its hash key is locked, the feed is owed
// earlier changes of it, or the entry has enough old values or index entries. In the last two cases the
// leader queues the write again.
func (o *op) write(encoded []byte, id kv.WriteID, riders kv.CombinedRequests) (out kv.Outcome, err error) {
	w, err := o.decoder.Decode(encoded)
	if err != nil {
		return out, err
	}
	if !id.IsZero() {
		if out, answered, err := o.recall(id, w); answered || err != nil {
			return out, err
		}
	}
	if !w.Within(o.state.Slots) { // the gate has checked it, but a split may have entered the log since
		return kv.Outcome{Foreign: true}, nil
	}
	if (o.state.Deferred != nil || len(o.txns.Locks) > 0) && o.mustWait(w) {
		return kv.Outcome{Waits: true}, nil
	}
	if o.hasEnoughOldValues(w) || o.hasEnoughIndexEntries(w) {
		// Waits keeps the order of writes, but a step must not wait for its own locks.
		s, isStep := w.(*kv.KeyStep)
		unlocks := isStep && s.Unlocks()
		return kv.Outcome{Waits: !unlocks, Postponed: unlocks}, nil
	}
	if (o.made > maxMade && amplifies(w)) || o.hasEnoughRequests() {
		return kv.Outcome{Postponed: true}, nil
	}
	if free, err := o.allFree(riders); !free {
		return kv.Outcome{Refusal: kv.ErrIDTaken}, err
	}
	if o.restamp || o.told.some && o.outdatesTold(w) {
		if err := o.nextVersion(); err != nil {
			return out, err
		}
	}
	o.out, o.inherited = kv.Outcome{Version: o.version}, inheritedExpiry{}
	_, transacts := w.(*kv.KeyStep)
	o.roundsUp = (transacts || !id.IsZero()) && o.has(release.WholeDefaultTTL)
	o.old.write = 0
	o.putBytes = 0
	err = w.Dispatch(handler{o})
	if amplifies(w) && o.putBytes > len(encoded)+freeBytes {
		o.out.Surplus = o.putBytes - len(encoded)
	}
	o.judgedMS = 0
	o.ahead.focus(nil)
	if !o.out.Waits && !o.out.Postponed && !o.out.Foreign {
		o.keep(id, riders, w, &o.out)
	}
	o.touched.note(w)
	return o.out, err
}

// freeBytes is what a write may store beyond its size without a surplus, for stamps, locks and the like.
const freeBytes = 128

// handler applies a decoded write. It does not know the table's model; that a write fits it has
// been checked before it was proposed.
type handler struct{ *op }

func (h handler) Put(w *kv.Put) error         { return h.store(w.Key, w.Value, w.Expire) }
func (h handler) KeyStep(w *kv.KeyStep) error { return h.keyStep(w, &h.out) }
func (h handler) Wipe(w *kv.Wipe) error       { return h.wipe(w, &h.out) }
func (h handler) Update(w *kv.Update) error   { return h.update(w, &h.out) }
func (h handler) Operate(w *kv.Operate) error { return h.operate(w, &h.out) }
func (h handler) TxnStep(w *kv.TxnStep) error { return h.transact(w, &h.out) }
func (h handler) Index(w *kv.Index) error     { return h.index(w, &h.out) }

func (h handler) Mutate(w *kv.Mutate) error {
	if !h.mutationsFit(w.HashKey, w.Mutations, nil, maxWriteIndexBytes) {
		h.refuseForEntries()
		return nil
	}
	return h.focus(w.HashKey).evaluator(w).Mutate(w, &h.out)
}

func (h handler) Remove(w *kv.Remove) error {
	h.erase(w.Key)
	return nil
}

func (h handler) Add(w *kv.Add) error {
	slot, hashKey, sortKey, err := key.DecodeStored(w.Key)
	if err != nil {
		return err
	}
	return h.open(hashKey, slot).evaluator(w).Add(sortKey, w, &h.out)
}

func (h handler) Txn(w *kv.Txn) error {
	err := h.txn(w, &h.out)
	h.out.Version = h.version // a deferred rule takes a new one
	return err
}

func (h handler) Edit(w *kv.Edit) error {
	s, before := h.focus(w.HashKey), h.made
	s.lazy = w.Lazy
	h.judgedMS = h.stampMS
	env := h.moment().Env(w.HashKey, int(w.MaxValue), eval.RulesOf(w, h.level))
	if w.Whole {
		return h.wholeEdit(s, w.Ops, env)
	}
	if fits, err := s.editFits(w.Ops, env); !fits {
		h.refuseForEntries()
		return err
	}
	results, work, err := object.Run(nil, s, w.Ops, env)
	h.made = max(h.made, before+work)
	h.out.Results, h.out.Version = results, h.version
	return err
}

func (h handler) Duplicate(w *kv.Duplicate) error {
	before := h.stampMS
	err := h.duplicate(w, &h.out)
	h.restamp = h.stampMS > before
	return err
}

func (h handler) Drop(w *kv.Drop) error {
	h.drop(w, &h.out)
	return h.dropProvisional()
}
