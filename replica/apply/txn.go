package apply

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/arionkv/arion/kv"
)

// txn applies a transaction within one hash key. If all conditions hold it runs w.Then; otherwise
// it runs w.Else and the status is Unmet. With status Invalid, for a condition or an increment that cannot be
// evaluated or a branch that is too large, nothing has been written.
func (o *op) txn(w *kv.Txn, out *kv.Outcome) error {
	s := o.focus(w.HashKey)
	e := s.evaluator(w)
	branch, status, err := e.Branch(w)
	out.Status = status
	o.made += e.FilterWork
	if err != nil || len(branch) == 0 {
		return err
	}
	defer func() {
		if out.Status != kv.Invalid {
			o.told.add(o.slot)
		}
	}()
	if kv.MayFail(branch) {
		return o.bufferedBranch(w, branch, out)
	}
	fits, err := o.readsFit(w.HashKey, branch)
	s.lazy = w.Lazy && kv.CountKind(branch, kv.KindRemoveRange) <= kv.MaxRanges
	if fits && s.recordLimit(false) == 0 {
		s.listed, fits, err = o.listRanges(w.HashKey, branch)
	}
	if !fits {
		out.Status = kv.Invalid
		return err
	}
	if s.lazy && s.listed != nil && !o.mutationsFit(w.HashKey, branch, s.listed, entryIndexBytes) {
		s.listed = nil // its ranges become rules, although there are many already
	}
	if !o.mutationsFit(w.HashKey, branch, s.listed, maxWriteIndexBytes) {
		o.refuseForEntries()
		return nil
	}
	_, err = e.Do(branch, &out.Got)
	return err
}

// bufferedBranch carries out a branch that may fail midway, within the limits of a transaction across hash keys.
func (o *op) bufferedBranch(w *kv.Txn, branch []kv.Mutation, out *kv.Outcome) error {
	parts := []kv.Part{{HashKey: w.HashKey, Do: branch}}
	done, v, err := o.stageAll(w, parts, 0, kv.MaxTransactionResults)
	if err != nil || v.Status != kv.OK {
		out.Status, out.Results = kv.Invalid, kv.FaultResults(branch, v.Fault)
		return err
	}
	if !o.effectsFit(parts, done) {
		o.refuseForEntries()
		return nil
	}
	versions := map[string]uint64{} // of the puts; a large range takes a version of its own between them
	for i := range done[0].Effects {
		e := &done[0].Effects[i]
		if err := o.carryOutEffect(e); err != nil {
			return err
		}
		if e.Kind == kv.KindPut {
			versions[string(e.SortKey)] = o.version
		}
	}
	out.Got = done[0].Result.Got
	rest := out.Got
	for i := range branch {
		if !branch[i].Returns() {
			continue
		}
		if got := &rest[0]; got.Exists && got.Version == 0 { // the branch has written it
			got.Version = cmp.Or(versions[string(branch[i].SortKey)], o.version)
		}
		rest = rest[1:]
	}
	return nil
}

// listedRanges has the keys for the range deletes of a branch, which were read before its first mutation.
type listedRanges struct {
	keys    [][][]byte // that were live then, for each range that is still to come
	written [][]byte   // by the branch since
}

// removeNext removes the live records of the next range, in order, without reading the range again.
func (l *listedRanges) removeNext(o *op, s kv.Span) {
	keys := slices.DeleteFunc(append(l.keys[0], l.written...), func(k []byte) bool { return !s.Has(k) })
	l.keys = l.keys[1:]
	slices.SortFunc(keys, bytes.Compare)
	for _, k := range keys {
		if p, hit := o.run.find(k); !hit || o.live(p) {
			o.erase(k)
		}
	}
}
