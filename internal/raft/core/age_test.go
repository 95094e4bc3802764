package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const testAgeStep = 100 * testTick

// agingGroup returns a group of three whose logs are truncated by age, and have only the given number of commands.
func agingGroup(t *testing.T, commands int) *script {
	s := &script{t: t, cuts: map[[2]uint64]bool{}, quiet: true}
	s.world = newWorld(t, t.Name(), 1, 3, false, s.print)
	for _, n := range s.nodes {
		n.ageStep = testAgeStep
		s.start(n)
		s.settle()
	}
	s.pass(time.Second)
	s.write(commands)
	return s
}

func (s *script) pass(d time.Duration) {
	for range d / testTick {
		s.do("wait", "1")
	}
}

func (s *script) holds(n *node, cmd string) bool {
	for _, e := range n.disk.entries {
		if string(e.Cmd) == cmd {
			return true
		}
	}
	return false
}

func TestIdleReplicasTruncateByAge(t *testing.T) {
	s := agingGroup(t, 3)
	s.pass(testAgeStep)
	for _, n := range s.nodes {
		require.True(t, s.holds(n, "command 0"), "an entry stays for a whole step")
	}
	s.pass(testAgeStep)
	for _, n := range s.nodes {
		require.Empty(t, n.disk.entries)
		require.True(t, n.core.Asleep())
		s.crash(n)
		s.start(n)
		require.Equal(t, s.nodes[0].machine, n.machine)
	}
	require.Zero(t, s.counts["snapshots"])
}

func TestFollowerThatIsAwayForLessThanAStepNeedsNoSnapshot(t *testing.T) {
	for before := time.Duration(0); before < 2*testAgeStep; before += testAgeStep / 4 {
		s := agingGroup(t, 1)
		s.pass(before)
		s.do("crash", "3")
		s.write(2)
		s.pass(testAgeStep - time.Second)
		s.start(s.nodes[2])
		s.pass(time.Second)
		require.Equal(t, s.nodes[0].machine, s.nodes[2].machine)
		require.Zero(t, s.counts["snapshots"], "the follower left after %v", before)
	}
}

func TestAbsentFollowerDoesNotKeepEntries(t *testing.T) {
	s := agingGroup(t, 0)
	s.do("crash", "3")
	s.write(2)
	s.pass(2 * testAgeStep)
	require.Empty(t, s.nodes[0].disk.entries)
	s.start(s.nodes[2])
	s.pass(time.Second)
	require.Equal(t, s.nodes[0].machine, s.nodes[2].machine)
	require.Equal(t, 1, s.counts["snapshots"])
}

func TestRestartsDoNotProlongTheLifeOfEntries(t *testing.T) {
	s := agingGroup(t, 2) // the second command makes the commit of the first durable
	follower := s.nodes[2]
	for range 4 {
		require.True(t, s.holds(follower, "command 0"))
		s.crash(follower)
		s.start(follower)
		s.pass(testAgeStep / 2)
	}
	require.False(t, s.holds(follower, "command 0"))
}
