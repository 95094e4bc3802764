package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFirstSlots(t *testing.T) {
	c := &CreateTable{PartitionCount: 16, Placement: make([][]int64, 3), FirstSlots: []uint32{0, 0x3000, 0xf000}}
	require.True(t, c.wholePartitions())
	for _, c.FirstSlots = range [][]uint32{nil, {0, 0x3000}, {0x1000, 0x3000, 0xf000}, {0, 0x3000, 0x3000}, {0, 0x3100, 0xf000}, {0, 0x3000, 0x10000}} {
		require.False(t, c.wholePartitions(), "%x", c.FirstSlots)
	}
}
