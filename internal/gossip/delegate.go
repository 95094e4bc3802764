package gossip

import (
	"fmt"
	"net/netip"

	"github.com/hashicorp/memberlist"

	"github.com/arionkv/arion/idl/arion"
)

// delegate is the side of Gossip that memberlist calls for data. It must not block.
type delegate Gossip

// NodeMeta gives this node's endpoint.
func (d *delegate) NodeMeta(int) []byte { return *d.meta.Load() }

// NotifyMsg takes a packet of another node. The bytes are only valid during the call.
//
// Only reports that were new here are broadcast again, which is what ends their spread.
func (d *delegate) NotifyMsg(b []byte) {
	g := (*Gossip)(d)
	deltas, err := decodeDelta(b)
	if err != nil || len(deltas) == 0 {
		g.metrics.malformed.Inc()
		return
	}
	var fresh []*arion.ReplicaReport
	for _, n := range deltas {
		if g.reports.takeDelta(n) {
			fresh = append(fresh, n.report)
			g.broadcast(n) // an epidemic needs carriers: the origin alone reaches only a few
		}
	}
	if len(fresh) > 0 && g.opts.OnReport != nil {
		g.opts.OnReport(deltas[0].node, fresh, false)
	}
}

// GetBroadcasts gives queued deltas for a packet that goes out anyway.
func (d *delegate) GetBroadcasts(overhead, limit int) [][]byte {
	return d.queue.GetBroadcasts(overhead, limit)
}

// LocalState gives all that this node knows, for an exchange over TCP. A node that joins has missed
// the broadcasts so far, and therefore also gets the deltas that are newer than the full sets.
func (d *delegate) LocalState(join bool) []byte {
	var later []delta
	if join {
		later = d.reports.laterDeltas()
	}
	return encodeState(d.reports.state(), later...)
}

// MergeRemoteState merges the result of a peer's LocalState. The whole message is decoded first, so
// a malformed one changes nothing.
func (d *delegate) MergeRemoteState(b []byte, join bool) {
	g := (*Gossip)(d)
	origins, later, err := decodeState(b)
	if err != nil {
		g.metrics.malformed.Inc()
		return
	}
	for i, o := range origins {
		if !g.reports.takeFull(o) {
			continue
		}
		if g.opts.OnReport != nil {
			g.opts.OnReport(o.node, g.reports.of(o.node), true) // with the deltas that have overtaken o
		}
		// The first set is the sender's own. Its deltas will be no news here and so will not be
		// carried on, although this may be the only node that it knows yet.
		if join && i == 0 {
			for _, n := range g.reports.deltasOf(o.node) {
				g.broadcast(n)
			}
		}
	}
	for _, n := range later {
		if g.reports.takeDelta(n) && g.opts.OnReport != nil {
			g.opts.OnReport(n.node, []*arion.ReplicaReport{n.report}, false)
		}
	}
}

// broadcast queues one report; a newer one about the same replica takes its place.
func (g *Gossip) broadcast(n delta) {
	key := keyOf(n.report)
	g.queue.QueueBroadcast(&broadcast{
		name: fmt.Sprintf("%x.%d.%d.%d", n.node, key.table, key.shard, key.replica),
		msg:  n.encode(),
	})
	if g.queue.NumQueued() > maxQueuedDeltas {
		g.queue.Prune(maxQueuedDeltas * 3 / 4)
	}
}

// broadcast is an encoded delta in memberlist's queue. It implements memberlist.NamedBroadcast.
type broadcast struct {
	name string
	msg  []byte
}

// Name lets the queue replace older news about the same replica without comparing each pair.
func (b *broadcast) Name() string { return b.name }

// Invalidates is asked only of broadcasts without a name.
func (b *broadcast) Invalidates(memberlist.Broadcast) bool { return false }

// Message is what goes on the wire.
func (b *broadcast) Message() []byte { return b.msg }

// Finished is nothing to us.
func (b *broadcast) Finished() {}

// events is the side of Gossip that memberlist calls for members. It must not block.
type events Gossip

// NotifyJoin tells of a node that came.
func (e *events) NotifyJoin(n *memberlist.Node) { (*Gossip)(e).member(n, true) }

// NotifyUpdate tells of a node whose endpoint changed.
func (e *events) NotifyUpdate(n *memberlist.Node) { (*Gossip)(e).member(n, true) }

// NotifyLeave tells of a node that died or left.
func (e *events) NotifyLeave(n *memberlist.Node) { (*Gossip)(e).member(n, false) }

// alive is the side of Gossip that memberlist asks whether a node may be a member.
type alive Gossip

// NotifyAlive refuses what is no node of ours, and more nodes than a cluster has:
// memberlist remembers whatever it hears of.
func (a *alive) NotifyAlive(n *memberlist.Node) error {
	e, err := endpointOf(n)
	if err == nil && !a.members.room(e.NodeID) {
		return fmt.Errorf("the limit of %d gossip members has been reached", maxOrigins)
	}
	return err
}

// endpointOf decodes a member's metadata, which must match its name.
func endpointOf(n *memberlist.Node) (*arion.NodeEndpoint, error) {
	e, err := decodeEndpoint(n.Meta)
	if err == nil && memberName(e.NodeID, e.Boot) != n.Name {
		err = fmt.Errorf("%w: the member name does not match node id %x", errMalformed, e.NodeID)
	}
	return e, err
}

// member handles a join, update or death. A live member's IP address becomes entitled to the
// connections that ports reserve for nodes, and a dead member's reports are dropped.
func (g *Gossip) member(n *memberlist.Node, alive bool) {
	endpoint, err := endpointOf(n)
	if err != nil {
		g.metrics.malformed.Inc()
		return
	}
	if ip, ok := netip.AddrFromSlice(n.Addr); ok && alive && g.opts.Nodes != nil {
		g.opts.Nodes.Add(ip)
	}
	if !alive {
		g.reports.forget(endpoint.NodeID, endpoint.Boot)
	}
	if !g.members.put(endpoint, n.Address(), alive) {
		return
	}
	g.metrics.members.Set(float64(g.members.count()))
	if g.opts.OnMember != nil {
		g.opts.OnMember(Member{Endpoint: endpoint, Alive: alive})
	}
}
