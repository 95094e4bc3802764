package row

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/release"
)

func TestACreationContinuesTheGenerationOfADurableDelete(t *testing.T) {
	for deleted, want := range map[uint16]uint16{0: 1, 7: 8, 65535: 1} {
		at := now
		at.Deleted = deleted
		_, out := write(t, kv.Operate{Mode: kv.GenerationEqual}, nil, at)
		require.Equal(t, kv.Operated{Generation: want, Expire: out.Expire}, out, "an absent record has generation 0")
		_, out = write(t, kv.Operate{Mode: kv.SetGeneration, Generation: 3}, nil, at)
		require.EqualValues(t, 3, out.Generation)
	}
}

func TestAFilterThatDoesNotCompileFailsAWrite(t *testing.T) {
	level := release.UndecidedFilters.Level()
	for _, c := range []struct {
		level  int32
		filter string
		code   uint8
	}{{level - 1, "\xc1", FilteredOut}, {level, "\xc1", bins.Parameter}, {level, never, FilteredOut}} {
		at := now
		at.Level = c.level
		_, out := write(t, kv.Operate{Filter: []byte(c.filter)}, existing(5), at)
		require.Equal(t, c.code, out.Code, c)
	}
}
