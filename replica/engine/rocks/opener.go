package rocks

// #include "native/src/shim.h"
import "C"

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/lsm"
	"github.com/arionkv/arion/replica/engine/sst"
)

// Config holds what the databases of one Opener share, and the sizes each of
// them gets. Sizes are bytes.
type Config struct {
	// BlockCacheBytes bounds cached blocks, indexes and filters of all databases
	// together. Memtables are charged to it too, so it must exceed MemtablesBytes.
	BlockCacheBytes uint64
	// MemtablesBytes bounds unflushed writes of all databases together. Nearing
	// it, the largest memtable is flushed: less means smaller files and more
	// compaction. It is exceeded only while flushes cannot keep up.
	MemtablesBytes uint64
	// MemtableBytes bounds the memtable of one database. By default it holds the 64 MB after which raft
	// flushes anyway. A memtable that filled just before would leave a tiny table for each full one.
	MemtableBytes uint64
	// TableBytes is the target size of a file. LevelBytes is that of the first level in a gradual compaction.
	TableBytes, LevelBytes uint64
	// OpenFiles bounds file descriptors of one database; below about 64 reads
	// keep reopening files.
	OpenFiles int
	// Threads bounds compactions at once; flushes get half as many threads more. Their
	// thread pool is RocksDB's one per process: the largest Threads of any Opener counts.
	Threads int
	// CompactionBytesPerSec limits the writes of all compactions. With 0 the limit follows the
	// load; see mergeRate.
	CompactionBytesPerSec uint64
	// QuietAfter is how long after its last write a database tidies up for reads. With 0 it never does.
	QuietAfter time.Duration
	// DirectAfter is the number of gets within a minute from which a database reads its tables directly. With 0 it never does.
	DirectAfter int
	// DirectCheckEvery says one in how many direct gets, and pages of direct walks, is compared with RocksDB's answer.
	// With 0 none is.
	DirectCheckEvery uint64
}

// partitionBytes is how much of the block cache direct gets may take for filters and indexes.
func (c Config) partitionBytes() uint64 { return (c.BlockCacheBytes - c.MemtablesBytes) / 4 * 3 }

// maxWalkBytes bounds the buffers of all direct walks. They lie in the Go heap.
func (c Config) maxWalkBytes() int64 { return int64(max(c.BlockCacheBytes/4, 16<<20)) }

// directFiles is how many files direct gets may keep open: an eighth of the process's limit.
func directFiles() int {
	var limit syscall.Rlimit
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) // after a failure RocksDB answers all gets
	return int(min(limit.Cur, math.MaxInt32) / 8)
}

// DefaultConfig suits tens of shards on a small machine. What operators can set has its default in
// package config.
func DefaultConfig() Config {
	c := config.Default().Replica
	return Config{
		BlockCacheBytes: uint64(c.BlockCache),
		MemtablesBytes:  uint64(c.WriteBuffer),
		MemtableBytes:   96 << 20,
		TableBytes:      64 << 20,
		LevelBytes:      256 << 20,
		OpenFiles:       1024,
		Threads:         c.BackgroundJobs,
		QuietAfter:      3 * time.Second,
		DirectAfter:     1024,

		DirectCheckEvery: 1021, // a prime, so that the samples do not fall in step with a load
	}
}

// Validate reports all impossible settings.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, text string) {
		if !ok {
			errs = append(errs, errors.New(text))
		}
	}
	check(c.MemtablesBytes >= minMemtablesBytes, fmt.Sprintf("MemtablesBytes must be at least %d", minMemtablesBytes))
	check(c.BlockCacheBytes > c.MemtablesBytes, "BlockCacheBytes must exceed MemtablesBytes")
	check(c.MemtableBytes > 0 && c.TableBytes > 0 && c.LevelBytes > 0, "MemtableBytes, TableBytes and LevelBytes must be positive")
	check(c.OpenFiles >= minOpenFiles, fmt.Sprintf("OpenFiles must be at least %d", minOpenFiles))
	check(c.Threads > 0, "Threads must be positive")
	return errors.Join(errs...)
}

const (
	// minMemtablesBytes is four cache charges of 256 KB, RocksDB's granularity.
	minMemtablesBytes = 1 << 20
	// minOpenFiles is RocksDB's own floor: it reserves ten for itself.
	minOpenFiles = 20
)

