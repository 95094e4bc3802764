package restore

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// incompleteFor is how long the result of incomplete is kept for the other replicas of the restore.
const incompleteFor = 10 * time.Minute

// incomplete returns the transactions that a restore leaves out, and logs their records. All nodes
// find the same.
func (r *Restorer) incomplete(ctx context.Context, from setting.Source, src *source) (txn.Incomplete, error) {
	if !from.Whole || src.table.Cut == nil {
		return txn.Incomplete{}, nil
	}
	search, _ := r.searches.LoadOrStore(from, sync.OnceValues(func() (txn.Incomplete, error) {
		left, err := src.table.Incomplete(ctx, src.store, from.UntilMS, from.HorizonMS)
		if err != nil {
			r.searches.Delete(from)
			return left, err
		}
		time.AfterFunc(incompleteFor, func() { r.searches.Delete(from) })
		for _, stored := range left.Records {
			r.Log.WithField("backup", from.Backup).WithField("table", from.Table).WithField("digest", fmt.Sprintf("%x", stored[min(key.SlotLen, len(stored)):])).
				Info("record is restored as it was before a transaction that was under way")
		}
		return left, nil
	}))
	return search.(func() (txn.Incomplete, error))()
}
