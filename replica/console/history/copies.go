package history

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/ops"
)

const (
	// copyTimeout bounds one call to a neighbour. A round has at most four, and should end within interval.
	copyTimeout = 2 * time.Second
	// maxNodes bounds the nodes whose history a server holds. Neighbours change when servers die or
	// join, and the copies of former ones are kept.
	maxNodes = 8
)

// neighbours returns the servers before and after self in the ring of all addresses.
func neighbours(self string, peers []string) []string {
	if len(peers) <= 2 {
		return peers
	}
	peers = slices.Sorted(slices.Values(peers))
	next, _ := slices.BinarySearch(peers, self)
	return []string{peers[(next+len(peers)-1)%len(peers)], peers[next%len(peers)]}
}

// updateCopies fetches the new samples of the neighbours, and once from each what it has of this
// server. A call that fails is made again in the next round.
func (r *Recorder) updateCopies(ctx context.Context) {
	for _, peer := range neighbours(r.o.Self, r.o.Peers()) {
		if r.fetch(ctx, peer, peer, r.copiedUntil(peer)) && !r.restored[peer] {
			r.restored[peer] = r.fetch(ctx, peer, r.o.Self, 0)
		}
	}
}

// copiedUntil returns the minute from which the copy of a node may be out of date.
func (r *Recorder) copiedUntil(node string) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	samples := r.history[node]
	if len(samples) == 0 {
		return 0
	}
	return min(samples[len(samples)-1].Minute, time.Now().Unix()/60) // its clock may have been ahead
}

// fetch adds the samples of a node from a minute on, as peer has them, and reports whether it could.
func (r *Recorder) fetch(ctx context.Context, peer, node string, since int64) bool {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	text, err := r.o.Ask(ctx, peer, ops.HistoryCopyCommand, node, strconv.FormatInt(since, 10))
	var samples []ops.Sample
	if err != nil || json.Unmarshal([]byte(text), &samples) != nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.history.Put(node, samples...)
	return true
}

// expireLocked drops the samples that are older than a day, and the copies beyond maxNodes that were
// updated longest ago.
func (r *Recorder) expireLocked(now int64) {
	for node := range r.history {
		kept := r.history.Since(node, now-ops.HistoryMinutes)
		if len(kept) == 0 {
			delete(r.history, node)
			continue
		}
		r.history[node] = kept[max(0, len(kept)-ops.HistoryMinutes-1):] // clocks may jump
	}
	newest := func(node string) int64 { return r.history[node][len(r.history[node])-1].Minute }
	others := slices.DeleteFunc(slices.Collect(maps.Keys(r.history)), func(node string) bool { return node == r.o.Self })
	slices.SortFunc(others, func(a, b string) int { return cmp.Compare(newest(b), newest(a)) })
	for _, node := range others[min(len(others), maxNodes-1):] {
		delete(r.history, node)
	}
}
