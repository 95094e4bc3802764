package shard

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
)

// reader serves the read barriers that no lease covers. It runs one ReadIndex round at a time, on
// behalf of all reads that were waiting when the round began. A successful round also starts or
// extends the lease. It has a goroutine only while reads wait: their callbacks read the engine, which
// must not hold up raft.
type reader struct {
	p *Shard

	mu      sync.Mutex
	refusal error
	waiting []func(error)
	running bool
}

var (
	errReadBusy    = fmt.Errorf("%w: too many reads are waiting", kv.ErrBusy)
	errReadTimeout = fmt.Errorf("%w: no quorum has confirmed the leader", kv.ErrTimeout)
)

// put queues a read for the next ReadIndex round. If it returns an error, done is never called.
// Otherwise done is called once, and must not block the other reads of its round.
func (r *reader) put(done func(error)) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.refusal != nil:
		return r.refusal
	case len(r.waiting) >= maxQueueReads:
		return errReadBusy
	}
	r.waiting = append(r.waiting, done)
	if !r.running {
		r.running = true
		r.p.wg.Go(r.run)
	}
	return nil
}

// close fails the waiting reads with reason. Later reads are refused with the first reason given.
func (r *reader) close(reason error) {
	r.mu.Lock()
	if r.refusal == nil {
		r.refusal = reason
	}
	left := r.waiting
	r.waiting = nil
	r.mu.Unlock()
	answerReads(left, reason)
}

func answerReads(reads []func(error), err error) {
	for _, done := range reads {
		done(err)
	}
}

// run answers reads until none is waiting.
func (r *reader) run() {
	for {
		// Reads that come from here on wait for the next ReadIndex: this one
		// may have looked at the commit index before they were asked.
		r.mu.Lock()
		reads := r.waiting
		r.waiting, r.running = nil, len(reads) > 0
		r.mu.Unlock()
		if len(reads) == 0 {
			return
		}
		answerReads(reads, r.confirm())
	}
}

// confirm returns nil once a quorum has confirmed this leader after the call, and everything
// committed before the call is applied here.
func (r *reader) confirm() error {
	result := make(chan error, 1)
	r.readIndex(func(err error) { result <- err })
	select {
	case err := <-result:
		return readError(err)
	case <-time.After(readTimeout):
		return errReadTimeout
	case <-r.p.closing:
		return errClosing
	}
}

// readIndex begins a round and counts it.
func (r *reader) readIndex(done func(error)) {
	r.p.metrics.readIndexes.Inc()
	r.p.group.ReadIndex(func(err error) {
		if err == nil && r.p.LeaseValid() {
			r.p.metrics.leases.Inc()
		}
		done(err)
	})
}

// readError translates raft's answer to a ReadIndex.
func readError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrBusy):
		return errReadBusy
	}
	return kv.ErrNotLeader
}
