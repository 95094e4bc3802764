package config

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAJoiningMetaKnowsAnEvenNumber(t *testing.T) {
	c := Default()
	c.Meta.Servers = nil
	for n := range 8 {
		c.Meta.Join = false
		require.Equal(t, n == 1 || n == 3 || n == 5, c.Validate() == nil, n)
		c.Meta.Join = true
		require.Equal(t, n >= 1 && n <= 6, c.Validate() == nil, n)
		c.Meta.Servers = append(c.Meta.Servers, fmt.Sprintf("meta%d:1", n))
	}
}

// What a server logs as its settings can be given to another.
func TestEffectiveSettingsLoadAgain(t *testing.T) {
	c, err := Load("", map[string]any{"node.memory": "1000MB", "raft.sync_interval": "1.5s", "meta.servers": "a:1,b:1,c:1"})
	require.NoError(t, err)
	again, err := Load("", c.Effective())
	require.NoError(t, err)
	require.Equal(t, c, again)
}

func TestEveryRPCPortHasTwoUnprivilegedOthers(t *testing.T) {
	for port := 1; port <= math.MaxUint16; port++ {
		a, b := derivePort(port, raftPortOffset), derivePort(port, gossipPortOffset)
		if min(a, b) <= 1024 || max(a, b) > math.MaxUint16 || a == b {
			t.Fatalf("port %d gives %d and %d", port, a, b)
		}
	}
}
