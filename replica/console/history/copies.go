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
	// copyTimeout is the timeout of one call to a neighbour. A round makes at most four calls, and should
	// finish within interval.
	copyTimeout = 2 * time.Second
	// maxNodes limits the number of nodes whose history a server holds. Neighbours change when servers fail or
	// join, and the copies of former neighbours are kept.
	maxNodes = 8
)

// neighbours returns the predecessor and successor of self in the sorted ring of all addresses.
func neighbours(self string, peers []string) []string {
	if len(peers) <= 2 {
		return peers
	}
	peers = slices.Sorted(slices.Values(peers))
	next, _ := slices.BinarySearch(peers, self)
	return []string{peers[(next+len(peers)-1)%len(peers)], peers[next%len(peers)]}
}

// updateCopies fetches new samples from the neighbours. It also fetches, once from each neighbour, that
// neighbour's copy of this server's history. A failed call is retried in the next round.
func (r *Recorder) updateCopies(ctx context.Context) {
	for _, peer := range neighbours(r.o.Self, r.o.Peers()) {
		if r.fetch(ctx, peer, peer, r.copiedUntil(peer)) && !r.restored[peer] {
			r.restored[peer] = r.fetch(ctx, peer, r.o.Self, 0)
		}
	}
}

// copiedUntil returns the first minute for which the local copy of a node's history may be out of date.
func (r *Recorder) copiedUntil(node string) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	samples := r.history[node]
	if len(samples) == 0 {
		return 0
	}
	return min(samples[len(samples)-1].Minute, time.Now().Unix()/60) // the node's clock may have been ahead
}

// fetch asks a peer for the samples that the peer has stored about the given node, and adds them to the local
// history. The since argument is the first minute to fetch. The result is true if the request succeeded.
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

// expireLocked drops samples that are older than a day. If there are more than maxNodes histories, it also
// drops the least recently updated copies.
func (r *Recorder) expireLocked(now int64) {
	for node := range r.history {
		kept := r.history.Since(node, now-ops.HistoryMinutes)
		if len(kept) == 0 {
			delete(r.history, node)
			continue
		}
		r.history[node] = kept[max(0, len(kept)-ops.HistoryMinutes-1):] // also limit the count, because clocks may jump
	}
	newest := func(node string) int64 { return r.history[node][len(r.history[node])-1].Minute }
	others := slices.DeleteFunc(slices.Collect(maps.Keys(r.history)), func(node string) bool { return node == r.o.Self })
	slices.SortFunc(others, func(a, b string) int { return cmp.Compare(newest(b), newest(a)) })
	for _, node := range others[min(len(others), maxNodes-1):] {
		delete(r.history, node)
	}
}
