package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

var someLoad = Load{Plan: LoadPlan{ID: 1, Version: 2, Slots: key.Slots{From: 3, To: 4}, Follow: true}, Records: 5, ChangesBytes: 6, Sum: 7}

// The layout follows from the order of the fields, which therefore must not change.
func TestLoadLayout(t *testing.T) {
	const u32, u64 = "\x00\x00\x00", "\x00\x00\x00\x00\x00\x00\x00"
	got, err := DecodeLoad([]byte(u64 + "\x01" + u64 + "\x02" + u32 + "\x03" + u32 + "\x04" + "\x01" + u64 + "\x05" + u64 + "\x06" + u32 + "\x07"))
	require.NoError(t, err)
	require.Equal(t, someLoad, got)
}

func TestDamagedLoad(t *testing.T) {
	flag := someLoad.AppendTo(nil)
	flag[24] = 2
	for name, b := range map[string][]byte{
		"short": someLoad.AppendTo(nil)[:44], "long": append(someLoad.AppendTo(nil), 0), "flag": flag,
		"no id": Load{}.AppendTo(nil), "no slots": Load{Plan: LoadPlan{ID: 1}, Records: 1}.AppendTo(nil),
	} {
		_, err := Decode(append(AppendHeader(nil, Header{Kind: KindLoad}), b...))
		require.ErrorIs(t, err, ErrCorrupt, name)
	}
}

func FuzzLoad(f *testing.F) {
	f.Add(someLoad.AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if l, err := DecodeLoad(b); err == nil {
			require.Equal(t, b, l.AppendTo(nil))
		}
	})
}

// Files that were staged for one plan must never be taken for those of another.
func TestPlansOfAShardHaveNamesOfTheirOwn(t *testing.T) {
	names := map[string]bool{}
	for _, p := range []LoadPlan{{ID: 1}, {ID: 0x11}, {ID: 1, Version: 1}, {ID: 1, Slots: key.Slots{To: 0x10}}, {ID: 1, Follow: true}} {
		require.NotContains(t, names, p.String())
		require.Regexp(t, `^[a-z0-9-]+$`, p.String())
		names[p.String()] = true
	}
}
