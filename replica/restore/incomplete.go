package restore

import (
	"context"
	"sync"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/deferred"
)

// incompleteFor is how long the result of Restorer.incomplete is cached for the restore's other replicas.
const incompleteFor = 10 * time.Minute

// incomplete returns the partially committed transactions that a restore must omit, and logs the affected
// records. The result is the same on all nodes.
func (r *Restorer) incomplete(ctx context.Context, from setting.Source, src *source, progress Progress) (txn.Incomplete, error) {
	if !from.Whole || src.table.Cut == nil && from.HorizonMS == 0 {
		return txn.Incomplete{}, nil
	}
	search, _ := r.searches.LoadOrStore(from, sync.OnceValues(func() (txn.Incomplete, error) {
		left, err := src.table.FindIncomplete(ctx, src.store, from, progress.between(src.UntilMS, from.HorizonMS, "searched for transactions"))
		if err != nil {
			r.searches.Delete(from)
			return left, err
		}
		time.AfterFunc(incompleteFor, func() { r.searches.Delete(from) })
		field := "digest"
		if left.HashKeys {
			field = "hash_key"
		}
		for _, stored := range left.Records {
			r.Log.WithField("backup", from.Backup).WithField("table", from.Table).WithField(field, left.Name(stored)).
				Info("record is restored to its state before a transaction that was still in progress")
		}
		return left, nil
	}))
	return search.(func() (txn.Incomplete, error))()
}

// without wraps a visitor of archived changes. The returned visitor removes the changes that belong to the given
// incomplete transactions, and passes the remaining changes to the wrapped visitor.
func without(left txn.Incomplete, visit func(uint64, []byte) error) func(uint64, []byte) error {
	if !left.HashKeys || len(left.IDs) == 0 {
		return backup.Without(left, visit)
	}
	return backup.WithoutHashKeys(left, func(encoded []byte) []byte {
		rule, _, _ := deferred.CutRule(encoded) // visit reports a malformed rule
		return rule.Lower
	}, visit)
}
