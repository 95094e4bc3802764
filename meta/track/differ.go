package track

import (
	"slices"

	"github.com/arionkv/arion/idl/arion"
)

// comparison is a replica's part in a consistency check. A marker is a log entry at which every
// replica computes a checksum of its data. marker is the index of the last one, and sum its
// checksum, empty if there is none yet. opened is the applied index at which the replica was
// opened; it cannot report on markers up to there.
type comparison struct {
	applied, opened, marker int64
	sum                     string
}

func comparisonOf(r *arion.ReplicaReport) comparison {
	return comparison{r.AppliedIndex, r.OpenedIndex, r.MarkerIndex, r.MarkerSum}
}

// alike compares two replicas of a group. known is false if nothing can be said.
func (a comparison) alike(b comparison) (alike, known bool) {
	if a.marker > b.marker {
		a, b = b, a
	}
	switch {
	case b.marker == 0:
		return false, false
	case a.marker == b.marker:
		return a.sum == b.sum, a.sum != "" && b.sum != ""
	}
	// One has applied this index and found something else there than the other: they do not have the same log.
	return false, a.opened < b.marker && b.marker <= a.applied
}

// Differing compares the checksums of the replicas. If sure is true, a majority of the voters agree
// with each other, and ids are the replicas that differ and may be replaced. Otherwise nobody can
// tell which are right, and ids are all that take part in a disagreement.
func (v *View) Differing() (ids []int64, sure bool) {
	voters := 0
	agree := map[int64]int{} // how many voters are like it, itself included
	for _, a := range v.Replicas {
		if a.Voting {
			voters++
		}
		differs := false
		for _, b := range v.Replicas {
			alike, known := a.compared.alike(b.compared)
			differs = differs || known && !alike
			if alike && known && b.Voting {
				agree[a.ID]++
			}
		}
		if differs {
			ids = append(ids, a.ID)
		}
	}
	right := func(id int64) bool { return 2*agree[id] > voters }
	if sure = slices.ContainsFunc(ids, right); sure {
		ids = slices.DeleteFunc(ids, right)
	}
	return ids, sure
}
