package inventory

import (
	"context"
	"time"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/recount"
	"github.com/arionkv/arion/replica/setcount"
)

// Counted holds the per-set record counts of one replica of a table of model bins.
type Counted struct {
	Sets  map[string]setcount.Amount
	Leads bool
}

func (v *Inventory) replicasOf(table int32) (all []*host.Replica) {
	v.host.EachOf(setting.ModelBins, func(id, _ int32, r *host.Replica) {
		if id == table {
			all = append(all, r)
		}
	})
	return all
}

// Counts returns the record counts of this node's replicas of a table of model bins. It does not read any
// records.
func (v *Inventory) Counts(table int32) (all []Counted) {
	for _, r := range v.replicasOf(table) {
		all = append(all, Counted{r.SetCounts(), r.Leading()})
	}
	return all
}

// CountAccuracies returns, for each table of model bins, the worst accuracy among its replicas' record
// counts.
func (v *Inventory) CountAccuracies() map[int32]setcount.Accuracy {
	worst := map[int32]setcount.Accuracy{}
	v.host.EachOf(setting.ModelBins, func(table, _ int32, r *host.Replica) {
		worst[table] = max(worst[table], r.CountAccuracy())
	})
	return worst
}

// RefreshCounts corrects the record counts of this node's replicas of a table; see recount.Runner.Refresh.
func (v *Inventory) RefreshCounts(ctx context.Context, table int32, maxWait time.Duration) {
	t := recount.Target{Table: table}
	for _, r := range v.replicasOf(table) {
		t.Replicas = append(t.Replicas, r)
	}
	v.host.Recounts().Refresh(ctx, t, maxWait)
}
