package shard

// The writes of a client's batch arrive one at a time, and all but the last are marked as Followed. If the
// first ones were proposed immediately, the rest would wait for that entry, and then for callers that cannot
// return until the whole batch is answered. A batch therefore counts as one caller, and Followed writes stay
// in the queue until an unmarked write arrives. They stay for at most maxLinger, because the last write may
// have been rejected or lost.

func countFollowed(writes []write) (n int) {
	for i := range writes {
		if writes[i].ticket.Followed {
			n++
		}
	}
	return n
}
