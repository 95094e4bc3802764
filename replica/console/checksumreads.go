package console

import (
	"context"
	"sync"

	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// checksumReads lets concurrent callers share one checksum computation per replica. A computation can take an
// hour, and a meta server repeats its request after a lost connection or an election. The zero value is ready
// for use.
type checksumReads struct {
	mu      sync.Mutex
	running map[*host.Replica]*checksumRead
}

type checksumRead struct {
	cancel  context.CancelFunc
	callers int // guarded by checksumReads.mu

	done chan struct{} // closed when sum and err are set
	sum  shard.Checksum
	err  error
}

// checksum waits for the replica's checksum computation, starting one if none is running. The computation is
// cancelled when the contexts of all its callers are done.
func (c *checksumReads) checksum(ctx context.Context, s *jobs.Scheduler, r *host.Replica) (shard.Checksum, error) {
	if ctx.Err() != nil {
		return shard.Checksum{}, ctx.Err()
	}
	read := c.join(s, r)
	defer c.leave(r, read)
	select {
	case <-read.done:
		return read.sum, read.err
	case <-ctx.Done():
		return shard.Checksum{}, ctx.Err()
	}
}

func (c *checksumReads) join(s *jobs.Scheduler, r *host.Replica) *checksumRead {
	c.mu.Lock()
	defer c.mu.Unlock()
	if read := c.running[r]; read != nil {
		read.callers++
		return read
	}
	ctx, cancel := context.WithCancel(context.Background())
	read := &checksumRead{cancel: cancel, callers: 1, done: make(chan struct{})}
	if c.running == nil {
		c.running = map[*host.Replica]*checksumRead{}
	}
	c.running[r] = read
	go func() {
		defer close(read.done)
		read.err = s.Run(ctx, jobs.Checksum, r.Name(), func(ctx context.Context) (err error) {
			read.sum, err = r.Checksum(ctx)
			return err
		})
		c.mu.Lock()
		defer c.mu.Unlock()
		c.endLocked(r, read)
	}()
	return read
}

func (c *checksumReads) leave(r *host.Replica, read *checksumRead) {
	c.mu.Lock()
	defer c.mu.Unlock()
	read.callers--
	if read.callers == 0 {
		c.endLocked(r, read)
	}
}

// endLocked cancels a computation and unregisters it, so that the next caller starts a new one.
func (c *checksumReads) endLocked(r *host.Replica, read *checksumRead) {
	read.cancel()
	if c.running[r] == read {
		delete(c.running, r)
	}
}

// cancel stops a replica's checksum computation, and reports whether one was running.
func (c *checksumReads) cancel(r *host.Replica) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	read := c.running[r]
	if read != nil {
		c.endLocked(r, read)
	}
	return read != nil
}
