package command

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTableStatOfUnevenShards(t *testing.T) {
	scenario(t, "only a table with writes has a hottest shard", func(t *testing.T, s *testShell) {
		s.oneShard()
		require.Equal(t, "temp,1,0 (10/s) other,0,", s.cells("table,led,hottest", "table stat"))
	})
	scenario(t, "the lag of a shard without a leader is unknown, not 0", func(t *testing.T, s *testShell) {
		s.oneShard()
		s.kv.Node(0).Stop()
		require.Equal(t, "0,,2,", s.cells("shard,leader,replicas,lag", "table stat temp"))
	})
	scenario(t, "a follower that hangs does not hide the others", func(t *testing.T, s *testShell) {
		s.oneShard()
		s.kv.Node(1).Pause()
		require.Equal(t, node0+",2,10", s.cells("leader,replicas,writes", "table stat temp"))
	})
}

// A rate needs two snapshots. Without the second there is an error, not a table of zeros.
func TestTableStatBetweenItsSnapshots(t *testing.T) {
	for exit, event := range map[int]func(*testShell){
		ExitUnreachable: func(s *testShell) { s.kv.Meta(0).Pause() },
		ExitNotFound:    func(s *testShell) { s.kv.DropTable("temp") },
	} {
		scenario(t, fmt.Sprint("status ", exit), func(t *testing.T, s *testShell) {
			s.oneShard()
			time.AfterFunc(time.Second/2, func() { event(s) })
			s.ends(exit, "table stat temp")
			require.Empty(t, s.out.String())
		})
	}
}
