package inbound

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
)

func TestDuplicatesMustFitTheModel(t *testing.T) {
	for _, s := range []kv.Sender{kv.SenderRecords, kv.SenderPegasus} {
		require.True(t, takes(setting.ModelRecords, s))
		require.False(t, takes(setting.ModelBins, s))
		require.False(t, takes(setting.ModelOrdered, s))
	}
	require.False(t, takes(setting.ModelRecords, kv.SenderBins))
	require.Error(t, checkRow(1, &feed.Change{Kind: feed.Put, Value: []byte("no row")}))
	require.Error(t, checkRow(1, &feed.Change{Kind: feed.Put, Value: []byte("\x01\x00\x01\x00\x00\x01\x01l\x14\x01\x91")}), "half a list")
	require.NoError(t, checkRow(1, &feed.Change{Kind: feed.Put, Expire: 1}), "a tombstone in a copy")
}
