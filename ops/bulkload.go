package ops

import (
	"cmp"
	"slices"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// ShardLoad is how far the leader of a shard is with one state of a bulk load.
type ShardLoad struct {
	Table int64             `json:"table"` // random number
	ID    uint64            `json:"id"`
	State setting.LoadState `json:"state"`
	Slots key.Slots         `json:"slots"`
	// Begun says that the first entry of the load is applied, and Done that the state's work is.
	Begun bool `json:"begun"`
	Done  bool `json:"done"`
	// Bytes is the size of the shard's files, and DoneBytes that of those it is through with.
	Bytes     int64 `json:"bytes"`
	DoneBytes int64 `json:"done_bytes"`
	// Error is what holds it up. Fatal says that trying again is useless.
	Error string `json:"error,omitempty"`
	Fatal bool   `json:"fatal,omitempty"`
}

// TableLoad is how far the bulk load of a table is.
type TableLoad struct {
	Table   string           `json:"table"`
	Load    setting.BulkLoad `json:"load"`
	Percent int              `json:"percent"` // of the present state
	// Begun and Done hold once they do for all slots, Fatal once it does for one.
	Begun   bool   `json:"begun"`
	Done    bool   `json:"done"`
	Fatal   bool   `json:"fatal,omitempty"`
	Trouble string `json:"trouble,omitempty"`
}

// SumLoad sums up what leaders report about the load of the table with a number. Reports may overlap,
// as those of a former leader do; those about another load or state do not count.
func SumLoad(name string, number int64, l setting.BulkLoad, reports []ShardLoad) TableLoad {
	sum, share := TableLoad{Table: name, Load: l}, 0.0
	var begun, done []key.Slots
	for _, r := range reports {
		if r.Table != number || r.ID != l.ID || r.State != l.State {
			continue
		}
		part := float64(r.DoneBytes) / float64(max(r.Bytes, 1))
		if r.Begun {
			begun = append(begun, r.Slots)
		}
		if r.Done {
			done, part = append(done, r.Slots), 1
		}
		if r.Error != "" && !sum.Fatal {
			sum.Trouble, sum.Fatal = r.Error, r.Fatal
		}
		share += part * float64(r.Slots.To-r.Slots.From) / key.SlotCount
	}
	sum.Begun, sum.Done, sum.Percent = coverAll(begun), coverAll(done), min(int(100*share), 100)
	return sum
}

// coverAll reports whether each slot is in one of the ranges, which it sorts.
func coverAll(ranges []key.Slots) bool {
	slices.SortFunc(ranges, func(a, b key.Slots) int { return cmp.Compare(a.From, b.From) })
	end := uint32(0)
	for _, r := range ranges {
		if r.From <= end {
			end = max(end, r.To)
		}
	}
	return end == key.SlotCount
}

// State is the word for people.
func (l TableLoad) State() string {
	if l.Load.Paused {
		return "paused"
	}
	return string(l.Load.State)
}

// Job is the load as work in the background.
func (l TableLoad) Job() Job {
	return Job{Kind: "bulk_load", Object: l.Table, State: l.State(), Percent: l.Percent, Left: l.Trouble}
}