// Opener opens databases that share block cache, memtable budget, threads and
// rate limit.
type Opener struct {
	cfg        Config
	c          *C.arion_opener
	maintainer maintainer
	workers    workers
	partitions *sst.Cache
	walkBytes  atomic.Int64 // see walk.reserve

	// For metrics and the rate of merges.
	applied, failedJobs, mergeRate atomic.Uint64
	heldBack                       atomic.Int64 // nanoseconds
	urgent                         atomic.Bool  // the merges of some database are
	compacted                      map[lsm.Reason]*atomic.Uint64

	directGets, directChecks, directMismatches atomic.Uint64
	directWalks, directPages                   atomic.Uint64
	fallbacks                                  [len(fallbackReasons)]atomic.Uint64

	mu     sync.Mutex
	open   map[*store]struct{}
	closed bool
}

var _ engine.Opener = (*Opener)(nil)

// NewOpener allocates the shared parts. Close frees them.
func NewOpener(cfg Config) (*Opener, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("rocks: %w", err)
	}
	if err := checkLibrary(); err != nil {
		return nil, err
	}
	o := &Opener{cfg: cfg, open: make(map[*store]struct{}), c: C.arion_opener_new(&C.arion_config{
		block_cache_bytes: C.uint64_t(cfg.BlockCacheBytes), memtables_bytes: C.uint64_t(cfg.MemtablesBytes),
		memtable_bytes: C.uint64_t(cfg.MemtableBytes), table_bytes: C.uint64_t(cfg.TableBytes), level_bytes: C.uint64_t(cfg.LevelBytes),
		open_files: C.int32_t(cfg.OpenFiles), threads: C.int32_t(cfg.Threads),
	})}
	o.partitions = sst.NewCache(int(cfg.partitionBytes()), directFiles())
	o.compacted = map[lsm.Reason]*atomic.Uint64{}
	for _, reason := range lsm.Reasons {
		o.compacted[reason] = new(atomic.Uint64)
	}
	o.setMergeRate(cfg.CompactionBytesPerSec)
	o.workers.start(cfg.Threads)
	o.maintainer.start(o)
	return o, nil
}

func (o *Opener) setMergeRate(bytesPerSec uint64) {
	o.mergeRate.Store(bytesPerSec)
	C.arion_set_merge_rate(o.c, C.uint64_t(bytesPerSec))
}

// Usage is memory shared by the databases of an Opener, in bytes, and counts of what they have done.
type Usage struct {
	// BlockCacheBytes includes the charges of memtables and direct gets; of it, PinnedBytes are in
	// use by readers right now and cannot be evicted.
	BlockCacheBytes, PinnedBytes uint64
	MemtableBytes                uint64
	Databases                    int
	// CacheHits and CacheMisses count the blocks that reads have asked for.
	CacheHits, CacheMisses uint64
	FlushedBytes           uint64
	// Stalled is how long writes have waited for flushes.
	Stalled time.Duration
}

// Usage returns the present memory; after Close it is zero.
func (o *Opener) Usage() Usage {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return Usage{}
	}
	u := C.arion_get_usage(o.c)
	hits, misses := o.partitions.Blocks()
	return Usage{
		BlockCacheBytes: uint64(u.block_cache_bytes) + uint64(o.partitions.Bytes()), PinnedBytes: uint64(u.pinned_bytes),
		MemtableBytes: uint64(u.memtable_bytes), Databases: len(o.open),
		CacheHits: uint64(u.cache_hits) + hits, CacheMisses: uint64(u.cache_misses) + misses, FlushedBytes: uint64(u.flushed_bytes),
		Stalled: time.Duration(u.stall_micros) * time.Microsecond,
	}
}

// KeepFree implements engine.Reserver.
func (o *Opener) KeepFree(bytes int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.closed {
		C.arion_set_reserve(o.c, C.uint64_t(max(bytes, 0)))
	}
}

// Close frees the shared parts. Databases still open keep them alive, so then
// it does nothing and returns an error naming them.
func (o *Opener) Close() error {
	if done, err := o.beginClose(); done || err != nil {
		return err
	}
	o.maintainer.halt()
	o.workers.halt()
	C.arion_opener_free(o.c)
	return nil
}

func (o *Opener) beginClose() (done bool, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return true, nil
	}
	if len(o.open) > 0 {
		return false, fmt.Errorf("rocks: close: databases still open: %q", o.dirsLocked())
	}
	o.closed = true
	return false, nil
}

func (o *Opener) dirsLocked() (dirs []string) {
	for s := range o.open {
		dirs = append(dirs, s.dir)
	}
	slices.Sort(dirs)
	return dirs
}

// stores lists the open databases; each may close any time.
func (o *Opener) stores() []*store {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Keys(o.open))
}

// admit registers a database that is about to be opened, so that Close refuses to free the shared
// parts under it.
func (o *Opener) admit(s *store) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return engine.ErrClosed
	}
	o.open[s] = struct{}{}
	return nil
}

func (o *Opener) forget(s *store) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.open, s)
}
