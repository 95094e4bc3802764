package ops

import (
	"time"

	"github.com/arionkv/arion/idl/arion"
)

// ShardSize is what the replicas of a shard take, as their nodes report it.
type ShardSize struct {
	Leader   string // its node; empty = none reports to lead
	Replicas int
	Bytes    int64     // of the leader
	AllBytes int64     // of all replicas
	largest  int64     // the bytes of the largest replica
	Records  int64     // estimated, by the replica that counts most
	Applied  int64     // index in the raft log that the leader has applied
	lowest   int64     // the same of the last replica
	term     int64     // of the leader: a former one may not know yet that it is
	at       time.Time // of the leader's report; zero without a leader

	space *arion.SpaceReport // of the leader; may be nil
}

// Lag returns how many log entries the slowest reported replica is behind the leader. It is 0
// without a leader. It is never negative, because the leader counts among the replicas.
func (p ShardSize) Lag() int64 {
	if p.Leader == "" {
		return 0
	}
	return p.Applied - p.lowest
}

// with returns p with one replica's report added. If several claim to lead, the highest term wins.
func (p ShardSize) with(n *Node, r *arion.ReplicaReport) ShardSize {
	if p.Replicas == 0 || r.AppliedIndex < p.lowest {
		p.lowest = r.AppliedIndex
	}
	p.Replicas++
	p.Records = max(p.Records, r.EstimatedRecords)
	p.AllBytes += StoredBytes(r)
	p.largest = max(p.largest, StoredBytes(r))
	if leads(r) && r.Term >= p.term {
		p.Leader, p.at = n.Addr, n.At
		p.Applied, p.term = r.AppliedIndex, r.Term
		p.Bytes, p.space = StoredBytes(r), r.Space
	}
	return p
}

// TableSize has the shards of a table by index; those that no node reports are
// absent.
type TableSize map[int]ShardSize

// Total is what the shards of a table come to.
type Total struct {
	Led, Replicas   int   // shards with a leader; replicas of all
	Bytes, AllBytes int64 // of the leaders; of all replicas
	Records         int64 // estimated
	Lag             int64 // that of the shard that has the most
}

// Total adds up the shards.
func (t TableSize) Total() (sum Total) {
	for _, p := range t {
		if p.Leader != "" {
			sum.Led++
		}
		sum.Replicas += p.Replicas
		sum.Bytes += p.Bytes
		sum.Records += p.Records
		sum.AllBytes += p.AllBytes
		sum.Lag = max(sum.Lag, p.Lag())
	}
	return sum
}

// Largest adds up the largest replica of each shard. Unlike Total.Bytes it does not change when a leader
// moves, and does not fall to zero during an election.
func (t TableSize) Largest() (bytes int64) {
	for _, p := range t {
		bytes += p.largest
	}
	return bytes
}

// Sizes groups the nodes' replica reports by table id and shard. Replicas on silent nodes are
// missing, and the reports are not from exactly the same moment, so a small lag means nothing.
func Sizes(nodes []*Node) map[int32]TableSize {
	tables := map[int32]TableSize{}
	for _, n := range nodes {
		for _, r := range n.Replicas {
			if r.State == arion.ReplicaState_KEPT {
				continue
			}
			if tables[r.TableID] == nil {
				tables[r.TableID] = TableSize{}
			}
			index := int(r.Shard)
			tables[r.TableID][index] = tables[r.TableID][index].with(n, r)
		}
	}
	return tables
}

// StoredBytes is the size of a replica with all that it stores. Its SizeBytes, by which shards are split, leaves the
// feed out.
func StoredBytes(r *arion.ReplicaReport) int64 {
	if r.Space == nil {
		return r.SizeBytes
	}
	return r.SizeBytes + r.Space.FeedBytes
}

// Parts are the bytes of a table that are no records.
type Parts struct {
	Feed, Bookkeeping int64
	Indexes           map[string]int64 // by name
	// BuildsWait says that a shard does not build its indexes, since the disk of one of its replicas is low.
	BuildsWait bool
}

// AllIndexes adds up the indexes.
func (p *Parts) AllIndexes() (bytes int64) {
	for _, n := range p.Indexes {
		bytes += n
	}
	return bytes
}

func (p *Parts) add(s *arion.SpaceReport) {
	if s == nil {
		return
	}
	p.Feed += s.FeedBytes
	p.Bookkeeping += s.BookkeepingBytes
	p.BuildsWait = p.BuildsWait || s.BuildsWait
	if p.Indexes == nil {
		p.Indexes = map[string]int64{}
	}
	for name, bytes := range s.IndexBytes {
		p.Indexes[name] += bytes
	}
}

// Parts adds up the leaders, like Total.Bytes.
func (t TableSize) Parts() *Parts {
	sum := new(Parts)
	for _, p := range t {
		sum.add(p.space)
	}
	return sum
}
