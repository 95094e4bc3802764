package inbound_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/inbound"
	"github.com/arionkv/arion/test/gatetest"
)

// fullCopy sends a copy that consists of one page, and returns the number of requests that it took.
func fullCopy(t *testing.T, n *gatetest.Node, began time.Time, page []byte) (requests int) {
	w := &kv.Duplicate{Table: 5, Slots: key.AllSlots, Page: page}
	w.Copied.From, w.Copied.To = key.AllSlots.Bounds()
	w.Copied.BeganMS = uint64(began.UnixMilli())
	for ; len(w.Copied.From) > 0; requests++ {
		done := make(chan error, 1)
		n.Inbound.Duplicate(gatetest.User("dan"), gatetest.Table, 0, w.Table, w, func(d inbound.Duplicated, err error) {
			w.Copied.From = d.Next
			done <- err
		})
		require.NoError(t, <-done)
	}
	return requests
}

func TestImpliedDeleteLosesAgainstEveryLaterWrite(t *testing.T) {
	n := node(t, gatetest.Options{})
	send := func(table uint64, written time.Time, hashKeys ...string) {
		page := gatetest.PageOf(written, "v", hashKeys...)
		require.NoError(t, duplicate(n, "dan", &kv.Duplicate{Table: table, Slots: key.AllSlots, Page: page}))
	}
	has := func(hashKey string) bool { return n.Must(t, gatetest.GetCall("bob", hashKey)).Status == kv.OK }
	written, began := time.Now().Add(-48*time.Hour), time.Now().Add(-time.Minute)
	send(5, written, "deleted", "rewritten", "copied")
	send(5, began, "newer")
	send(6, written, "foreign")
	n.Must(t, gatetest.PutCall("dan", "own", "v"))

	fullCopy(t, n, began, gatetest.PageOf(written, "v", "copied"))
	require.False(t, has("rewritten"))
	send(5, written, "deleted") // a repeated request
	send(6, written.Add(time.Second), "rewritten")
	require.False(t, has("deleted"))
	for _, hashKey := range []string{"rewritten", "copied", "newer", "foreign", "own"} {
		require.True(t, has(hashKey), hashKey)
	}
}

func TestManyImpliedDeletesTakeSeveralRequests(t *testing.T) {
	n := node(t, gatetest.Options{})
	n.AddIndexes(2)
	var hashKeys []string
	for i := range 50 {
		hashKeys = append(hashKeys, fmt.Sprint(strings.Repeat("k", 30<<10), i))
	}
	written := time.Now().Add(-time.Hour)
	page := gatetest.PageOf(written, "v", hashKeys...)
	require.NoError(t, duplicate(n, "dan", &kv.Duplicate{Table: 5, Slots: key.AllSlots, Page: page}))
	require.Greater(t, fullCopy(t, n, time.Now(), gatetest.PageOf(written, "v", hashKeys[:2]...)), 2)
	require.Equal(t, 2, n.Must(t, gatetest.QueryCall("bob", &kv.Range{Span: kv.Span{Upper: key.StoredEnd}})).Count)
}
