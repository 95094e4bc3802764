package feed

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

// A change that is sent on by itself must keep all by which the receiver ranks it.
func TestSingleChangeKeepsItsTimeAndOrigin(t *testing.T) {
	k, slots := []byte("k"), key.Slots{From: 1, To: 2}
	for _, origin := range []Origin{{}, {Table: 3, Version: 4}} {
		for _, c := range []Change{
			{Kind: Put, Key: k, Value: []byte("v"), Expire: 5},
			{Kind: Remove, Key: k, Existed: true},
			{Kind: Drop, Key: k, Slots: slots},
			{Kind: Wipe, Key: k, Slots: slots},
		} {
			c.TimeMS, c.Origin = 6, origin
			version, batch, rest, err := CutBatch(c.AppendTo(nil, 7))
			require.NoError(t, err)
			require.EqualValues(t, 7, version)
			require.Empty(t, rest)

			var got []Change
			require.NoError(t, Read(batch, func(c *Change) error { got = append(got, *c); return nil }))
			require.Equal(t, []Change{c}, got)
		}
	}
}

func TestNewStampRedatesOnlyLocalChanges(t *testing.T) {
	var w Writer
	w.Reset(1)
	w.Remove([]byte("local"))
	w.From(Origin{Table: 9}, 5)
	w.Remove([]byte("foreign"))
	SetStamp(w.Bytes(), 50)

	var times []uint64
	require.NoError(t, Read(w.Bytes(), func(c *Change) error { times = append(times, c.TimeMS); return nil }))
	require.Equal(t, []uint64{50, 5}, times)
	require.EqualValues(t, 50, Stamp(w.Bytes()[:stampLen]), "the beginning of a row is enough to learn its age")
}

func TestWriterKeepsOnlyASmallBuffer(t *testing.T) {
	for size, kept := range map[int]bool{10: true, 2000: false} {
		var w Writer
		w.Reset(1)
		w.Put(nil, make([]byte, size), 0, false)
		w.Shrink(1000)
		require.Equal(t, kept, cap(w.buf) > 0)
	}
}

// A shard uses one Writer for all its entries. One that changes nothing must yield no batch, and
// must not set a mark at the place of the last entry's change.
func TestResetForgetsTheLastBatch(t *testing.T) {
	var w Writer
	w.Reset(1)
	w.From(Origin{Table: 9}, 5)
	w.Remove([]byte("old"))

	w.Reset(2)
	w.End()
	require.Nil(t, w.Bytes())

	w.Remove([]byte("new"))
	require.Equal(t, []Change{{Kind: Remove, Key: []byte("new"), Existed: true, TimeMS: 2}}, read(t, w.Bytes()))
}

// Apply looks up in one go which records existed, long after it has noted their puts.
func TestPutIsMarkedAfterTheBufferHasGrown(t *testing.T) {
	var w Writer
	w.Reset(1)
	w.From(Origin{Table: 9}, 5)
	first := w.Put([]byte("a"), nil, 0, false)
	w.End()
	w.Put([]byte("b"), make([]byte, 4096), 0, false)
	w.Existed(first)

	got := read(t, w.Bytes())
	require.True(t, got[0].Existed)
	require.True(t, got[0].Ends)
	require.False(t, got[1].Existed)
}
