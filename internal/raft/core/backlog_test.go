package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// behind returns a group whose leader has begun to send a snapshot of size bytes to replica 3. The transfer
// stands still until finish is called.
func behind(t *testing.T, size uint64) (s *script, finish func()) {
	s = &script{t: t, cuts: map[[2]uint64]bool{}}
	s.do("found", "3")
	s.do("crash", "3")
	s.write(40)
	leader := s.nodes[0]
	s.start(s.nodes[2])
	for len(leader.transfers) == 0 {
		s.tick(leader)
		for len(leader.transfers) == 0 && s.carryOnce() { //nolint:revive // the condition does the work
		}
	}
	s.sendSnapshot(leader, true, true) // makes the checkpoint
	held := leader.transfers
	leader.transfers = nil
	leader.core.SnapshotBegun(&held[0].offer, held[0].snapshot.Index, size)
	return s, func() {
		leader.transfers = held
		s.do("wait", "4")
	}
}

func (s *script) do(words ...string) { s.run(append([]string{"quietly"}, words...)) }

func (s *script) write(count int) {
	for range count {
		s.do("propose", "1", fmt.Sprint("command ", len(s.applied)))
	}
}

func (s *script) follower(id uint64) Follower {
	return s.nodes[0].core.Progress(s.conditions(s.nodes[0]).Time).Followers[id-2]
}

func TestOneSnapshotIsEnoughAfterAnyNumberOfTruncations(t *testing.T) {
	s, finish := behind(t, 1000)
	leader := s.nodes[0].core
	s.write(40 * int(leader.cfg.SnapshotEntries))
	require.Positive(t, leader.BacklogBytes())
	finish()
	require.Equal(t, 1, s.counts["snapshots"])
	require.Equal(t, s.nodes[0].machine, s.nodes[2].machine)
	require.Zero(t, leader.BacklogBytes())
	require.Less(t, uint64(len(s.nodes[0].disk.entries)), 2*leader.cfg.SnapshotEntries, "the log shrinks without further writes")
}

func TestBacklogIsBounded(t *testing.T) {
	const size = 2 << 30
	for name, tc := range map[string]struct {
		written  uint64
		cramped  bool
		obstacle string
	}{
		"within the bound": {written: backlogPerSnapshotByte * size},
		"beyond the bound": {written: backlogPerSnapshotByte*size + minBacklogBytes, obstacle: obstacleOutgrown},
		"full disk":        {cramped: true, obstacle: obstacleDisk},
	} {
		t.Run(name, func(t *testing.T) {
			s, finish := behind(t, size)
			s.write(100)
			s.nodes[0].core.appliedBytes += tc.written
			s.nodes[0].Cramped = tc.cramped
			s.do("wait", "2")
			require.Equal(t, tc.obstacle, s.follower(3).Obstacle)
			require.Equal(t, tc.obstacle == "", s.nodes[0].core.BacklogBytes() > 0)
			finish()
			require.Equal(t, tc.obstacle == "", s.counts["snapshots"] == 1)
			require.Equal(t, Follower{ReplicaID: 3, Voting: true, Match: s.nodes[0].core.Committed()}, withoutLastReply(s.follower(3)))
		})
	}
}

func withoutLastReply(f Follower) Follower {
	f.Silence, f.Applied = 0, 0
	return f
}

func TestFollowerThatGainsNothingIsReported(t *testing.T) {
	s := &script{t: t, cuts: map[[2]uint64]bool{}, held: map[uint64]bool{}}
	s.do("found", "3")
	s.do("wait", "100")
	s.do("hold-log", "3")
	s.write(2)
	require.Less(t, s.follower(3).Behind, 2*testTick, "the time of sleep does not count")
	s.do("wait", "100")
	f := s.follower(3)
	require.EqualValues(t, 2, f.Lag)
	require.InDelta(t, 10*time.Second, f.Behind, float64(testTick))
	require.Empty(t, f.Obstacle)
	s.do("wait", "100")
	require.Equal(t, obstacleSlow, s.follower(3).Obstacle)
	require.Empty(t, s.follower(2).Obstacle)
	s.do("release-log", "3")
	s.do("wait", "1")
	require.Equal(t, Follower{ReplicaID: 3, Voting: true, Match: f.Match + 2}, withoutLastReply(s.follower(3)))
}

func TestStallsAreReported(t *testing.T) {
	s := &script{t: t, held: map[uint64]bool{}, unapplied: map[uint64]bool{}}
	s.do("found", "1")
	stalls := func() [2]time.Duration {
		p := s.nodes[0].core.Progress(epoch)
		return [2]time.Duration{p.CommitStall.Round(time.Second), p.ApplyStall.Round(time.Second)}
	}
	s.do("hold-log", "1")
	s.do("hold-apply", "1")
	s.write(1)
	s.do("wait", "30")
	require.Equal(t, [2]time.Duration{3 * time.Second, 0}, stalls())
	s.do("release-log", "1")
	s.do("wait", "40")
	require.Equal(t, [2]time.Duration{0, 4 * time.Second}, stalls())
	s.do("release-apply", "1")
	require.Zero(t, stalls())
}
