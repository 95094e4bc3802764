package gate_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/test/gatetest"
)

func duplicate(n *gatetest.Node, user string, w *kv.Duplicate) error {
	done := make(chan error, 1)
	n.Gate.Duplicate(gatetest.User(user), gatetest.Table, 0, 5, w, func(_ gate.Duplicated, err error) { done <- err })
	return <-done
}

func ofArion(written time.Time, value string) *kv.Duplicate {
	return &kv.Duplicate{Table: 5, Slots: key.AllSlots, Page: pageOf(written, value, "a")}
}

func TestDuplicatesMayBeALittleAhead(t *testing.T) {
	n := node(t, gatetest.Options{})
	require.NoError(t, duplicate(n, "dan", ofArion(time.Now().Add(9*time.Second), "ahead")))
	require.NoError(t, duplicate(n, "dan", ofArion(time.Now().Add(-time.Hour), "late")), "or it would be sent for ever")
	require.Equal(t, "ahead", get("bob", "a").at(t, n).value)
	put("dan", "a", "local").at(t, n)
	require.Equal(t, "local", get("bob", "a").at(t, n).value)
}

func TestQuotaCountsOnlyDuplicatesThatAreTaken(t *testing.T) {
	n := node(t, gatetest.Options{})
	require.ErrorContains(t, duplicate(n, "fay", ofArion(time.Now().Add(time.Hour), spree)), "clock")
	require.NoError(t, duplicate(n, "fay", ofArion(time.Now(), spree)))
	require.ErrorIs(t, duplicate(n, "fay", ofArion(time.Now(), "v")), auth.ErrQuota)
}

func TestFullDiskStopsEveryWriteAndNoRead(t *testing.T) {
	n := node(t, gatetest.Options{DiskFull: true})
	require.ErrorIs(t, duplicate(n, "dan", ofArion(time.Now(), "v")), kv.ErrNoSpace)
	require.ErrorIs(t, fromPegasus(n, "dan", 0, pageOf(time.Now(), "v", "a")), kv.ErrNoSpace)
	require.NoError(t, duplicate(n, "dan", nil), "it only asks where the shard is")
	require.Equal(t, "0", count("bob").at(t, n).value)
}

// Of two partitions "a" lies in the first and "abc" in the second.
func TestPegasusMustHaveTheSamePartitions(t *testing.T) {
	n := node(t, gatetest.Options{Shards: 2})
	require.ErrorContains(t, fromPegasus(n, "dan", 1, pageOf(time.Now(), "v", "abc", "a")), "partition count")
	require.Equal(t, kv.NotFound, get("bob", "abc").at(t, n).outcome)
	for _, partition := range []int32{-1, 2} {
		require.ErrorIs(t, fromPegasus(n, "dan", partition, pageOf(time.Now(), "v", "abc")), kv.ErrUnknown)
	}
	require.NoError(t, fromPegasus(n, "dan", 1, pageOf(time.Now(), "v", "abc")))
	require.Equal(t, "v", get("bob", "abc").at(t, n).value)
}

// Once stored, such a row would be taken for a damaged disk.
func TestMalformedBinsOfAnotherClusterAreNotStored(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.ModelName: "bins"}})
	w := ofArion(time.Now(), "no row")
	w.Sender = kv.SenderBins
	require.ErrorIs(t, duplicate(n, "root", w), row.ErrMalformed)
}
