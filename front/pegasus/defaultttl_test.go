package pegasus

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

func TestManualCompactionGivesOldRecordsTheDefaultTTL(t *testing.T) {
	t.Parallel()
	s := serve(t, "here", gatetest.Options{})
	p := s.dial("")
	ttlOf := func(sortKey string) int32 {
		reply := rrdb.NewTTLResponse()
		p.call(frame.RPCTTL, recordKey("h", sortKey), reply)
		return reply.TTLSeconds
	}
	compact := func(at int64, order setting.TTLOrder) {
		s.Change(func(c *arion.TableConfig) {
			c.Envs[setting.CompactOnce], c.Envs[setting.CompactOnceTTL] = fmt.Sprint(at), order.String()
		})
		s.Await("the compaction", func() bool { return s.Host.Reports()[0].CompactedUnixSec >= at })
	}
	p.put("h", "old", "v")
	s.Set(setting.DefaultTTLName, "90000")
	p.put("h", "own", "v")
	s.Set(setting.DefaultTTLName, "1000")

	compact(time.Now().Unix(), setting.TTLOrder{})
	require.EqualValues(t, -1, ttlOf("old"), "a compaction of a former release")

	at := time.Now().Unix() + 1
	compact(at, setting.TTLOrder{Seconds: 1000, AtUnixSec: at})
	require.InDelta(t, 900, ttlOf("old"), 100)
	require.Greater(t, ttlOf("own"), int32(80000))
	require.Equal(t, "v", p.get("h", "old"))
}
