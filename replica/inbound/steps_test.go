package inbound_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestPageWithManyIndexEntriesArrivesWhole(t *testing.T) {
	skip.IfShort(t)
	const records = 30
	n := node(t, gatetest.Options{})
	n.AddIndexes(16)
	count := func() int {
		return n.Must(t, gatetest.QueryCall("bob", &kv.Range{Span: kv.Span{Upper: key.StoredEnd}})).Count
	}
	for i, w := range []*kv.Duplicate{{Table: 5}, {Table: 5, Track: kv.Track{On: true}}, {Sender: kv.SenderPegasus}} {
		w.Slots = key.AllSlots
		for version := range uint64(records) {
			stored := key.AppendStored(nil, []byte(strings.Repeat("k", 30<<10)), fmt.Append(nil, i, version))
			c := feed.Change{Kind: feed.Put, Key: stored, TimeMS: uint64(time.Now().UnixMilli())}
			w.Page = c.AppendTo(w.Page, version)
		}
		require.NoError(t, duplicate(n, "dan", w))
		require.Equal(t, (i+1)*records, count())
	}
}
