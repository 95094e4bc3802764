package apply

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/setting"
)

// A write of a few bytes can rewrite or return a large record, and an entry has room for a
// thousand of them. An entry that takes more memory than there is would end every replica's
// process, and again at each start. The bounds here decide outcomes, so they are the same
// on all servers.
const (
	// maxMade is how many bytes of values an entry may write and return, and of keys delete,
	// before further such writes are postponed.
	maxMade = 8 << 20
	// workPerMadeByte lets the work of a bins.Meter count towards maxMade, which a quarter of a second then uses up.
	workPerMadeByte = 32
	// maxTxnRead bounds the values that one Txn gets or gives a new expiry.
	maxTxnRead = 2 * setting.LargestValue
	// maxTxnRemoved bounds the keys in the ranges that one Txn removes, in bytes.
	maxTxnRemoved = 64 << 20
	// overhead is about what an item takes beside its bytes.
	overhead = 64
)

// amplifies reports whether a small write can rewrite or return large stored values, or delete many
// records. Only such writes are postponed for maxMade.
func amplifies(w kv.Write) bool {
	switch w := w.(type) {
	case *kv.Operate, *kv.TxnStep, *kv.KeyStep, *kv.Txn, *kv.Batch, *kv.Edit:
		return true
	case *kv.Mutate:
		return w.If.Show
	case *kv.Update:
		return slices.ContainsFunc(w.Steps, func(s kv.Step) bool { return s.Act == kv.ActRemoveRange || s.Act == kv.ActCloseSession })
	}
	return false
}

// returned is about the memory of an outcome.
func returned(out *kv.Outcome) int {
	n := len(out.Shown.Value) + len(out.Results)
	for i := range out.Got {
		n += overhead + len(out.Got[i].Value)
	}
	if out.Operated != nil {
		for i := range out.Operated.Results {
			n += overhead + len(out.Operated.Results[i].Value)
		}
	}
	return n
}

// listRanges lists, for each range delete in a branch of a Txn, the keys of the records
// that are in its range now. fits is false if they exceed maxTxnRemoved. That has to be known before
// the first step: none can be taken back.
func (o *op) listRanges(hashKey []byte, branch []kv.Mutation) (listed *listedRanges, fits bool, err error) {
	total := 0
	for i := 0; i < len(branch) && total <= maxTxnRemoved; i++ {
		m := &branch[i]
		if m.Kind != kv.KindRemoveRange {
			continue
		}
		total += i * (overhead + len(hashKey)) // it may pass all that the steps before it have written
		var inRange [][]byte
		add := func(k []byte, _ found) (more bool, err error) {
			total += overhead + len(k)
			inRange = append(inRange, bytes.Clone(k))
			return total <= maxTxnRemoved, nil
		}
		span := (&txn.Effect{SortKey: m.SortKey, Value: m.Value}).Span(hashKey)
		if err := o.walk(span.Lower, span.Upper, false, add); err != nil {
			return nil, false, err
		}
		listed = cmp.Or(listed, &listedRanges{})
		listed.keys = append(listed.keys, inRange)
	}
	o.made += total // also if it is refused: the walk was made
	return listed, total <= maxTxnRemoved, nil
}

// readsFit reports whether the values that a branch reads stay within maxTxnRead. A branch with too
// few reads to exceed it needs no lookup. Otherwise each read counts with the larger of the stored
// value and one that the branch has put before it.
func (o *op) readsFit(hashKey []byte, branch []kv.Mutation) (bool, error) {
	reads := 0
	for i := range branch {
		if branch[i].Reads() {
			reads++
		}
	}
	if reads <= maxTxnRead/setting.LargestValue {
		return true, nil
	}
	total, put := 0, map[string]int{}
	for i := 0; i < len(branch) && total <= maxTxnRead; i++ {
		m := &branch[i]
		if m.Reads() {
			rec, _, err := o.lookup(o.keyOf(hashKey, m.SortKey))
			if err != nil {
				return false, err
			}
			total += max(len(rec.value), put[string(m.SortKey)])
		}
		if m.Kind == kv.KindPut {
			put[string(m.SortKey)] = len(m.Value)
		}
	}
	return total <= maxTxnRead, nil
}
