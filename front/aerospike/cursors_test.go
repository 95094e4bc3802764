package aerospike

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestCursors(t *testing.T) {
	var p cursors
	for _, slot := range []uint16{0xfff0, 16, 32, 48} {
		p.set(slot, nil)
	}
	p.set(48, []byte("entry"))
	p.forget(key.Slots{From: 17, To: 33}) // a partition is where its first slot is
	require.Equal(t, []uint16{16, 48, 0xfff0}, slices.Collect(p.in(key.AllSlots)))
	require.Equal(t, 3, p.count)
	require.EqualValues(t, 16, p.first())
	after, wanted := p.get(48)
	require.True(t, wanted)
	require.Equal(t, "entry", string(after))
}
