package config

import (
	"fmt"
	"math"
	"runtime/debug"
)

// The shares of node.memory. Block cache, Go heap and Lua together stay below the
// whole: threads, C libraries and fragmentation take the rest.
const (
	cacheShare    = 40 // percent: blocks, indexes, filters, and the memtables below
	memtableShare = 15 // of the whole, inside the cache
	heapShare     = 45 // Go heap: requests, replies, raft entries in flight, everything else
	scriptShare   = 10 // all Lua interpreters, outside the heap
	requestShare  = 10 // of the whole, inside the heap
	raftLogShare  = 5  // of the whole, inside the heap, for one shard at most

	// smallestMemory leaves the memtables the 16 MB that RocksDB needs to work in
	// pieces of a useful size.
	smallestMemory = 128 * MB
	// smallestInFlightBytes lets a frame of the largest size in.
	smallestInFlightBytes = 64 * MB
	// smallestRaftLog holds a few entries of the largest size.
	smallestRaftLog = 8 * MB

	// More of these would only lengthen the replay after a crash, and the queues in an overload.
	largestWriteBuffer   = 4 * GB
	largestInFlightBytes = 4 * GB
	largestRaftLog       = 256 * MB

	// maxRowCachePercent leaves RocksDB some room for indexes and filters while the memtables are full.
	maxRowCachePercent = 90

	// metaHeapShare is that of a meta server, which has no cache.
	metaHeapShare = 90
)

// DivideMemory replaces the settings that bound memory by their shares of
// node.memory. Without one it does nothing: each setting then stands for itself.
func (c *Config) DivideMemory() {
	if c.Node.Memory == 0 {
		return
	}
	share := func(percent Size) Size { return c.Node.Memory / 100 * percent / MB * MB }
	c.Replica.BlockCache, c.Replica.WriteBuffer = share(cacheShare), min(share(memtableShare), largestWriteBuffer)
	c.RPC.MaxInFlightBytes = min(max(share(requestShare), smallestInFlightBytes), largestInFlightBytes)
	c.Raft.MaxInMemLog = min(max(share(raftLogShare), smallestRaftLog), largestRaftLog)
}

// memoryKeys are the settings that DivideMemory replaces.
var memoryKeys = [...]string{"replica.block_cache", "replica.write_buffer", "rpc.max_in_flight_bytes", "raft.max_in_mem_log"}

// memoryParts holds a value for each of memoryKeys.
type memoryParts [len(memoryKeys)]Size

func (c *Config) parts() memoryParts {
	return memoryParts{c.Replica.BlockCache, c.Replica.WriteBuffer, c.RPC.MaxInFlightBytes, c.Raft.MaxInMemLog}
}

// noteReplaced remembers the given settings that DivideMemory is about to change.
func (c *Config) noteReplaced(given func(key string) bool) {
	divided := *c
	divided.DivideMemory()
	for i, size := range c.parts() {
		if given(memoryKeys[i]) && size != divided.parts()[i] {
			c.given[i] = size
		}
	}
}

// replacedByBudget names the settings that were given in vain beside node.memory.
func (c *Config) replacedByBudget() (all []Problem) {
	for i, size := range c.parts() {
		if c.given[i] != 0 {
			all = append(all, Problem{Key: memoryKeys[i], Text: fmt.Sprintf(
				"is %s instead of the configured %s, because node.memory overrides it; remove one of the two settings", size,
				c.given[i])})
		}
	}
	return all
}

// ScriptMemory bounds all Lua interpreters together. It is 0 without a budget.
func (c *Config) ScriptMemory() Size { return c.Node.Memory / 100 * scriptShare }

// HeapLimit is the soft limit of the Go heap, 0 without a budget.
func (c *Config) HeapLimit() Size { return c.Node.Memory / 100 * heapShare / MB * MB }

// LimitHeap applies HeapLimit to the process, unless the environment variable
// GOMEMLIMIT has set another. It returns the limit in force, 0 for none.
func (c *Config) LimitHeap() Size { return limitHeap(c.HeapLimit()) }

// LimitMetaHeap is LimitHeap for a meta server, whose heap gets nearly all of node.memory.
func (c *Config) LimitMetaHeap() Size {
	return limitHeap(c.Node.Memory / 100 * metaHeapShare / MB * MB)
}

func limitHeap(limit Size) Size {
	const ask = -1
	if set := debug.SetMemoryLimit(ask); set != math.MaxInt64 {
		return Size(set)
	}
	if limit > 0 {
		debug.SetMemoryLimit(int64(limit))
	}
	return limit
}

// ShareProcess notes that so many replica servers run in one process, and share its memory and descriptors.
func (c *Config) ShareProcess(servers int) { c.sharers = servers }

// ServersInProcess is what ShareProcess was given, or 1.
func (c *Config) ServersInProcess() int { return max(c.sharers, 1) }
