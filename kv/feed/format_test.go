package feed

import (
	"encoding/hex"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

// Batches are stored, archived and read by clients of other releases. The bytes follow the package comment.
func TestLayoutOfABatch(t *testing.T) {
	var w Writer
	w.Reset(1)
	w.Existed(w.Put([]byte("k"), []byte("vv"), 2, false))
	w.FromPegasus = true
	w.Remove([]byte("k"))
	w.End()
	w.FromPegasus = false
	w.From(Origin{Table: 4, Version: 5}, 3)
	w.Wipe([]byte("r"), key.Slots{From: 6, To: 7})
	w.Drop([]byte("s"), 8, key.AllSlots)
	want := strings.Join(strings.Fields(`
		ac02 4b 0000000000000001
		11 016b 00000002 027676
		b2 016b
		44 0000000000000003 0000000000000004 0000000000000005 0172 00000006 00000007
		03 0173 0000000000000008 00000000 00010000`), "")
	require.Equal(t, want, hex.EncodeToString(AppendBatch(nil, 300, w.Bytes())))
}

func TestChangesThatNoWriterMakes(t *testing.T) {
	stamp, one := strings.Repeat("\x00", 8), "\x00\x00\x00\x00\x00\x00\x00\x01"
	for name, change := range map[string]string{
		"kind 0":                 "\x00\x01k",
		"kind 5":                 "\x05\x01k",
		"an origin that is none": "\x42" + one + stamp + stamp + "\x01k",
		"a time beyond 48 bits":  "\x42\x00\x01\x00\x00\x00\x00\x00\x00" + one + one + "\x01k",
		"no slots":               "\x04\x01r" + stamp,
		"too many slots":         "\x04\x01r\x00\x00\x00\x00\x00\x01\x00\x01",
		"a length of 64 bits":    "\x02\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01",
	} {
		batch, visited := []byte(stamp+"\x02\x01a"+change), 0
		count := func(*Change) error { visited++; return nil }
		require.ErrorIs(t, ReadLast(batch, count), ErrMalformed, name)
		require.Zero(t, visited, "what is damaged may have replaced the first")
		require.ErrorIs(t, Read(batch, count), ErrMalformed, name)
		require.Equal(t, 1, visited)
	}
}

func TestVisitorEndsTheRead(t *testing.T) {
	var w Writer
	w.Reset(1)
	w.Remove([]byte("a"))
	w.Remove([]byte("b"))
	for _, read := range []func([]byte, func(*Change) error) error{Read, ReadLast} {
		require.EqualError(t, read(w.Bytes(), func(c *Change) error { return errors.New(string(c.Key)) }), "a")
	}
}
