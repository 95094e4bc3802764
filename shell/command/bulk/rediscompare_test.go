package bulk

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/transfer/live"
)

func TestComparisonGoesByTheClustersClock(t *testing.T) {
	now := time.Now()
	for ahead, alive := range map[time.Duration]bool{-time.Hour: true, time.Hour: false} {
		r := &redisCopy{source: live.RedisSource{ClockAhead: ahead}}
		require.Equal(t, alive, r.belongsInSource(&client.Row{HashKey: []byte("k"), Expires: now}))
		require.Equal(t, alive, r.differenceOf([]transfer.Record{{Expires: now}}, nil) == missingKey)
	}
}
