package core

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/test/skip"
)

// countingDisk returns all entries that it is asked for, and counts them.
type countingDisk struct {
	*disk
	read int
}

func (d *countingDisk) Entries(low, high, _ uint64) ([]proto.Entry, error) {
	d.read += int(high - low)
	return slices.Clone(d.entries[low-d.compacted-1 : high-d.compacted-1]), nil
}

func TestAFollowerCatchesUpInShortStepsAndFewRoundTrips(t *testing.T) {
	skip.IfShort(t)
	const missed = 30 * maxEntriesPerDiskRead
	s := settledGroup(t)
	leader, follower := s.nodes[0], s.nodes[2]
	leader.core.cfg.SnapshotEntries = 2 * missed
	s.do("crash", "3")
	s.write(missed)
	log := &countingDisk{disk: &leader.disk}
	leader.core.log.disk = log
	s.start(follower)
	for range testHeartbeat {
		s.tick(leader)
	}
	const roundTrips = 8
	for range 2 * roundTrips {
		for range len(s.network) {
			before := log.read
			s.carryOnce()
			require.LessOrEqual(t, log.read-before, maxDiskReadsPerAck*maxEntriesPerDiskRead)
		}
		for len(follower.saves) > 0 {
			s.save(follower)
		}
	}
	require.GreaterOrEqual(t, log.read, missed)
	require.Equal(t, leader.disk.last(), follower.disk.last())
}
