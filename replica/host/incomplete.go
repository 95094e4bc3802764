package host

import (
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// incompleteFor is how long the result of incomplete is kept for the other replicas of the restore.
const incompleteFor = 10 * time.Minute

// searches has a func() (txn.Incomplete, error) for each searchKey. A search reads the archive of the
// whole table, so the replicas of a node share it.
var searches sync.Map

type searchKey struct {
	host *Host
	from setting.Source
}

// incomplete returns the transactions that a restore leaves out, and logs their records. All nodes
// find the same.
func (h *Host) incomplete(from setting.Source, src *source) (txn.Incomplete, error) {
	if !from.Whole || src.table.Cut == nil {
		return txn.Incomplete{}, nil
	}
	k := searchKey{h, from}
	search, _ := searches.LoadOrStore(k, sync.OnceValues(func() (txn.Incomplete, error) {
		left, err := src.table.Incomplete(h.ctx, src.store, from.UntilMS, from.HorizonMS)
		if err != nil {
			searches.Delete(k)
			return left, err
		}
		time.AfterFunc(incompleteFor, func() { searches.Delete(k) })
		for _, stored := range left.Records {
			h.log.WithField("backup", from.Backup).WithField("table", from.Table).WithField("digest", fmt.Sprintf("%x", stored[min(key.SlotLen, len(stored)):])).
				Info("record is restored as it was before a transaction that was under way")
		}
		return left, nil
	}))
	return search.(func() (txn.Incomplete, error))()
}
