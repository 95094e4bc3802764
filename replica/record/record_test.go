package record

import (
	"bytes"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestGoldenBytes(t *testing.T) {
	got := Append([]byte("x"), Header{Expire: 0x01020304, Index: 0x05060708090a0b0c, WriteTimeMS: 0x0d0e0f101112}, []byte("val"))
	want := append([]byte{'x', 1, 1, 2, 3, 4, 5, 6, 7, 8, 9, 0xa, 0xb, 0xc, 0xd, 0xe, 0xf, 0x10, 0x11, 0x12}, "val"...)
	require.Equal(t, want, got)
}

func TestRoundTrip(t *testing.T) {
	for _, h := range []Header{
		{},
		{Expire: 1, Index: 2, WriteTimeMS: 3},
		{Expire: math.MaxUint32, Index: math.MaxUint64, WriteTimeMS: maxWriteTime},
		{Expire: 4, Index: 5, WriteTimeMS: 6, Origin: Origin{Table: 7, Version: 8}},
	} {
		for _, v := range [][]byte{{}, []byte("v"), bytes.Repeat([]byte{0xff}, 1000)} {
			b := Append(nil, h, v)
			require.Len(t, b, h.Len()+len(v))
			got, value, err := Decode(b)
			require.NoError(t, err)
			require.Equal(t, h, got)
			require.True(t, bytes.Equal(v, value))
		}
	}
}

func TestWriteTimeIsClamped(t *testing.T) {
	h, _, err := Decode(Append(nil, Header{WriteTimeMS: math.MaxUint64}, nil))
	require.NoError(t, err)
	require.Equal(t, uint64(maxWriteTime), h.WriteTimeMS)
}

func TestDecodeRefuses(t *testing.T) {
	good := Append(nil, Header{}, nil)
	for name, b := range map[string][]byte{
		"empty": nil, "short": good[:HeaderLen-1], "format 0": append([]byte{0}, good[1:]...), "format 2": append([]byte{2}, good[1:]...),
	} {
		_, _, err := Decode(b)
		require.ErrorIs(t, err, ErrMalformed, name)
	}
}

func TestExpiry(t *testing.T) {
	for _, c := range []struct {
		expire, now      uint32
		expired, dropped bool
	}{
		{0, 0, false, false}, {0, math.MaxUint32, false, false},
		{10, 9, false, false}, {10, 10, true, false}, {10, 11, true, true},
		{math.MaxUint32, math.MaxUint32, true, false},
	} {
		h := Header{Expire: c.expire}
		require.Equal(t, c.expired, h.ExpiredAt(c.now), "%+v", c)
		require.Equal(t, c.dropped, Droppable(Append(nil, h, nil), c.now), "%+v", c)
		h.Origin.Table = 1
		require.Equal(t, c.dropped, Droppable(Append(nil, h, nil), c.now), "%+v from elsewhere", c)
	}
	require.False(t, Droppable([]byte{9, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, 100), "unknown format is kept")
	require.False(t, Droppable([]byte{1, 0, 0, 0, 1}, 100), "short bytes are kept")
}

func TestSecondsAt(t *testing.T) {
	for _, c := range []struct {
		ms   uint64
		want uint32
	}{
		{0, 0}, {EpochUnix * 1000, 0}, {EpochUnix*1000 + 999, 0}, {EpochUnix*1000 + 1000, 1}, {math.MaxUint64, math.MaxUint32},
	} {
		require.Equal(t, c.want, SecondsAt(c.ms), "%d", c.ms)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(Append(nil, Header{Expire: 7}, []byte("v")))
	f.Add([]byte{1, 2, 3})
	f.Add(Append(nil, Header{Origin: Origin{Table: 1}}, nil)[:HeaderLen])
	f.Fuzz(func(t *testing.T, b []byte) {
		h, v, err := Decode(b)
		if err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatalf("unexpected error %v", err)
			}
			return
		}
		if b[0]&foreign != 0 && h.Origin.Table == 0 || b[0]&exact != 0 && h.Exact.LastMS() == 0 {
			return // a header that was read without its value, or an origin or expiry that nobody writes
		}
		if again := Append(nil, h, v); !bytes.Equal(again, b) {
			t.Fatalf("round trip: %x became %x", b, again)
		}
	})
}

// Every write encodes a header and every read decodes one.
func TestCodingCopiesNothing(t *testing.T) {
	buf, data := make([]byte, 0, 64), []byte("data")
	var value []byte
	require.Zero(t, testing.AllocsPerRun(10, func() {
		buf = Append(buf[:0], fromAfar, data)
		_, value, _ = Decode(buf)
	}))
	require.Same(t, &buf[fromAfar.Len()], &value[0])
}

// Clients compute expiries with package key, and servers judge them with this one.
func TestEpochIsThatOfTheClients(t *testing.T) {
	require.EqualValues(t, time.Date(2016, 1, 1, 0, 0, 0, 0, time.UTC).Unix(), EpochUnix)
	require.EqualValues(t, key.EpochUnix, EpochUnix)
}
