package gossip

import (
	"sync"

	"github.com/arionkv/arion/idl/arion"
)

// Reports spread in two forms. A delta describes one replica and is broadcast over UDP as soon as
// something urgent changes. A full set describes all replicas of a node and travels with
// memberlist's periodic exchange over TCP; only a full set can say that a replica is gone.
//
// Both may arrive late, repeatedly and through third parties. They are ordered by the boot counter
// of the reporting node, and then by a sequence number that it increments with each SetReports.

// replicaKey names one replica of one node.
type replicaKey struct {
	table, shard int32
	replica      int64
}

func keyOf(r *arion.ReplicaReport) replicaKey {
	return replicaKey{r.TableID, r.Shard, r.ReplicaID}
}

// entry is a report and the sequence number of its origin that it belongs to.
type entry struct {
	report *arion.ReplicaReport
	seq    uint64
}

// life holds what one process of a node has reported. Sequence numbers start over with each boot.
type life struct {
	boot int64
	full uint64 // sequence number of the newest whole set seen; 0 before the first
	// whole is that set as it was received, and is what gets passed on. Later deltas are kept out
	// of it: relayed under the set's lower sequence number, they could be overwritten by older
	// deltas.
	whole []*arion.ReplicaReport
	// entries is the current view: whole, overlaid with the deltas that are newer.
	entries map[replicaKey]entry
}

// reports keeps what every node reported last, this one included.
type reports struct {
	self int64
	// members tells who is dead. Its mutex is taken after mu.
	members *members

	mu     sync.Mutex
	lives  map[int64]*life
	others int // entries of all lives but our own
}

func (s *reports) init(self, boot int64, m *members) {
	s.self, s.members = self, m
	s.lives = map[int64]*life{self: {boot: boot, entries: map[replicaKey]entry{}}}
}

// setOwn replaces this node's reports and returns those whose news should travel at once, with their sequence number.
func (s *reports) setOwn(full []*arion.ReplicaReport) ([]*arion.ReplicaReport, uint64) {
	full = full[:min(len(full), maxReports)]
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.lives[s.self]
	own.full++
	next := make(map[replicaKey]entry, len(full))
	var changed []*arion.ReplicaReport
	for _, r := range full {
		old, known := own.entries[keyOf(r)]
		if !known || urgent(old.report, r) {
			changed = append(changed, r)
		}
		next[keyOf(r)] = entry{r, own.full}
	}
	own.entries, own.whole = next, reportsIn(next)
	return changed, own.full
}

// urgent reports whether a change affects where requests must go, and so is broadcast at once.
// Sizes and applied indexes change with every write, and wait for the next full exchange.
func urgent(a, b *arion.ReplicaReport) bool {
	return a.State != b.State || a.Term != b.Term || a.LeaderReplicaID != b.LeaderReplicaID || a.EndSlot != b.EndSlot
}

// takeDelta stores one report of another node and says whether it was news.
func (s *reports) takeDelta(d delta) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lifeLocked(d.node, d.boot)
	if l == nil {
		return false
	}
	key := keyOf(d.report)
	old, known := l.entries[key]
	if known && old.seq >= d.seq || !known && (len(l.entries) >= maxReports || s.others >= maxStateReports) {
		return false
	}
	if !known && d.seq <= l.full {
		return false // an old packet about a replica that the whole set no longer has
	}
	l.entries[key] = entry{d.report, d.seq}
	if !known {
		s.others++
	}
	return true
}

// takeFull stores the full set of another node, and reports whether it was accepted; a repeat of
// the current set is. Replicas missing from the set are dropped, unless a later delta mentions
// them.
func (s *reports) takeFull(o origin) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lifeLocked(o.node, o.boot)
	if l == nil || o.seq < l.full {
		return false
	}
	next := make(map[replicaKey]entry, len(o.reports))
	for _, r := range o.reports {
		next[keyOf(r)] = entry{r, o.seq}
	}
	whole := reportsIn(next)
	for key, e := range l.entries {
		if e.seq > o.seq {
			next[key] = e
		}
	}
	if more := len(next) - len(l.entries); more > 0 && s.others+more > maxStateReports {
		return false
	}
	s.others += len(next) - len(l.entries)
	l.entries, l.full, l.whole = next, o.seq, whole
	return true
}

