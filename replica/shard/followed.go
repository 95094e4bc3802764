package shard

// The writes of a client's batch arrive one by one, and all but the last are marked as followed. If the first ones were
// proposed at once, the others would wait for that entry, and then for callers who cannot return before the whole batch
// is answered. So a batch counts as one caller, and followed writes stay in the queue until a write without the mark
// comes. The last one may have been refused or lost, so they stay for maxLinger at most.

func countFollowed(writes []write) (n int) {
	for i := range writes {
		if writes[i].ticket.Followed {
			n++
		}
	}
	return n
}
