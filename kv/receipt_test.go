package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

func withReceipt(name, value []byte) *Duplicate {
	var w feed.Writer
	w.Reset(0)
	w.Receipt(name, value, 1)
	track := Track{On: true, Receipts: true, Closed: true, Slots: key.Slots{To: 256}}
	return &Duplicate{Table: 1, Slots: key.AllSlots, Track: track, Page: feed.AppendBatch(nil, 0, w.Bytes())}
}

// A malformed receipt would stop every replica that reads it later.
func TestReceiptsOfAnotherClusterAreChecked(t *testing.T) {
	name, value := MonitorName(1, 1), AppendReceipt(nil, 5, new(Verdict).AppendTo(nil))
	sound := withReceipt(name, value)
	decoded, err := new(Decoder).Decode(sound.AppendTo(nil))
	require.NoError(t, err)
	require.Equal(t, sound.Track, decoded.(*Duplicate).Track)

	unannounced := withReceipt(name, value)
	unannounced.Track.Receipts, unannounced.Track.Closed = false, false
	for i, d := range []*Duplicate{
		unannounced, withReceipt(name[:3], value), withReceipt(MonitorName(256, 1), value), withReceipt(name, value[:4]), withReceipt(name, value[:9]),
	} {
		require.Error(t, Check(d.AppendTo(nil)), "case %d", i)
	}
}
