package sst

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBlocksOfEntriesYieldToPartitionsAndGoWithTheirTable(t *testing.T) {
	const size, blocks = 1 << 20, 500
	c := NewCache(size, 1)
	table := &Table{file: memoryFile{}, cache: c}
	table.indexes.loaded = make([]atomic.Pointer[partition], 1)
	table.filters.loaded = make([]atomic.Pointer[partition], 1)
	c.addTable(table)
	parent := &partition{home: &table.indexes.loaded[0], blocks: make([]atomic.Pointer[partition], blocks)}
	c.add(table, parent)
	addBlocks := func() {
		for i := range blocks {
			c.addBlock(parent, i, block{entries: make([]byte, 4<<10)})
			require.LessOrEqual(t, c.Bytes(), size)
		}
	}
	require.True(t, c.admitsBlock())
	addBlocks()
	require.InDelta(t, size/2, c.Bytes(), maxBlockBytes)
	require.False(t, c.admitsBlock())

	c.add(table, &partition{home: &table.filters.loaded[0], filter: filter{lines: make([]byte, size*3/4)}})
	addBlocks()
	require.NotNil(t, table.filters.loaded[0].Load())
	require.NotNil(t, parent.blocks[blocks-1].Load())

	table.Close()
	addBlocks()
	require.Zero(t, c.Bytes())
	require.Zero(t, c.blockQueue.Len())
}
