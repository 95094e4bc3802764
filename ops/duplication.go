package ops

import (
	"cmp"

	"github.com/arionkv/arion/kv/key"
)

// Duplication is how far a shard is that sends its changes to another cluster.
type Duplication struct {
	Table string           `json:"table"`
	Shard int32            `json:"shard"`
	ID    uint64           `json:"id"`
	To    string           `json:"to"` // meta servers
	As    string           `json:"as"` // name of the table there
	State DuplicationState `json:"state"`
	// UntilMS says that everything was sent that was written before, Unix milliseconds.
	UntilMS uint64 `json:"until_ms"`
	// BehindMS is how old the oldest change is that was not sent yet.
	BehindMS int64  `json:"behind_ms"`
	Error    string `json:"error,omitempty"`
	// Drained says that the table denies writes, and that all were sent that it took before.
	Drained bool      `json:"drained"`
	Slots   key.Slots `json:"slots"`
	// Into is the number of the table there that all this is about. It is 0 before the duplication has
	// begun, and for Apache Pegasus.
	Into uint64 `json:"into,omitempty"`
	// Metas are the meta servers that the other cluster has named, if To lacks some of them.
	Metas string `json:"metas,omitempty"`
	// ClusterID identifies the cluster that receives the changes. It is 0 until that cluster has answered, and
	// for Apache Pegasus.
	ClusterID int64 `json:"cluster_id,omitempty"`
	// Withheld says that a filter, which may have been removed since, has kept records from the other cluster.
	Withheld bool `json:"withheld,omitempty"`
	// Copied says that the full copy has ended, which the state does not show while the duplication is paused.
	Copied bool `json:"copied,omitempty"`
}

// DuplicationSummary is how far a table is.
type DuplicationSummary struct {
	Duplication     // the worst of its shards
	Shards      int // that told
	// Whole is set if the reports cover every slot exactly once. Drained and BehindMS describe only
	// the shards that reported, so they hold for the table only if Whole is set.
	Whole bool
}

// SumDuplications combines the reports of shard leaders, by the id of the duplication. A planned
// failover relies on the result, so it is pessimistic: every figure is that of the worst report,
// and Whole is false if slots are missing or if ranges from before and after a split overlap.
func SumDuplications(shards []Duplication) map[uint64]DuplicationSummary {
	type place struct {
		id    uint64
		slots key.Slots
	}
	all, told, seen := map[uint64]DuplicationSummary{}, map[uint64]uint32{}, map[place]bool{}
	ranges := map[uint64][]key.Slots{}
	for _, d := range shards {
		sum, known := all[d.ID]
		if !known {
			sum.Duplication = d
		}
		sum.Withheld, sum.Copied = sum.Withheld || d.Withheld, sum.Copied && d.Copied
		// A former leader may not know yet that it is one. Its shard counts once, with the worse of both.
		if at := (place{d.ID, d.Slots}); !seen[at] {
			seen[at] = true
			sum.Shards++
			ranges[d.ID] = append(ranges[d.ID], d.Slots)
			told[d.ID] += d.Slots.To - d.Slots.From
		}
		sum.Drained, sum.UntilMS = sum.Drained && d.Drained, min(sum.UntilMS, d.UntilMS)
		sum.BehindMS = max(sum.BehindMS, d.BehindMS)
		if d.State != DuplicationFollows && sum.State != DuplicationStopped {
			sum.State = d.State
		}
		sum.Error, sum.ClusterID = cmp.Or(sum.Error, d.Error), cmp.Or(sum.ClusterID, d.ClusterID)
		sum.Whole = told[d.ID] == key.SlotCount && coverAll(ranges[d.ID])
		all[d.ID] = sum
	}
	return all
}

// DuplicationState is what a shard is doing.
type DuplicationState string

// The states.
const (
	DuplicationStarts  DuplicationState = "starts"
	DuplicationCopies  DuplicationState = "copies"
	DuplicationFollows DuplicationState = "follows"
	DuplicationPaused  DuplicationState = "paused"
	// DuplicationStopped means that the shard sends nothing until an operator acts; the error says how.
	DuplicationStopped DuplicationState = "stopped"
)
