package kv

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

func TestLayoutOfATrackedDuplicate(t *testing.T) {
	slots := key.Slots{From: 1, To: 2}
	d := &Duplicate{
		Sender: SenderBins, Table: 3, Slots: slots, Page: []byte("\x07\x08" + be64(6)), Copied: Copied{From: []byte("\x00\x01"), To: []byte("\x00\x02")},
		Track: Track{On: true, UnmarkedMS: 4, SettledMS: 5, Slots: slots, Table: 6, History: 7},
	}
	encoded := "\x0b\x81" + be64(3) + be32(1) + be32(2) + be32(2) + "\x00\x01" + be32(2) + "\x00\x02" + be64(0) + be64(0) +
		be64(4) + be64(5) + be32(1) + be32(2) + be64(6) + be64(7) + "\x07\x08" + be64(6)
	require.Equal(t, encoded, string(d.AppendTo(nil)))
	require.Len(t, encoded, d.Size())
	got, err := new(Decoder).Decode([]byte(encoded))
	require.NoError(t, err)
	require.Equal(t, d, got)
}

// A replica of release level 0 could not apply a page with marks.
func TestMarksNeedATrackAndStayWithinTheSlots(t *testing.T) {
	valid := func(slot string, track Track) bool {
		var w feed.Writer
		w.Reset(0)
		w.Mark([]byte(slot+strings.Repeat("d", DigestLen)), feed.Txn{ID: 1, Step: feed.Locked})
		d := Duplicate{Sender: SenderBins, Table: 1, Slots: highSlots, Page: feed.AppendBatch(nil, 0, w.Bytes()), Track: track}
		return d.Valid()
	}
	require.True(t, valid("\x80\x00", Track{On: true, SettledMS: 1, Slots: highSlots}))
	require.False(t, valid("\x80\x00", Track{}))
	require.False(t, valid("\x00\x00", Track{On: true}))
	require.False(t, valid("\x80\x00", Track{On: true, SettledMS: 1, Slots: key.AllSlots}))
}
