package api

import (
	"context"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// keepWhole adds options to a restore's source so that each transaction is restored either completely or not at
// all. It returns the updated source. The options are added only if the backup was made by Arion.
//
// The name argument is the name of the new table. If that table is already being restored, keepWhole reuses its
// options, so that a repeated request yields the same source even though the archive has grown.
func keepWhole(state *catalog.State, t *backup.Table, reach plan.Reach, from setting.Source, name string) setting.Source {
	from.Whole = len(t.Shards) > 0
	if from.Whole {
		from.Level = state.Settings.ReleaseLevel
	}
	if !from.Whole || from.UntilMS == 0 {
		return from
	}
	transactsLater := t.Model() == setting.ModelRecords && reach.Transactions
	if t.Cut == nil && !transactsLater {
		return from
	}
	if old := state.TableNamed(name); old != nil && old.Status == catalog.StatusCreating {
		values, _ := setting.Parse(old.Envs)   // validated when the table was created
		values.Source.Expiries = from.Expiries // Restore.ChangeExpiries sets them later
		if from.HorizonMS, from.AwaitRepeats = values.Source.HorizonMS, values.Source.AwaitRepeats; from == values.Source {
			return from
		}
	}
	from.AwaitRepeats = t.Model() == setting.ModelRecords
	from.HorizonMS = max(from.UntilMS, min(uint64(reach.UntilMS), lastRead(from)))
	return from
}

// lastRead returns the time up to which a restore may read the archive, or 0 if it has no target time.
func lastRead(from setting.Source) uint64 {
	if from.UntilMS == 0 {
		return 0
	}
	return from.UntilMS + uint64(backup.LookAhead.Milliseconds())
}

const (
	// incompleteTimeout limits how long a preview searches for incomplete transactions. During the actual
	// restore, the replica servers have no such limit.
	incompleteTimeout = 2 * time.Second
	// maxNamedRecords is the maximum number of records that a preview lists.
	maxNamedRecords = 20
)

// incomplete reports which transactions a restore would omit because they are incomplete.
func incomplete(ctx context.Context, at store.Store, t *backup.Table, from setting.Source) (*plan.Incomplete, error) {
	search, cancel := context.WithTimeout(ctx, incompleteTimeout)
	defer cancel()
	left, err := t.Incomplete(search, at, from)
	switch {
	case err != nil && search.Err() != nil:
		return &plan.Incomplete{Unknown: true}, ctx.Err()
	case err != nil || len(left.IDs) == 0:
		return nil, err
	}
	out := &plan.Incomplete{Transactions: len(left.IDs), Records: len(left.Records), SinceMS: int64(left.SinceMS)}
	for _, stored := range left.Records[:min(len(left.Records), maxNamedRecords)] {
		out.Digests = append(out.Digests, left.Name(stored))
	}
	return out, nil
}
