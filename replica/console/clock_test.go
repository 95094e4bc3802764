package console

import (
	"encoding/json"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/gatetest"
)

// write returns once a shard of the node's table has applied w.
func write(t *testing.T, n *gatetest.Node, shard int32, w kv.Write) {
	r, _ := n.Host.Lookup(gatetest.Table, shard)
	done := make(chan error, 1)
	r.Write(w, func(_ kv.Outcome, err error) { done <- err })
	require.NoError(t, <-done)
}

// sums are the lines of replica.checksum.
func sums(t *testing.T, s *Console) (lines []checksumLine) {
	text, err := s.checksum(nil)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal([]byte(text), &lines))
	return lines
}

func TestClocksAreSetBackOnlyWhereAsked(t *testing.T) {
	var mended atomic.Bool
	n := gatetest.Start(t, gatetest.Options{Shards: 2, Skew: func() time.Duration {
		if mended.Load() {
			return 0
		}
		return 48 * time.Hour
	}})
	s := New(Options{Host: n.Host})
	say := func(command remotecmd.Func, args ...string) string {
		text, err := command(args)
		require.NoError(t, err)
		return text
	}
	tomorrow := uint32(time.Now().Add(24*time.Hour).Unix() - key.EpochUnix)
	write(t, n, 0, &kv.Put{Key: key.AppendStored(nil, []byte("a"), []byte("expired")), Expire: tomorrow})
	write(t, n, 0, &kv.Put{Key: key.AppendStored(nil, []byte("a"), []byte("lasting"))})
	require.Contains(t, say(s.showClocks), "no shard", "the node is as wrong as they are")

	mended.Store(true)
	_, err := s.showClocks([]string{"all", "yes"})
	require.ErrorContains(t, err, "replica.set-clock-back", "a viewer may run this one")
	require.Regexp(t, `^1\.0 is 4[78]h\w+ ahead\n1\.1 is 4[78]h\w+ ahead$`, say(s.showClocks))
	require.Regexp(t, `^1\.1: its clock was \w+ ahead and has been set back$`, say(s.setClocksBack, "1.1", "yes"))
	require.Regexp(t, `^1\.0: its clock was \w+ ahead and has been set back$`, say(s.setClocksBack, "all", "yes"))
	require.Contains(t, say(s.showClocks), "no shard")
	require.EqualValues(t, 1, sums(t, s)[0].Records, "what had expired does not come back")
}
