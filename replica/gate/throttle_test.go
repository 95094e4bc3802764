package gate_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/changefeed"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// At a byte a second, one spree uses up the rate of the table for hours.
func TestRatesOfATableCountTheBytesOfRequestsAndAnswers(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{
		"replica.write_throttling_by_size": "1*reject*0", "replica.read_throttling_by_size": "1*reject*0",
	}})
	n.Await("a refused write", func() bool { return put("root", "a", spree).at(t, n).err != nil })
	for range 2 {
		require.Equal(t, kv.ErrBusy, put("fay", "b", spree).at(t, n).err, "and her own quota is not touched")
	}
	require.Equal(t, kv.NotFound, get("root", "b").at(t, n).outcome)
	require.Equal(t, spree, get("root", "a").at(t, n).value)
	for _, p := range append(together(t, n, get("root", "a"), get("root", "b")), count("root").at(t, n)) {
		require.Equal(t, kv.ErrBusy, p.err)
	}
	require.NoError(t, get("root", "b").but(func(p *probe) { p.Heartbeat = true }).at(t, n).err, "a busy table ends no session")
	require.EqualValues(t, 6, sum(t, n, "throttled_total", "rejected"))
}

func TestDelayedRequestsAreCarriedOut(t *testing.T) {
	const rule = "1*delay*1,100M*reject*0" // each waits for a millisecond
	n := node(t, gatetest.Options{Envs: map[string]string{"replica.write_throttling_by_size": rule, "replica.read_throttling_by_size": rule}})
	n.Await("delays of both kinds", func() bool {
		require.NoError(t, put("root", "a", spree).at(t, n).err)
		for _, p := range together(t, n, get("root", "a"), get("root", "a")) {
			require.Equal(t, spree, p.value)
		}
		return sum(t, n, "throttled_total", "write") > 0 && sum(t, n, "throttled_total", "read") > 0
	})
}

func TestRequestRefusedAsBusyCostsTheTableNothing(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{"replica.read_throttling": "1*reject*0"}})
	n.Gate.Close() // its workers take no more scans, as if their queue were full
	for range 10 {
		require.Equal(t, kv.ErrBusy, count("root").at(t, n).err)
	}
	require.NoError(t, get("root", "a").at(t, n).err)
	require.Zero(t, sum(t, n, "throttled_total", "rejected"))
}

func TestCopyIsThrottledAndChangesAreNot(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600", "replica.read_throttling_by_size": "1*reject*0"}})
	begin, err := changefeed.Read(t.Context(), n.Gate, gatetest.Follow("bob", feed.Position{}))
	require.NoError(t, err)
	require.NoError(t, put("root", "a", spree).at(t, n).err)
	whole := gatetest.Follow("bob", begin.At)
	whole.Copy = true
	got, err := changefeed.Read(t.Context(), n.Gate, whole)
	require.NoError(t, err)
	require.Contains(t, string(got.Page), spree)
	_, err = changefeed.Read(t.Context(), n.Gate, whole)
	require.Equal(t, kv.ErrBusy, err)
	require.Equal(t, kv.ErrBusy, get("root", "a").at(t, n).err, "the copy has used up the rate")
	got, err = changefeed.Read(t.Context(), n.Gate, gatetest.Follow("bob", begin.At))
	require.NoError(t, err)
	require.Contains(t, string(got.Page), spree)
}

func TestLaterPagesOfACopyAreOnlySlowed(t *testing.T) {
	skip.IfShort(t)
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600", "replica.read_throttling": "6*reject*0"}})
	begin, err := changefeed.Read(t.Context(), n.Gate, gatetest.Follow("bob", feed.Position{}))
	require.NoError(t, err)
	later := gatetest.Follow("bob", begin.At)
	later.Copy, later.From = true, []byte{0, 1}
	for range 8 {
		_, err = changefeed.Read(t.Context(), n.Gate, later)
		require.NoError(t, err)
	}
}

func TestAFollowerLeavesThrottlingToTheLeader(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true, Envs: map[string]string{"replica.write_throttling_by_size": "1*reject*0"}})
	for range 3 {
		require.ErrorIs(t, put("root", "a", spree).at(t, n).err, kv.ErrNotLeader)
	}
}
