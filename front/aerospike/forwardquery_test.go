package aerospike

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestScanLeavesAFrozenLeader(t *testing.T) {
	leader, follower := pair(t)
	all := leader.dial("root").fill(10)
	follower.SetLeader(frozen(t, func([]byte) { follower.SetLeader(leader.self.Address) }))
	began := time.Now()
	require.ElementsMatch(t, all, follower.dial("root").numbers(scan("s")))
	require.Less(t, time.Since(began), moveTimeout)
}
