package sim

import (
	"time"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/test/chaos"
)

// timings are the settings of raft that the servers of an unequal schedule draw from. Most have the
// defaults, since a server with a long timeout does harm only among servers with short ones.
var timings = []struct {
	tick                time.Duration
	election, heartbeat int
}{
	{100 * time.Millisecond, 5, 2},
	{100 * time.Millisecond, 5, 2},
	{100 * time.Millisecond, 5, 2},
	{100 * time.Millisecond, 5, 2},
	{70 * time.Millisecond, 4, 1},
	{100 * time.Millisecond, 20, 2},
	{100 * time.Millisecond, 40, 2},
	{250 * time.Millisecond, 10, 3},
}

// tune draws the settings for the next start of a server, as if a change were forever being rolled out.
func (s *site) tune(name string, c *config.Config) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tuning == nil {
		return
	}
	timing := pick(s.tuning, timings)
	c.Raft.Tick, c.Raft.ElectionTicks, c.Raft.HeartbeatTicks = timing.tick, timing.election, timing.heartbeat
	c.Raft.SnapshotEntries = pick(s.tuning, []int{snapshotEntries / 2, snapshotEntries})
	c.Replica.ReadConsistency = pick(s.tuning, []string{config.ReadLease, config.ReadLease, config.ReadLease, config.ReadIndex})
	s.note("  %s of %s has an election timeout of %v, and reads by %s", name, s.name, electionTimeout(c), c.Replica.ReadConsistency)
}

func electionTimeout(c *config.Config) time.Duration {
	return c.Raft.Tick * time.Duration(c.Raft.ElectionTicks)
}

// slowestToCampaign returns the replica of a shard whose server has the longest election timeout, or 0 if none answers.
func (s *site) slowestToCampaign(status map[string]*arion.StatusResponse, l chaos.Leader) (replica int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var longest time.Duration
	for name, server := range status {
		for _, r := range server.Replicas {
			if timeout := electionTimeout(s.Config(name)); r.TableID == l.Table && r.Shard == l.Shard && timeout > longest {
				replica, longest = r.ReplicaID, timeout
			}
		}
	}
	return replica
}

// extraElectionTime is how much longer than with the defaults an election may take in this run.
func (r *run) extraElectionTime() (extra time.Duration) {
	if !r.unequal {
		return 0
	}
	defaults := config.Default().Raft
	for _, t := range timings {
		extra = max(extra, 2*(t.tick*time.Duration(t.election)-defaults.Tick*time.Duration(defaults.ElectionTicks)))
	}
	return extra
}
