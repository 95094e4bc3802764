package config

// Resources are the processors and memory that are available to one server. A zero field means unknown.
type Resources struct {
	Processors int
	Memory     Size
}

// The lower and upper bounds for the default value of replica.background_jobs. The default is one RocksDB thread
// per two processors, which leaves the other processors free for requests. At least two threads are needed so
// that a flush does not wait for a compaction. No disk can keep more than mostBackgroundJobs threads busy.
const (
	fewestBackgroundJobs = 2
	mostBackgroundJobs   = 32
)

// fit derives values from r for the settings that the user did not set.
func (c *Config) fit(r Resources, given func(key string) bool) {
	if r.Processors > 0 && !given("replica.background_jobs") {
		c.Replica.BackgroundJobs = min(max(r.Processors/2, fewestBackgroundJobs), mostBackgroundJobs)
	}
	if r.Memory > 0 && c.Node.Memory == 0 {
		c.fitMemory(max(r.Memory/MB*MB, smallestMemory), given)
	}
}

// fitMemory sets node.memory to the given budget, and derives the cache and buffer sizes from it. If the user
// has set any of those sizes explicitly, fitMemory only derives the other sizes, and does not set node.memory.
// The Go heap then has no limit, because the user's sizes might not fit within one.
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
	// The write buffer is charged to the block cache, so if the user set one of the two, the other must be
	// sized to match.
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
