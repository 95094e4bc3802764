// Package bulkload brings the files that pegasus-spark writes into shards. The leader of a shard reads
// them twice: to check them, and, once the meta servers have heard that all are sound, to put their
// records into the log. Whoever leads next goes on with the file that was being loaded, and so do both
// halves after a split. See docs/design/0023-bulk-load.md.
package bulkload

import (
	"context"
	"os"
	"sync"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
)

// Shard is one that this node leads. *shard.Shard is one.
type Shard interface {
	BulkLoad() apply.BulkLoad
	ProposeLoad(step command.Load, done func(error))
	Congested() bool
	Slots() key.Slots
}

// Target is a shard with the last load of its table.
type Target struct {
	Table        int64 // random number
	Load         setting.BulkLoad
	MaxValueSize int
	Shard        Shard
}

// due reports whether there is something to do: to go on with the load, or to end it. A node that has
// not heard of the shard's newest load yet leaves it alone.
func (t Target) due() bool {
	at := t.Shard.BulkLoad()
	return at.ID <= t.Load.ID && (t.Load.Running() && !t.Load.Paused || !t.Load.Running() && at.Running())
}

// ReadTable hands the records of a table file of RocksDB to visit, in order. visit may not keep them.
type ReadTable func(path string, visit func(key, value []byte) error) error

// Options of a Runner. All are needed.
type Options struct {
	Dir       string // for the files that are being read; it belongs to the Runner
	Open      func(url string) (store.Store, error)
	ReadTable ReadTable
	DiskFull  func() bool
	Log       *logrus.Entry
}

// maxReaders bounds the files that a node reads at once. Each takes a processor, its size on the disk,
// and sortBytes of memory.
const maxReaders = 2

// Runner loads. Make it with New, close it.
type Runner struct {
	o       Options
	readers chan struct{} // a token for each file that is being read
	done    sync.WaitGroup

	mu      sync.Mutex
	running map[Target]*job
}

// New makes a Runner, and removes the files that a killed process has left.
func New(o Options) *Runner {
	if err := os.RemoveAll(o.Dir); err != nil {
		o.Log.WithError(err).Warn("files of a former bulk load stay")
	}
	return &Runner{o: o, readers: make(chan struct{}, maxReaders), running: map[Target]*job{}}
}

// Tick says which shards are led here from now on.
func (r *Runner) Tick(targets []Target) {
	r.mu.Lock()
	defer r.mu.Unlock()
	wanted := map[Target]bool{}
	for _, t := range targets {
		if wanted[t] = t.due(); wanted[t] && r.running[t] == nil {
			ctx, cancel := context.WithCancel(context.Background())
			j := &job{Target: t, runner: r, cancel: cancel, status: ops.ShardLoad{Table: t.Table, ID: t.Load.ID, State: t.Load.State}}
			r.running[t] = j
			r.done.Go(func() { j.run(ctx) })
		}
	}
	for t, j := range r.running {
		if !wanted[t] {
			j.cancel()
			delete(r.running, t)
		}
	}
}

// Status says how far the shards led here are.
func (r *Runner) Status() []ops.ShardLoad {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := make([]ops.ShardLoad, 0, len(r.running))
	for _, j := range r.running {
		j.update(func(s *ops.ShardLoad) {
			s.Slots = j.Shard.Slots() // read last: what a split gave away is not done with this shard
			all = append(all, *s)
		})
	}
	return all
}

// Close ends it. What is not loaded yet is the next leader's.
func (r *Runner) Close() {
	r.Tick(nil)
	r.done.Wait()
}
