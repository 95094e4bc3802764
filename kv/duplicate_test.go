package kv

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// A copy deletes what it lacks, so its range must reach neither other slots nor the shard's own state.
func TestCopyStaysWithinItsSlots(t *testing.T) {
	slots := key.Slots{From: 256, To: key.SlotCount}
	valid := func(from, to []byte) bool {
		d := Duplicate{Table: 1, Slots: slots, Copied: Copied{From: from, To: to}}
		return d.Valid()
	}
	lower, upper := slots.Bounds()
	require.True(t, valid(lower, upper))
	require.False(t, valid([]byte{0, 255}, upper))
	require.False(t, valid(lower, []byte(string(upper)+"z")))
}

// A page comes from the network as it is, and goes into the log.
func TestWhatADuplicateMayHold(t *testing.T) {
	rule, digest := (&WipeRule{What: WipeAll}).AppendTo(nil), strings.Repeat("\xff", DigestLen)
	for name, c := range map[string]struct {
		change  feed.Change
		senders []Sender // that may send it
	}{
		"a record":                 {feed.Change{Kind: feed.Put, Key: []byte("\x80\x00\x00\x01hs")}, []Sender{SenderRecords, SenderPegasus}},
		"a digest":                 {feed.Change{Kind: feed.Remove, Key: []byte("\x80\x00" + digest)}, []Sender{SenderBins}},
		"a wipe":                   {feed.Change{Kind: feed.Wipe, Key: rule, Slots: highSlots}, []Sender{SenderRecords}},
		"a drop":                   {feed.Change{Kind: feed.Drop, Slots: highSlots}, []Sender{SenderBins}},
		"a record of other slots":  {feed.Change{Kind: feed.Put, Key: make([]byte, binsKeyLen)}, nil},
		"a wipe of other slots":    {feed.Change{Kind: feed.Wipe, Key: rule, Slots: key.AllSlots}, nil},
		"a drop of other slots":    {feed.Change{Kind: feed.Drop, Slots: key.AllSlots}, nil},
		"the shard's own state":    {feed.Change{Kind: feed.Put, Key: []byte("\xff\xff" + digest)}, nil},
		"half a rule":              {feed.Change{Kind: feed.Wipe, Key: rule[:5], Slots: highSlots}, nil},
		"a long set":               {feed.Change{Kind: feed.Drop, Key: make([]byte, 256), Slots: highSlots}, nil},
		"a time beyond a header's": {feed.Change{Kind: feed.Drop, TimeMS: 1 << 48, Slots: highSlots}, nil},
	} {
		for sender, table := range map[Sender]uint64{SenderRecords: 1, SenderBins: 1, SenderPegasus: 0, SenderPegasus + 1: 1} {
			d := Duplicate{Sender: sender, Table: table, Slots: highSlots, Page: c.change.AppendTo(nil, 1)}
			require.Equal(t, slices.Contains(c.senders, sender), d.Valid(), "%s of sender %d", name, sender)
			d.Page = d.Page[:len(d.Page)-1]
			require.False(t, d.Valid())
		}
	}
}

// The gate refuses by it what would push the shard's clock far ahead, so it must see every time.
func TestLatestTimeOfADuplicate(t *testing.T) {
	for _, late := range []func(*feed.Writer, *Duplicate){
		func(w *feed.Writer, _ *Duplicate) { w.Reset(99); w.Remove(recordKey) },
		func(w *feed.Writer, _ *Duplicate) { w.From(feed.Origin{Table: 2}, 99); w.Remove(recordKey) },
		func(w *feed.Writer, _ *Duplicate) { w.Drop(nil, 99, lowSlots) },
		func(w *feed.Writer, d *Duplicate) { w.Remove(recordKey); d.Copied.BeganMS = 99 },
	} {
		w, d, early := new(feed.Writer), new(Duplicate), feed.Change{Kind: feed.Remove, TimeMS: 5}
		w.Reset(1)
		late(w, d)
		d.Page = early.AppendTo(feed.AppendBatch(early.AppendTo(nil, 1), 2, w.Bytes()), 3)
		require.EqualValues(t, 99, d.LatestMS())
	}
}
