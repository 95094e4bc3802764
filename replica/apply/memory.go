package apply

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
)

// A write of a few bytes can rewrite or return a large record, and an entry has room for a
// thousand of them. An entry that takes more memory than there is would end every replica's
// process, and again at each start. The bounds here decide outcomes, so they are the same
// on all servers.
const (
	// maxMade is how many bytes of values an entry may write and return before further
	// such writes are postponed.
	maxMade = 8 << 20
	// maxTxnRead bounds the values that one Txn gets or gives a new expiry.
	maxTxnRead = 2 * setting.LargestValue
)

// amplifies reports whether a write may rewrite or return stored values. All others keep
// their place in the log.
func amplifies(w kv.Write) bool {
	switch w := w.(type) {
	case *kv.Operate, *kv.TxnStep, *kv.Txn:
		return true
	case *kv.Mutate:
		return w.If.Show
	}
	return false
}

// returned is about the memory of an outcome.
func returned(out *kv.Outcome) int {
	const overhead = 64 // of each item
	n := len(out.Shown.Value)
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

// fits reports whether a branch of a Txn stays within maxTxnRead. That has to be known
// before its first step: none can be taken back.
func (o *op) fits(hashKey []byte, branch []kv.Mutation) (bool, error) {
	reads := 0
	for i := range branch {
		if readsValue(&branch[i]) {
			reads++
		}
	}
	if reads <= maxTxnRead/setting.LargestValue {
		return true, nil
	}
	total, put := 0, map[string]int{}
	for i := 0; i < len(branch) && total <= maxTxnRead; i++ {
		switch m := &branch[i]; {
		case m.Kind == kv.KindPut:
			put[string(m.SortKey)] = len(m.Value)
		case readsValue(m):
			rec, _, err := o.lookup(o.keyOf(hashKey, m.SortKey))
			if err != nil {
				return false, err
			}
			total += max(len(rec.value), put[string(m.SortKey)])
		}
	}
	return total <= maxTxnRead, nil
}

func readsValue(m *kv.Mutation) bool { return m.Kind == kv.KindGet || m.Kind == kv.KindExpire }
