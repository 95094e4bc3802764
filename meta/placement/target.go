package placement

import (
	"cmp"
	"iter"
)

// Target picks the node for one more replica of a shard whose other replicas, those that stay, are on the nodes others:
// first a zone that the shard is not in, then the emptiest node. Ties go to the lower id, so that the same picture
// gives the same answer on every meta server. false: no candidate is left.
func Target(candidates iter.Seq[Node], others []Node) (Node, bool) {
	best, fewest, found := Node{}, 0, false
	for c := range candidates {
		neighbours, taken := 0, false
		for _, o := range others {
			taken = taken || o.ID == c.ID
			if o.zone() == c.zone() {
				neighbours++
			}
		}
		if !taken && (!found || cmp.Or(neighbours-fewest, c.Replicas-best.Replicas, cmp.Compare(c.ID, best.ID)) < 0) {
			best, fewest, found = c, neighbours, true
		}
	}
	return best, found
}
