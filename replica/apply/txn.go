package apply

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// txn applies a transaction within one hash key. If all conditions hold it runs w.Then; otherwise
// it runs w.Else and the status is Unmet. With status Invalid, for a condition that cannot be
// evaluated or a branch that is too large, nothing has been written.
func (o *op) txn(w *kv.Txn, out *kv.Outcome) error {
	o.ahead.focus(w.HashKey)
	for i := range w.If {
		rec, exists, err := o.lookup(o.keyOf(w.HashKey, w.If[i].SortKey))
		if err != nil {
			return err
		}
		if s := holds(&w.If[i], rec, exists); s != kv.OK {
			out.Status = s
			break
		}
	}
	branch := w.Then
	switch out.Status {
	case kv.Unmet:
		branch = w.Else
	case kv.Invalid:
		return nil
	}
	if fits, err := o.readsFit(w.HashKey, branch); !fits {
		out.Status = kv.Invalid
		return err
	}
	if w.Lazy && countRanges(branch) <= maxLazyRanges && o.eagerLimit(o.keyOf(w.HashKey, nil), false) > 0 {
		return o.lazyBranch(w.HashKey, branch, out)
	}
	inRanges, fits, err := o.keysInRanges(w.HashKey, branch)
	if !fits {
		out.Status = kv.Invalid
		return err
	}
	// The ranges were read before the first step, so a range delete must also consider the keys
	// that the branch has put since.
	var written [][]byte
	for i := range branch {
		o.told.add(o.slot)
		m, k := &branch[i], o.keyOf(w.HashKey, branch[i].SortKey)
		if m.Kind == kv.KindPut && inRanges != nil {
			written = append(written, k)
		}
		if m.Kind == kv.KindRemoveRange {
			o.eraseAmong(append(inRanges[i], written...), k, o.rangeEnd(w.HashKey, m))
		} else if err := o.mutation(k, m, out); err != nil {
			return err
		}
	}
	return nil
}

// maxLazyRanges is the most range deletes in a branch that is carried out lazily. It bounds the branch's work.
const maxLazyRanges = 16

func countRanges(branch []kv.Mutation) (n int) {
	for i := range branch {
		if branch[i].Kind == kv.KindRemoveRange {
			n++
		}
	}
	return n
}

// lazyBranch carries out a branch whose range deletes may be of any size.
func (o *op) lazyBranch(hashKey []byte, branch []kv.Mutation, out *kv.Outcome) (err error) {
	for i := 0; i < len(branch) && err == nil; i++ {
		m, k := &branch[i], o.keyOf(hashKey, branch[i].SortKey)
		if m.Kind == kv.KindRemoveRange {
			err = o.removeLazily(kv.Span{Lower: k, Upper: o.rangeEnd(hashKey, m)})
		} else {
			err = o.mutation(k, m, out)
		}
		o.told.add(o.slot)
	}
	return err
}

// eraseAmong removes the live records in [lower, upper), in order, without reading the range again. keys
// are those that were live when the Txn began, and those that it has put since.
func (o *op) eraseAmong(keys [][]byte, lower, upper []byte) {
	keys = slices.DeleteFunc(keys, func(k []byte) bool { return bytes.Compare(k, lower) < 0 || bytes.Compare(k, upper) >= 0 })
	slices.SortFunc(keys, bytes.Compare)
	for _, k := range keys {
		if p, hit := o.run.find(k); !hit || o.live(p) {
			o.erase(k)
		}
	}
}

// mutation applies one step of a kv.Txn, other than a range delete, to the record of k.
func (o *op) mutation(k []byte, m *kv.Mutation, out *kv.Outcome) error {
	switch m.Kind {
	case kv.KindPut:
		o.store(k, m.Value, m.Expire)
	case kv.KindRemove:
		o.erase(k)
	case kv.KindExpire:
		rec, exists, err := o.lookup(k)
		if err != nil || !exists {
			return err
		}
		o.store(k, o.run.clone(rec.value), m.Expire)
	case kv.KindGet:
		rec, exists, err := o.lookup(k)
		if err != nil {
			return err
		}
		rec.value = bytes.Clone(rec.value)
		out.Got = append(out.Got, rec.got(exists))
	}
	return nil
}

// rangeEnd is the stored key below which a KindRemoveRange removes.
func (o *op) rangeEnd(hashKey []byte, m *kv.Mutation) []byte {
	if len(m.Value) == 0 {
		return key.Successor(o.keyOf(hashKey, nil))
	}
	return o.keyOf(hashKey, m.Value)
}
