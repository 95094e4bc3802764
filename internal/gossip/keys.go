package gossip

import (
	"bytes"
	"slices"
)

// rekey brings the keyring in line with Options.Keys. An invalid key leaves the old ones in use.
//
// An operator rotates a key in three steps, finishing each on all nodes before the next: add the
// new key in second place, move it to the front, remove the old one. At every moment, each node can
// then decrypt what any other sends.
func (g *Gossip) rekey() {
	if g.ring == nil {
		return
	}
	wanted := g.opts.Keys()
	if len(wanted) == 0 {
		return // the file is being written
	}
	for _, k := range wanted {
		if err := g.ring.AddKey(k); err != nil {
			g.log.WithError(err).Warn("ignoring an invalid gossip key")
			return
		}
	}
	if bytes.Equal(g.ring.GetPrimaryKey(), wanted[0]) && len(g.ring.GetKeys()) == len(wanted) {
		return
	}
	if err := g.ring.UseKey(wanted[0]); err != nil {
		g.log.WithError(err).Warn("ignoring an invalid gossip key")
		return
	}
	for _, old := range slices.Clone(g.ring.GetKeys()) {
		if !slices.ContainsFunc(wanted, func(k []byte) bool { return bytes.Equal(k, old) }) {
			_ = g.ring.RemoveKey(old) // it is there, and not the first
		}
	}
	g.log.WithField("keys", len(wanted)).Info("gossip keys changed")
}
