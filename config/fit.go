package config

// Resources are what one server may use of its machine. A zero field means that it is unknown.
type Resources struct {
	Processors int
	Memory     Size
}

// One RocksDB thread for two processors leaves the others to requests. It takes two for a flush not
// to wait behind a compaction, and no disk keeps more than mostBackgroundJobs busy.
const (
	fewestBackgroundJobs = 2
	mostBackgroundJobs   = 32
)

// fit derives from r the settings that were not given.
func (c *Config) fit(r Resources, given func(key string) bool) {
	if r.Processors > 0 && !given("replica.background_jobs") {
		c.Replica.BackgroundJobs = min(max(r.Processors/2, fewestBackgroundJobs), mostBackgroundJobs)
	}
	if r.Memory > 0 && c.Node.Memory == 0 {
		c.fitMemory(max(r.Memory/MB*MB, smallestMemory), given)
	}
}

// fitMemory makes budget the node.memory, unless one of its parts was given. In that case the other
// parts get their shares, and the heap gets no limit, which the given part might exceed.
func (c *Config) fitMemory(budget Size, given func(key string) bool) {
	fitted := *c
	fitted.Node.Memory = budget
	fitted.DivideMemory()
	cache, buffer := given("replica.block_cache"), given("replica.write_buffer")
	requests, log := given("rpc.max_in_flight_bytes"), given("raft.max_in_mem_log")
	if !cache && !buffer && !requests && !log {
		*c = fitted
		return
	}
	// The buffer is counted in the cache, so one that is derived has to suit the other.
	if !cache {
		c.Replica.BlockCache = fitted.Replica.BlockCache
		if buffer {
			c.Replica.BlockCache = max(c.Replica.BlockCache, 2*c.Replica.WriteBuffer)
		}
	}
	if !buffer {
		c.Replica.WriteBuffer = min(fitted.Replica.WriteBuffer, c.Replica.BlockCache/cacheShare*memtableShare)
	}
	if !requests {
		c.RPC.MaxInFlightBytes = fitted.RPC.MaxInFlightBytes
	}
	if !log {
		c.Raft.MaxInMemLog = fitted.Raft.MaxInMemLog
	}
}
