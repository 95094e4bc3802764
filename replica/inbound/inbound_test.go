package inbound_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/inbound"
	"github.com/arionkv/arion/test/gatetest"
)

func duplicate(n *gatetest.Node, user string, w *kv.Duplicate) error {
	done := make(chan error, 1)
	n.Inbound.Duplicate(gatetest.User(user), gatetest.Table, 0, 5, w, func(_ inbound.Duplicated, err error) { done <- err })
	return <-done
}

func ofArion(written time.Time, value string) *kv.Duplicate {
	return &kv.Duplicate{Table: 5, Slots: key.AllSlots, Page: gatetest.PageOf(written, value, "a")}
}

func TestDuplicatesMayBeALittleAhead(t *testing.T) {
	n := node(t, gatetest.Options{})
	require.NoError(t, duplicate(n, "dan", ofArion(time.Now().Add(9*time.Second), "ahead")))
	require.NoError(t, duplicate(n, "dan", ofArion(time.Now().Add(-time.Hour), "late")), "or it would be sent for ever")
	require.Equal(t, "ahead", string(n.Must(t, gatetest.GetCall("bob", "a")).Record.Value))
	n.Must(t, gatetest.PutCall("dan", "a", "local"))
	require.Equal(t, "local", string(n.Must(t, gatetest.GetCall("bob", "a")).Record.Value))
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
	require.ErrorIs(t, n.FromPegasus("dan", 0, gatetest.PageOf(time.Now(), "v", "a")), kv.ErrNoSpace)
	require.NoError(t, duplicate(n, "dan", nil), "it only asks where the shard is")
	require.Zero(t, n.Must(t, gatetest.QueryCall("bob", &kv.Range{Span: kv.Span{Upper: key.StoredEnd}})).Count)
}

// Of two partitions "a" lies in the first and "abc" in the second.
func TestPegasusMustHaveTheSamePartitions(t *testing.T) {
	n := node(t, gatetest.Options{Shards: 2})
	require.ErrorContains(t, n.FromPegasus("dan", 1, gatetest.PageOf(time.Now(), "v", "abc", "a")), "partition count")
	require.Equal(t, kv.NotFound, n.Must(t, gatetest.GetCall("bob", "abc")).Status)
	for _, partition := range []int32{-1, 2} {
		require.ErrorIs(t, n.FromPegasus("dan", partition, gatetest.PageOf(time.Now(), "v", "abc")), kv.ErrUnknown)
	}
	require.NoError(t, n.FromPegasus("dan", 1, gatetest.PageOf(time.Now(), "v", "abc")))
	require.Equal(t, "v", string(n.Must(t, gatetest.GetCall("bob", "abc")).Record.Value))
}

// Once stored, such a row would be taken for a damaged disk.
func TestMalformedBinsOfAnotherClusterAreNotStored(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.ModelName: "bins"}})
	w := ofArion(time.Now(), "no row")
	w.Sender = kv.SenderBins
	require.ErrorIs(t, duplicate(n, "root", w), row.ErrMalformed)
}

func TestWhatIsTakenFromAnotherCluster(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.DenyClients: "timeout*write"}}) // it stands by
	for _, tc := range []struct {
		user   string
		sender kv.Sender
		ahead  time.Duration
		want   error
	}{
		{"bob", kv.SenderRecords, 0, kv.ErrForbidden},
		{"ada", kv.SenderRecords, 0, kv.ErrForbidden},
		{"dan", kv.SenderBins, 0, kv.ErrInvalid},
		{"dan", kv.SenderRecords, time.Hour, kv.ErrBusy},
		{"dan", kv.SenderRecords, 0, nil},
	} {
		var changes feed.Writer
		changes.Reset(uint64(time.Now().Add(tc.ahead).UnixMilli()))
		changes.Put(key.AppendStored(nil, []byte("apple"), nil), []byte("v"), 0, false)
		w, done := &kv.Duplicate{Sender: tc.sender, Table: 5, Slots: key.AllSlots, Page: feed.AppendBatch(nil, 1, changes.Bytes())}, make(chan error, 1)
		n.Inbound.Duplicate(gatetest.User(tc.user), gatetest.Table, 0, 5, w, func(_ inbound.Duplicated, err error) { done <- err })
		require.ErrorIs(t, <-done, tc.want, tc)
		require.Equal(t, tc.want == nil, string(n.Must(t, gatetest.GetCall("bob", "apple")).Record.Value) == "v", tc)
	}
}

func node(t *testing.T, o gatetest.Options) *gatetest.Node {
	t.Parallel()
	o.Rules = gatetest.Users
	return gatetest.Start(t, o)
}

// spree uses up the quota of the user fay.
var spree = strings.Repeat("x", 10_000)
