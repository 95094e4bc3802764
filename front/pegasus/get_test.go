package pegasus

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/front/pegasus/reads"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/test/gatetest"
)

func TestRecordsExpireInEveryReadAndStayExpired(t *testing.T) {
	t.Parallel()
	var skew atomic.Int64
	p := serve(t, "here", gatetest.Options{
		Envs: map[string]string{"default_ttl": "86400"}, Skew: func() time.Duration { return time.Duration(skew.Load()) },
	}).dial("")
	p.put("h", "s", "v")
	seenBy := func() []bool {
		ttl, count, batch := rrdb.NewTTLResponse(), rrdb.NewCountResponse(), rrdb.NewBatchGetResponse()
		p.call(frame.RPCTTL, recordKey("h", "s"), ttl)
		p.call(frame.RPCSortkeyCount, bytesOf("h"), count)
		p.call(frame.RPCBatchGet, &rrdb.BatchGetRequest{Keys: []*rrdb.FullKey{{HashKey: bytesOf("h"), SortKey: bytesOf("s")}}}, batch)
		sortKeys, _ := p.multiGet(&rrdb.MultiGetRequest{HashKey: bytesOf("h")})
		require.LessOrEqual(t, ttl.TTLSeconds, int32(3600))
		return []bool{p.get("h", "s") != "", ttl.TTLSeconds > 0, count.Count > 0, len(batch.Data) > 0, len(sortKeys) > 0, len(p.scan(everything())) > 0}
	}
	skew.Store(int64(23*time.Hour + time.Minute))
	require.NotContains(t, seenBy(), false)
	skew.Store(int64(25 * time.Hour))
	require.NotContains(t, seenBy(), true)

	p.call(frame.RPCRemove, recordKey("other", ""), nil) // moves the shard's clock
	skew.Store(0)
	require.NotContains(t, seenBy(), true)
}

// A count that was broken off must not pass for the number of records.
func TestCountThatRanOutOfTimeIsMinusOne(t *testing.T) {
	reply := reads.CountReply(Origin{}, kv.Rows{Status: kv.Incomplete, Count: 5000})
	require.EqualValues(t, -1, reply.Count)
	require.Zero(t, reply.Error)
}
