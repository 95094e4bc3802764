package chaos

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// These tests have a replica that takes a long time to catch up.

var shardFlag = flag.Int("chaos.shard-mb", 2048, "megabytes in the shard that TestFollowerCatchesUp copies with the default settings")

const megabyte = 1 << 20

// newSlowScene has a shard whose snapshot takes twenty seconds, and a log of so many entries.
func newSlowScene(t *testing.T, entries int) *scene {
	s := newScene(t, cluster.StartNetworked(t, cluster.ProcessOptions{Env: []string{
		"ARION_RAFT_SNAPSHOT_RATE=1MB", fmt.Sprint("ARION_RAFT_SNAPSHOT_ENTRIES=", entries),
	}}))
	s.fill(80, megabyte/4)
	return s
}

// leaveBehind stops a follower until the log has passed it by, and starts it again. It returns an index
// that the follower has yet to reach.
func (s *scene) leaveBehind(follower string) (missed int64) {
	s.Stop(follower)
	s.fill(1000, 100)
	missed = s.replica(s.leader().Server).AppliedIndex
	s.must(s.Launch(follower))
	s.await("the start of "+follower, func() error {
		if s.replica(follower).LeaderReplicaID == 0 {
			return fmt.Errorf("%s knows no leader", follower)
		}
		return nil
	})
	return missed
}

// TestRollingRestartWaitsForASnapshot restarts two followers by the runbook.
func TestRollingRestartWaitsForASnapshot(t *testing.T) {
	skip.IfShort(t)
	onlyLong(t)
	s := newSlowScene(t, 300)
	followers := s.others(s.leader().Server)
	s.operate("node drain %s --leaders --wait", s.Addr(followers[0]))
	missed := s.leaveBehind(followers[0])
	stop := s.keepWriting(100, 50*time.Millisecond)
	waited := s.awaitOutput("cluster status", "every shard has all of its replicas at work")
	applied := s.replica(followers[0]).AppliedIndex
	s.operate("node resume %s", s.Addr(followers[0]))
	s.operate("node drain %s --leaders --wait", s.Addr(followers[1]))
	s.Stop(followers[1])
	s.awaitWrite(100)
	t.Logf("cluster status was content after %v; the longest time without a write was %v", waited, stop())
	require.GreaterOrEqual(t, applied, missed, "the replica was said to be at work before it had caught up")
}

// TestFewerReplicasKeepTheHealthyFollower lowers the replica count while a follower takes a snapshot.
// Each follower has its turn, since the choice may rest on their order.
func TestFewerReplicasKeepTheHealthyFollower(t *testing.T) {
	skip.IfShort(t)
	onlyLong(t)
	for i := range 2 {
		t.Run(fmt.Sprint("follower ", i+1), func(t *testing.T) {
			s := newSlowScene(t, 300)
			lagging := s.others(s.leader().Server)[i]
			missed := s.leaveBehind(lagging)
			id := s.replica(lagging).ReplicaID
			stop := s.keepWriting(100, 50*time.Millisecond)
			time.Sleep(3 * time.Second) // for its reports to reach the meta server
			s.operate("table replicas %s 2", sceneTable)
			s.await("the removal", func() error {
				if l := s.leader(); len(l.Others) != 1 {
					return fmt.Errorf("the followers are %v", l.Others)
				}
				return nil
			})
			kept, applied := slices.Contains(s.leader().Others, id), s.replica(lagging).AppliedIndex
			s.awaitWrite(100)
			t.Logf("the longest time without a write was %v", stop())
			require.False(t, kept && applied < missed, "the healthy follower was removed, and the one that lags was kept")
		})
	}
}

// TestFollowerCatchesUp has a follower take a snapshot under steady writes, which are far slower than
// the snapshot is sent.
func TestFollowerCatchesUp(t *testing.T) {
	skip.IfShort(t)
	onlyLong(t)
	t.Run("short log", func(t *testing.T) {
		s := newSlowScene(t, 100)
		s.catchUp(100, 2*time.Millisecond)
	})
	t.Run("default settings", func(t *testing.T) {
		s := newScene(t, cluster.StartNetworked(t, cluster.ProcessOptions{}))
		s.fill(*shardFlag*2, megabyte/2)
		s.catchUp(megabyte/2, 50*time.Millisecond)
	})
}

// catchUp keeps a follower down under steady writes, until it needs a snapshot, and waits until it has
// caught up under the same writes.
func (s *scene) catchUp(size int, interval time.Duration) {
	follower := s.others(s.leader().Server)[0]
	s.must(s.Kill(follower))
	s.fill(min(1000, 160*megabyte/size), size) // more than two truncations, by entries or by bytes
	stop := s.keepWriting(size, interval)
	first := s.replica(s.leader().Server).AppliedIndex
	s.must(s.Launch(follower))
	var index int64
	took := s.await("the follower to catch up", func() error {
		index = s.replica(s.leader().Server).AppliedIndex
		time.Sleep(500 * time.Millisecond)
		if applied := s.replica(follower).AppliedIndex; applied < index || index == 0 {
			return fmt.Errorf("it has applied %d of %d entries", applied, index)
		}
		return nil
	})
	s.t.Logf("it caught up after %v, under %.0f writes of %d bytes a second; the longest time without a write was %v",
		took, float64(index-first)/took.Seconds(), size, stop())
}
