package ops

import (
	"fmt"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/plural"
)

// MaxLag is how far a follower may be behind its leader and still count as caught up, and how long a shard
// may fail to commit before that is reported. It allows for a report that is one second old, one lost report,
// and a brief disk stall.
const MaxLag = 5 * time.Second

// Progress describes a shard that cannot commit or that has lagging replicas.
type Progress struct {
	Table      int32  `json:"table"`
	Shard      int32  `json:"shard"`
	Leader     string `json:"leader"`
	StalledSec int64  `json:"stalled_sec"` // how long no write has committed; 0 if not stalled
	Lags       []Lag  `json:"lags"`
}

// Lag describes a replica that follows its leader, but has not caught up.
type Lag struct {
	Node    string `json:"node"`
	New     bool   `json:"new"` // the replica is being added and is not a voter yet
	Entries int64  `json:"entries"`
	// Snapshot is set if the leader's log no longer contains the missing entries, so that all data must be
	// copied. TotalBytes is 0 until the copy has started.
	Snapshot   bool   `json:"snapshot"`
	SentBytes  int64  `json:"sent_bytes"`
	TotalBytes int64  `json:"total_bytes"`
	LeftSec    int64  `json:"left_sec"` // an estimate; 0 if there is none
	Obstacle   string `json:"obstacle"` // why it cannot catch up, as a clause; empty if it can
}

// String describes how far the replica is behind, and how long it will take to catch up.
func (l Lag) String() string {
	parts := []string{plural.Count(l.Entries, "log entry") + " behind"}
	switch {
	case l.TotalBytes > 0:
		parts = append(parts, fmt.Sprintf("%d %% of a snapshot of %.1f MB sent", 100*l.SentBytes/l.TotalBytes, float64(l.TotalBytes)/(1<<20)))
	case l.Snapshot:
		parts = append(parts, "waiting for a snapshot")
	case l.Entries == 0 && l.Obstacle == "":
		return "its leader has not confirmed its position yet"
	}
	if l.Obstacle != "" {
		parts = append(parts, "but "+l.Obstacle)
	} else if l.LeftSec > 0 {
		parts = append(parts, fmt.Sprintf("about %s left", time.Duration(l.LeftSec)*time.Second))
	}
	return strings.Join(parts, ", ")
}

// shownShards is the maximum number of shards that get a separate finding for the same problem.
const shownShards = 5

// stalls reports shards that have a leader but cannot commit.
func (d *doctor) stalls() {
	count := 0
	for _, p := range d.now.Progress {
		if p.StalledSec == 0 {
			continue
		}
		if count++; count > shownShards {
			continue
		}
		evidence := fmt.Sprintf("no write has completed for %d s; its most recent leader is on %s", p.StalledSec, p.Leader)
		for _, l := range p.Lags {
			evidence += fmt.Sprintf("; the replica on %s is catching up: %s", l.Node, l)
		}
		d.find(codeShardCannotCommit, Critical, "shard "+d.shardName(p.Table, p.Shard),
			"it cannot commit, so its records cannot be written",
			evidence,
			"cluster status; bring back nodes that are down; check the leader's disk, and that large packets pass between the nodes")
	}
	if count > shownShards {
		d.find(codeShardCannotCommit, Critical, "cluster", "more shards cannot commit",
			fmt.Sprintf("%d in total", count), "cluster status")
	}
}

// catchingUp reports lagging replicas. A replica that cannot catch up gets its own finding, and the others
// are grouped by node. A new replica is expected to lag, so it is reported only if it cannot catch up.
func (d *doctor) catchingUp() {
	shards, slowest, hopeless := map[string][]string{}, map[string]Lag{}, 0
	for _, p := range d.now.Progress {
		name := d.shardName(p.Table, p.Shard)
		for _, l := range p.Lags {
			switch {
			case l.Obstacle != "" && hopeless < shownShards:
				hopeless++
				d.find(codeReplicaCannotCatchUp, Warning, "shard "+name, "its replica on "+l.Node+" cannot catch up",
					l.String(),
					"check that node's disk and network; raise raft.snapshot_rate, or limit the table's writes with replica.write_throttling")
			case !l.New:
				if old := slowest[l.Node]; old.Node == "" || l.LeftSec > old.LeftSec || l.LeftSec == old.LeftSec && l.Entries > old.Entries {
					slowest[l.Node] = l
				}
				shards[l.Node] = append(shards[l.Node], name)
			}
		}
	}
	for _, n := range d.now.Nodes {
		if names := shards[n.Advertised()]; len(names) > 0 {
			d.find(codeReplicaCatchingUp, Warning, "node "+n.Addr,
				"some of its replicas are catching up, and do not count towards a quorum yet: "+
					some(names),
				"the slowest: "+slowest[n.Advertised()].String(), "cluster status; do not stop any other node in the meantime")
		}
	}
}

// lagsOf returns the lags of a shard's voting replicas that are catching up.
func (c *Cluster) lagsOf(table int32, shard int) (lags []Lag) {
	for _, p := range c.Progress {
		for _, l := range p.Lags {
			if p.Table == table && int(p.Shard) == shard && !l.New {
				lags = append(lags, l)
			}
		}
	}
	return lags
}