// lifeLocked returns the record of a node's process. A newer boot discards all that the older one
// reported. The result is nil if the message must be ignored: it is about this node, from an
// earlier boot, or would exceed maxOrigins.
func (s *reports) lifeLocked(node, boot int64) *life {
	l := s.lives[node]
	switch {
	case node == s.self || node <= 0:
		return nil
	case l == nil && len(s.lives) >= maxOrigins:
		return nil
	case l != nil && l.boot > boot:
		return nil
	case l == nil || l.boot < boot:
		s.dropLocked(node)
		l = &life{boot: boot, entries: map[replicaKey]entry{}}
		s.lives[node] = l
	}
	return l
}

// livingLocked iterates over the processes whose reports are shown and passed on: this one, and all
// others that are not known to be dead.
//
// Reports of a dead process keep arriving from peers that have not heard of its death. They are
// hidden rather than refused, because the death may be a false alarm. When a network partition
// heals, a node's reports arrive before the news that it is alive.
func (s *reports) livingLocked(yield func(int64, *life) bool) {
	for node, l := range s.lives {
		if (node == s.self || !s.members.dead(node, l.boot)) && !yield(node, l) {
			return
		}
	}
}

// forget drops the reports of a dead process. See livingLocked for those that arrive later.
func (s *reports) forget(node, boot int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.lives[node]; l != nil && node != s.self && l.boot <= boot {
		s.dropLocked(node)
	}
}

// dropLocked forgets another node.
func (s *reports) dropLocked(node int64) {
	if l := s.lives[node]; l != nil {
		s.others -= len(l.entries)
		delete(s.lives, node)
	}
}

// of gives what is known of one node.
func (s *reports) of(node int64) []*arion.ReplicaReport {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.lives[node]; l != nil {
		return reportsIn(l.entries)
	}
	return nil
}

// each calls f for all that nodes report, this one included.
func (s *reports) each(f func(node int64, r *arion.ReplicaReport)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for node, l := range s.livingLocked {
		for _, e := range l.entries {
			f(node, e.report)
		}
	}
}

// state returns everything known, this node first. Of other nodes it passes on only what was whole once: a set pieced
// together from deltas would make the receiver believe that the missing replicas are gone.
func (s *reports) state() []origin {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := []origin{s.lives[s.self].origin(s.self)}
	total := len(out[0].reports)
	for node, l := range s.livingLocked {
		if node == s.self || l.full == 0 {
			continue
		}
		if total += len(l.whole); total <= maxStateReports {
			out = append(out, l.origin(node))
		}
	}
	return out
}

// laterDeltas returns the reports that are newer than their node's full set, which state leaves out.
func (s *reports) laterDeltas() (out []delta) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for node, l := range s.livingLocked {
		out = l.appendDeltas(out, node, l.full)
	}
	return out
}

// deltasOf returns the latest reports of one node.
func (s *reports) deltasOf(node int64) []delta {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.lives[node]; l != nil {
		return l.appendDeltas(nil, node, 0)
	}
	return nil
}

// appendDeltas appends the reports with a sequence number above after, until out has
// maxQueuedDeltas. A receiver would refuse a state with more.
func (l *life) appendDeltas(out []delta, node int64, after uint64) []delta {
	for _, e := range l.entries {
		if e.seq > after && len(out) < maxQueuedDeltas {
			out = append(out, delta{node, l.boot, e.seq, e.report})
		}
	}
	return out
}

func (l *life) origin(node int64) origin { return origin{node, l.boot, l.full, l.whole} }

func reportsIn(entries map[replicaKey]entry) []*arion.ReplicaReport {
	all := make([]*arion.ReplicaReport, 0, len(entries))
	for _, e := range entries {
		all = append(all, e.report)
	}
	return all
}
