package ops

import (
	"cmp"
	"slices"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// ReplicaLoad is how far a replica is with a bulk load.
type ReplicaLoad struct {
	ID       uint64    `json:"id"`
	Group    int64     `json:"group"`
	Replica  int64     `json:"replica"`
	Slots    key.Slots `json:"slots"`
	Leads    bool      `json:"leads"`
	Staged   Staged    `json:"staged,omitzero"`
	Ingested bool      `json:"ingested"`
	// Bytes is the size of the shard's files, and DoneBytes that of those it has read.
	Bytes     int64 `json:"bytes"`
	DoneBytes int64 `json:"done_bytes"`
	// Error is what holds it up. Fatal says that trying again is useless.
	Error string `json:"error,omitempty"`
	Fatal bool   `json:"fatal,omitempty"`
}

// Staged names the files that a replica has ready; the zero Staged is none. Replicas with the same plan
// must have the same checksum.
type Staged struct {
	Plan string `json:"plan"`
	Sum  uint32 `json:"sum"`
}

// LoadOrder instructs the leader of a shard to ingest, and lists the replicas that have staged the
// same files as it has.
type LoadOrder struct {
	Staged   Staged  `json:"staged"`
	Replicas []int64 `json:"replicas"`
}

// LoadMember is a replica of a shard that is loaded.
type LoadMember struct {
	Node          string // address
	Alive, Voting bool
	ReplicaLoad   // zero if it has not reported
}

// TableLoad is how far the bulk load of a table is.
type TableLoad struct {
	Table   string           `json:"table"`
	Load    setting.BulkLoad `json:"load"`
	Percent int              `json:"percent"` // of the files that replicas have read
	Trouble string           `json:"trouble,omitempty"`
	// Staged and Ingested hold once they do for all slots, Fatal once it does for one.
	Staged, Ingested, Fatal bool `json:"-"`
	// Ready are the shards that can ingest now, by the number of their group.
	Ready map[int64]LoadOrder `json:"-"`
}

// SumLoad combines the reports of each shard's members. Completion is judged by slot coverage
// rather than by counting shards, because during a split some slots belong to no reported shard.
func SumLoad(name string, l setting.BulkLoad, shards [][]LoadMember) TableLoad {
	sum, share := TableLoad{Table: name, Load: l, Ready: map[int64]LoadOrder{}}, 0.0
	var staged, ingested []key.Slots
	for _, members := range shards {
		var leader ReplicaLoad
		if i := slices.IndexFunc(members, func(m LoadMember) bool { return m.Leads }); i >= 0 {
			leader = members[i].ReplicaLoad
		}
		if leader.Ingested { // a follower's word is not enough: reads go to the leader
			ingested = append(ingested, leader.Slots)
		} else if order, ok := sum.ready(leader.Staged, members); ok {
			staged, sum.Ready[leader.Group] = append(staged, leader.Slots), order
		}
		share += readShare(members) / float64(len(shards))
	}
	sum.Staged, sum.Ingested, sum.Percent = coverAll(append(staged, ingested...)), coverAll(ingested), int(100*share)
	return sum
}

// ready reports whether a majority of the voters and all living members have staged what the leader
// has, and notes what is in the way. Whoever is left out needs a snapshot afterwards.
func (l *TableLoad) ready(want Staged, members []LoadMember) (order LoadOrder, ok bool) {
	order.Staged, ok = want, true
	// lead is the number of voters that have the files, less the number of those that do not.
	lead := 0
	for _, m := range members {
		l.noteTrouble(want, m)
		vote := -1
		if m.Staged == want && want != (Staged{}) {
			vote, order.Replicas = 1, append(order.Replicas, m.Replica)
		} else if m.Alive {
			ok = false
		}
		if m.Voting {
			lead += vote
		}
	}
	return order, ok && lead > 0
}

// noteTrouble records m's problem unless a more serious one is known. Fatal errors and checksum
// mismatches rank first, then other errors, then missing reports.
func (l *TableLoad) noteTrouble(want Staged, m LoadMember) {
	switch {
	case l.Fatal:
	case m.Staged.Plan == want.Plan && m.Staged != want:
		l.Trouble, l.Fatal = "node "+m.Node+" read different records than the leader of its shard: were the files changed?",
			true
	case m.Error != "":
		l.Trouble, l.Fatal = m.Error+" (node "+m.Node+")", m.Fatal
	case m.ID == 0 && l.Trouble == "":
		l.Trouble = "no report from a replica on node " + m.Node
	}
}

// readShare is how much of its files the slowest living member has read, from 0 to 1.
func readShare(members []LoadMember) float64 {
	share := 1.0
	for _, m := range members {
		if m.Alive && !m.Ingested && m.Staged == (Staged{}) {
			share = min(share, float64(m.DoneBytes)/float64(max(m.Bytes, 1)))
		}
	}
	return share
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
