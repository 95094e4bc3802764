package track

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// Refused takes a SYNC that was refused. The node counts as not alive, so nothing is planned with it; who leads there is still
// good to know for clients.
func (t *Tracker) Refused(req *arion.SyncRequest, r Refusal) {
	t.mu.Lock()
	n := t.nodeLocked(req.Node.NodeID)
	n.heard, n.refused, n.reportID = t.now(), true, 0
	t.takeLocked(n, req)
	if len(t.refused) < maxNodes {
		t.refused[req.Node.RPCAddress] = r
	}
	t.mu.Unlock()
	t.changed.Fire()
}

// Disobeyed reports whether a refused node seems to know a later catalog than this one. That does
// not expire when the node stops. It ends with an accepted SYNC from its address, with
// ForgetRefusal, or with Lead.
func (t *Tracker) Disobeyed() bool {
	return slices.ContainsFunc(t.Refusals(), func(r Refusal) bool { return r.Blocks })
}

// Holds notes the highest table id among a node's replicas, for HighestTable. It is called before
// the node is judged, since the ids that matter most are those that the catalog does not know.
func (t *Tracker) Holds(replicas []*arion.ReplicaReport) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range replicas {
		t.tables = max(t.tables, r.TableID)
	}
}

// HighestTable is the highest table id of which any node has data.
func (t *Tracker) HighestTable() int32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.tables
}

// syncWindow is how long a new leader waits for what the nodes have to say before it makes a table: three rounds of syncs.
const syncWindow = 3 * time.Second

// Awaited reports whether a node that may be alive, of those given or seen by gossip, has not synced yet since this server
// leads, and may still do so.
func (t *Tracker) Awaited(known []*catalog.Node) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.now().Sub(t.since) > syncWindow {
		return false
	}
	for _, n := range t.nodes {
		if n.gossip == alive && n.heard.Before(t.since) {
			return true
		}
	}
	return slices.ContainsFunc(known, func(k *catalog.Node) bool {
		n := t.nodes[k.ID]
		return k.State != catalog.NodeReplaced && (n == nil || n.gossip != dead && n.heard.Before(t.since))
	})
}

// ForgetRefusal forgets that a node at an address was refused, if it was. It must not run any more: it would be refused again.
func (t *Tracker) ForgetRefusal(addr string) (refused bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	refused, err = t.checkForgetRefusalLocked(addr)
	if refused && err == nil {
		delete(t.refused, addr)
		t.changed.Fire()
	}
	return refused, err
}

// CheckForgetRefusal returns what ForgetRefusal would, and changes nothing.
func (t *Tracker) CheckForgetRefusal(addr string) (refused bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.checkForgetRefusalLocked(addr)
}

func (t *Tracker) checkForgetRefusalLocked(addr string) (refused bool, err error) {
	r, refused := t.refused[addr]
	if !refused {
		return false, nil
	}
	if n := t.nodes[r.Node.NodeID]; n != nil && t.now().Sub(n.heard) < syncWindow {
		return true, fmt.Errorf("%s is running: stop it first", addr)
	}
	return true, nil
}

// Refusals lists the nodes that were turned away, by address.
func (t *Tracker) Refusals() []Refusal {
	t.mu.Lock()
	defer t.mu.Unlock()
	var out []Refusal
	for _, addr := range slices.Sorted(maps.Keys(t.refused)) {
		out = append(out, t.refused[addr])
	}
	return out
}
