package aerospike

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/setcount"
)

// As in Aerospike, a node's statistics cover all of its replicas. Tools sum the statistics of all nodes and
// divide by the replication factor. Unknown values are omitted.

// count returns the census results for a namespace. It fails if the caller is not allowed to read the
// namespace.
func (s *session) count(t *mapped) ([]countedReplica, error) {
	if err := s.mayCount(t); err != nil || t.elsewhere != nil {
		return nil, err
	}
	return s.front.count(t.ID, s.infoBegan, censusWait)
}

// namespaceFigures handles the info command namespace/NAME, which returns a namespace's statistics and
// settings.
func (s *session) namespaceFigures(v *view, q *question) string {
	t := v.table(q.namespace())
	if t == nil {
		return "type=unknown"
	}
	var b strings.Builder
	unavailable := aerospike.Partitions
	for _, p := range s.placements(v, t) {
		if p.leader != 0 {
			unavailable--
		}
	}
	fmt.Fprintf(&b, "ns_cluster_size=%d;effective_replication_factor=%d;unavailable_partitions=%d;stop_writes=%t;",
		len(v.peers)+1, min(t.Copies, len(v.peers)+1), unavailable, s.front.o.Inventory.StopsWrites(t.ID) || s.front.settingsOf(t).Deny.Writes)
	s.updateCounts(*t)
	if replicas, err := s.counts(t); err == nil {
		var all, led setcount.Amount
		for _, r := range replicas {
			total := totalOf(r)
			all = all.Plus(total)
			if r.Leads {
				led = led.Plus(total)
			}
		}
		fmt.Fprintf(&b, "objects=%d;master_objects=%d;prole_objects=%d;non_replica_objects=0;non_expirable_objects=%d;data_used_bytes=%d;",
			all.Objects, led.Objects, all.Objects-led.Objects, led.Objects-led.Expiring, all.Bytes)
		b.WriteString("tombstones=0;master_tombstones=0;prole_tombstones=0;non_replica_tombstones=0;")
	}
	if space, known := s.front.o.Inventory.Space(); known {
		b.WriteString(diskFigures(space))
	}
	s.front.tally(t.ID).writeCounters(&b)
	return b.String() + s.front.namespaceConfig(t)
}

// diskFigures formats the disk usage and the threshold at which writes stop. Monitoring alerts compare the
// two values.
func diskFigures(s inventory.Space) string {
	free, stop := int(100*s.Free), int(math.Ceil(100*s.LowWater))
	return fmt.Sprintf("data_total_bytes=%d;data_used_pct=%d;data_avail_pct=%d;storage-engine.stop-writes-used-pct=%d;storage-engine.stop-writes-avail-pct=%d;",
		s.Bytes, 100-free, free, 100-stop, stop)
}

// allObjects returns the total number of records in the namespaces that the caller is allowed to see.
func (s *session) allObjects(v *view) (n uint64, err error) {
	s.updateCounts(v.tables...)
	for i := range v.tables {
		replicas, failure := s.counts(&v.tables[i])
		if failure != nil {
			err = failure
		}
		for _, r := range replicas {
			n += uint64(totalOf(r).Objects)
		}
	}
	return n, err
}

func (s *session) objects(v *view, _ *question) string {
	n, err := s.allObjects(v)
	if err != nil {
		return infoError(aerospike.ServerError, err)
	}
	return strconv.FormatUint(n, 10)
}

// statistics returns the node's statistics. cluster_integrity is true if every server that is considered
// alive responds.
func (s *session) statistics(v *view, _ *question) string {
	f := s.front
	text := fmt.Sprintf("cluster_size=%d;cluster_key=%s;cluster_integrity=%t;uptime=%d;client_connections=%d",
		len(v.peers)+1, f.clusterKey(v), len(v.peers) >= len(f.o.Peers()), int64(time.Since(f.started).Seconds()), f.clients.open.Load())
	if n, err := s.allObjects(v); err == nil {
		text += fmt.Sprintf(";objects=%d;tombstones=0", n)
	}
	return text
}

// histogram returns a histogram of the TTLs or sizes of a namespace's records. It covers only the shards that
// this node leads.
func (s *session) histogram(v *view, q *question) string {
	t := v.table(q.namespace())
	if t == nil {
		return unknownNamespace
	}
	replicas, err := s.count(t)
	if err != nil {
		return infoError(aerospike.ServerError, err)
	}
	ttls, sizes, logSizes := newLinearHistogram(ttlBuckets, 1), newLinearHistogram(sizeBuckets, sizeStep), new(logHistogram)
	for _, r := range replicas {
		if r.leads {
			ttls.merge(&r.ttls)
			sizes.merge(&r.sizes)
			logSizes.merge(&r.logSizes)
		}
	}
	switch q.keys["type"] {
	case "ttl":
		return ttls.text("seconds")
	case "object-size":
		return logSizes.text()
	case "object-size-linear":
		return sizes.text("bytes")
	}
	return argumentError("type", "must be ttl, object-size or object-size-linear")
}

// placement describes the location of a partition, according to this node.
type placement struct {
	leader  int64 // node ID; 0 if there is no known live leader
	replica int   // this node's role: 0 for leader, 1 or more for follower, -1 for no replica
}

func (s *session) placements(v *view, t *mapped) []placement {
	all := slices.Repeat([]placement{{replica: -1}}, aerospike.Partitions)
	each := func(slots key.Slots, change func(*placement)) {
		for p := endOfPartition(slots.From) / slotsPerPartition; p*slotsPerPartition < slots.To; p++ {
			change(&all[p])
		}
	}
	for _, shard := range s.front.o.Router.Shards(t.ID) {
		if i := slices.IndexFunc(v.peers, func(p Peer) bool { return p.Address == shard.Leader }); i >= 0 {
			each(shard.Slots, func(p *placement) { p.leader = v.peers[i].NodeID })
		}
	}
	for n, copies := range t.copies {
		for _, slots := range copies {
			each(slots, func(p *placement) { p.replica = n + 1 })
		}
	}
	for _, slots := range t.Led {
		each(slots, func(p *placement) { *p = placement{leader: s.front.o.NodeID} })
	}
	return all
}

// partitionInfo lists all partitions, after a header row with the column names. The state is S if this node
// has a replica of the partition, and A (absent) otherwise.
func (s *session) partitionInfo(v *view, _ *question) string {
	var b strings.Builder
	b.WriteString("namespace:partition:state:n_replicas:replica:working_master")
	for i := range v.tables {
		t := &v.tables[i]
		for n, p := range s.placements(v, t) {
			state := "S"
			if p.replica < 0 {
				state = "A"
			}
			fmt.Fprintf(&b, ";%s:%d:%s:%d:%d:%s", t.Name, n, state, t.Copies, p.replica, nodeName(p.leader))
		}
	}
	return b.String()
}
