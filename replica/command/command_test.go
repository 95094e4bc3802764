package command

import (
	"bytes"
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

func recordKey(s string) []byte { return key.AppendStored(nil, []byte("h"), []byte(s)) }

// some writes, and the entry that holds them.
func some() ([]kv.Write, []byte) {
	writes := []kv.Write{
		&kv.Put{Key: recordKey("a"), Value: []byte("v")}, &kv.Remove{Key: recordKey("b")},
		&kv.Mutate{Mutations: []kv.Mutation{{Kind: kv.KindPut, Value: bytes.Repeat([]byte("x"), 300)}}},
	}
	b := AppendHeader(nil, Header{Kind: KindWrites, StampMS: 1_700_000_000_123, DefaultTTL: 60})
	for _, w := range writes {
		b = AppendWrite(b, w, nil)
	}
	return writes, b
}

func TestRoundTrip(t *testing.T) {
	writes, b := some()
	e, err := Decode(b)
	if err != nil {
		t.Fatal(err)
	}
	if want := (Header{Kind: KindWrites, StampMS: 1_700_000_000_123, DefaultTTL: 60}); e.Header != want {
		t.Fatalf("header %+v", e.Header)
	}
	i := 0
	for c := e.Writes(); c.Next(); i++ {
		if !bytes.Equal(c.Write, writes[i].AppendTo(nil)) {
			t.Errorf("write %d: got %x", i, c.Write)
		}
	}
	if i != len(writes) {
		t.Errorf("walked %d writes", i)
	}
}

// TestGolden pins the bytes: entries are on disk.
func TestGolden(t *testing.T) {
	b := AppendHeader(nil, Header{Kind: KindWrites, StampMS: 0x0102030405060708, DefaultTTL: 0x0a0b0c0d, Follow: true})
	b = AppendWrite(b, &kv.Remove{Key: recordKey("s")}, nil)
	want := "\x01\x01\x01\x02\x03\x04\x05\x06\x07\x08\x0a\x0b\x0c\x0d\x01" + "\x00\x00\x00\x07\x02\x0c\xd1\x00\x01hs"
	if string(b) != want {
		t.Errorf("got  %x\nwant %x", b, want)
	}
}

func TestDecodeRefuses(t *testing.T) {
	head := func(k Kind) []byte { return AppendHeader(nil, Header{Kind: k, StampMS: 1}) }
	with := func(k Kind, body string) []byte { return append(head(k), body...) }
	remove := "\x00\x00\x00\x05\x02\x01\x02\x00\x00"
	tests := []struct {
		name string
		in   []byte
		want error
	}{
		{"empty", nil, ErrCorrupt},
		{"version 0", make([]byte, 20), ErrVersion},
		{"version 2", append([]byte{2}, head(KindNoop)[1:]...), ErrVersion},
		{"half a header", head(KindNoop)[:5], ErrCorrupt},
		{"kind 0", with(0, ""), ErrCorrupt},
		{"kind 7", with(7, ""), ErrCorrupt},
		{"kind 255", with(255, ""), ErrCorrupt},
		{"noop with a body", with(KindNoop, "\x00"), ErrCorrupt},
		{"split without a body", with(KindSplit, ""), ErrCorrupt},
		{"sweep without a body", with(KindSweep, ""), ErrCorrupt},
		{"no write", with(KindWrites, ""), ErrCorrupt},
		{"length cut", with(KindWrites, "\x00\x00\x00"), ErrCorrupt},
		{"write cut", with(KindWrites, remove[:6]), ErrCorrupt},
		{"second write cut", with(KindWrites, remove+remove[:5]), ErrCorrupt},
		{"length of max uint32", with(KindWrites, "\xff\xff\xff\xff"+remove[4:]), ErrCorrupt},
		{"write of no kind", with(KindWrites, "\x00\x00\x00\x01\x09"), ErrCorrupt},
		{"write without a key", with(KindWrites, "\x00\x00\x00\x01\x02"), kv.ErrMalformed},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := Decode(tt.in); !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
		})
	}
}

func TestDecodeDoesNotAllocate(t *testing.T) {
	_, b := some()
	n := testing.AllocsPerRun(100, func() {
		e, err := Decode(b)
		if err != nil {
			t.Fatal(err)
		}
		for c := e.Writes(); c.Next(); {
			_ = c.Write
		}
	})
	if n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestKindNames(t *testing.T) {
	for k := range 256 {
		_, err := Decode(AppendHeader(nil, Header{Kind: Kind(k)}))
		known := err == nil || !strings.Contains(err.Error(), "kind(")
		if named := !strings.HasPrefix(Kind(k).String(), "kind("); named != known {
			t.Errorf("%v: named %v, known %v", Kind(k), named, known)
		}
	}
}

func TestSplit(t *testing.T) {
	s := Split{At: 0x8000, Attempt: 3}
	b := s.AppendTo(AppendHeader(nil, Header{Kind: KindSplit, StampMS: 1}))
	want := "\x01\x03\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x80\x00\x00\x00\x00\x03"
	if string(b) != want {
		t.Errorf("got  %x\nwant %x", b, want)
	}
	e, err := Decode(b)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := DecodeSplit(e.Body); got != s || err != nil {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, bad := range []Split{{}, {0, 1}, {key.SlotCount, 1}, {math.MaxUint32, 1}, {1, 0}, {1, -1}} {
		if _, err := DecodeSplit(bad.AppendTo(nil)); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%+v: %v", bad, err)
		}
	}
	if _, err := DecodeSplit(s.AppendTo([]byte{0})); !errors.Is(err, ErrCorrupt) {
		t.Error("too long and accepted")
	}
}

func FuzzDecode(f *testing.F) {
	_, b := some()
	f.Add(b)
	f.Add(Split{At: 1, Attempt: 1}.AppendTo(AppendHeader(nil, Header{Kind: KindSplit, StampMS: 5})))
	f.Add(AppendHeader(nil, Header{Kind: KindNoop, StampMS: 5, DefaultTTL: 6}))
	f.Add([]byte{1, 0, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := Decode(b)
		if err != nil {
			return
		}
		again := AppendHeader(nil, e.Header)
		if e.Kind != KindWrites {
			again = append(again, e.Body...)
		}
		var d kv.Decoder
		for c := e.Writes(); c.Next(); {
			w, err := d.Decode(c.Write)
			if err != nil {
				t.Fatal(err)
			}
			again = AppendWrite(again, w, nil)
		}
		if !bytes.Equal(again, b) {
			t.Fatalf("got %x, want %x", again, b)
		}
	})
}

func TestAnEntryNamesItsReleaseLevel(t *testing.T) {
	h := Header{Kind: KindNoop, Follow: true, Level: 8}
	encoded := AppendHeader(nil, h)
	require.EqualValues(t, 17, encoded[followAt])
	e, err := Decode(encoded)
	require.NoError(t, err)
	require.Equal(t, h, e.Header)
	_, err = Decode(AppendHeader(nil, Header{Kind: KindNoop, Level: release.Latest + 1}))
	require.ErrorIs(t, err, ErrVersion)
}
