package command

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func aSweep() Sweep {
	return Sweep{
		Expect: Pass{From: []byte{}}, Next: Pass{Rules: 7, Began: 9, From: []byte("from")},
		Changes: []Change{{Key: []byte("k1"), Index: 1, WriteTimeMS: 2}, {Key: []byte("k2"), Index: 1 << 40, WriteTimeMS: 1 << 47, Expire: 5}},
	}
}

func TestSweepRoundTrip(t *testing.T) {
	want := aSweep()
	got, err := DecodeSweep(want.AppendTo(nil))
	require.NoError(t, err)
	require.Equal(t, want, got)
	e, err := Decode(want.AppendTo(AppendHeader(nil, Header{Kind: KindSweep, StampMS: 5})))
	require.NoError(t, err)
	got, err = DecodeSweep(e.Body)
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.True(t, want.Next.Equal(got.Next))
	require.False(t, want.Next.Equal(want.Expect))
}

func FuzzDecodeSweep(f *testing.F) {
	f.Add(aSweep().AppendTo(nil))
	f.Add([]byte{13})
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeSweep(b)
		if err != nil {
			require.ErrorIs(t, err, ErrCorrupt)
			return
		}
		require.Equal(t, b, s.AppendTo(nil), "one encoding")
	})
}

// These bodies are on disk, as the comments on their types draw them.
func TestBodiesOfHousekeeping(t *testing.T) {
	const one, two = "0000000000000001", "0000000000000002"
	sweep := Sweep{Expect: Pass{Rules: 1, From: []byte("a")}, Next: Pass{Rules: 2, Began: 3, Done: true}, Swept: 1, Changes: []Change{{[]byte("k"), 1, 2, 3}}}
	for kind, c := range map[Kind]struct {
		body        []byte
		fixed, rest string
	}{
		KindForget: {Forget{Version: 1, Bytes: 2}.AppendTo(nil), one + two, ""},
		KindSent:   {Sent{Duplication: 1, Cursor: []byte("c")}.AppendTo(nil), one, "63"},
		KindSweep:  {sweep.AppendTo(nil), "0e" + one + "000000000061" + "0d" + two + "0000000301" + one, "016b" + one + two + "00000003"},

		KindForgetRules: {ForgetRules{Delivered: 2}.AppendTo(nil), two, ""},
	} {
		require.Equal(t, c.fixed+c.rest, hex.EncodeToString(c.body), kind)
		for n := range len(c.body) + 1 {
			_, err := Decode(append(AppendHeader(nil, Header{Kind: kind}), c.body[:n]...))
			require.Equal(t, n == len(c.fixed)/2 || n == len(c.body), err == nil, "%d bytes of %v", n, kind)
		}
	}
}

func TestLayoutOfASweep(t *testing.T) {
	s := Sweep{
		Expect: Pass{Rules: 1, Began: 2, From: []byte("f")}, Next: Pass{Rules: 3, Began: 4, Done: true}, Swept: 5,
		Changes: []Change{{Key: []byte("k"), Index: 6, WriteTimeMS: 7, Expire: 8}},
	}
	want := strings.Fields(`
		0e 0000000000000001 00000002 00 66
		0d 0000000000000003 00000004 01
		0000000000000005
		016b 0000000000000006 0000000000000007 00000008`)
	b := s.AppendTo(nil)
	require.Equal(t, strings.Join(want, ""), hex.EncodeToString(b))
	b[passLen] = 2 // neither done nor not
	_, err := DecodeSweep(b)
	require.ErrorIs(t, err, ErrCorrupt)
}

// A late step is recognized by any difference, and an empty position is the same however it was read.
func TestPassesAreEqualInAllFieldsOrNot(t *testing.T) {
	for _, p := range []Pass{{Rules: 1}, {Began: 1}, {Done: true}, {From: []byte{0}}} {
		require.False(t, p.Equal(Pass{}), "%+v", p)
	}
	require.True(t, Pass{From: []byte{}}.Equal(Pass{}))
}
