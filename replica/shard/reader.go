package shard

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4"

	"github.com/arionkv/arion/kv"
)

// reader serves the read barriers that no lease covers. Its goroutine runs one ReadIndex round at a
// time, on behalf of all reads that were waiting when the round began. A successful round also
// starts or extends the lease.
type reader struct {
	p        *Shard
	wake     chan struct{}
	renewing atomic.Bool // a renewal has been asked for

	mu      sync.Mutex
	refusal error
	waiting []func(error)
}

const (
	// readIndexTimeout bounds one ReadIndex. A lost one is not repeated by raft.
	readIndexTimeout = time.Second
	// readRetry is the pause when a fresh leader cannot tell the commit index yet.
	readRetry = 5 * time.Millisecond
)

var (
	errReadBusy    = fmt.Errorf("%w: too many reads are waiting", kv.ErrBusy)
	errReadTimeout = fmt.Errorf("%w: no quorum has confirmed the leader", kv.ErrTimeout)
)

func newReader(p *Shard) *reader {
	return &reader{p: p, wake: make(chan struct{}, 1)}
}

// renew asks for a ReadIndex round in the background. Every read in the second half of a lease
// calls it, so it loads the flag first, and most calls write no shared memory.
func (r *reader) renew() {
	if !r.renewing.Load() && r.renewing.CompareAndSwap(false, true) {
		notify(r.wake)
	}
}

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
	if len(r.waiting) == 1 {
		notify(r.wake)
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

// run is the reader's goroutine. It ends when the shard closes, and leaves no read unanswered.
func (r *reader) run() {
	for {
		select {
		case <-r.p.closing:
			r.close(errClosing)
			return
		case <-r.p.machine.done:
			r.close(errRemoved)
			<-r.p.closing
			return
		case <-r.wake:
		}
		renewing := r.renewing.Swap(false)
		// Reads that come from here on wait for the next ReadIndex: this one
		// may have looked at the commit index before they were asked.
		r.mu.Lock()
		reads := r.waiting
		r.waiting = nil
		r.mu.Unlock()
		if len(reads) > 0 || renewing {
			answerReads(reads, r.confirm(len(reads) > 0))
		}
	}
}

// confirm runs a ReadIndex round and takes a lease if leadership has not changed meanwhile. With
// persist, which is set when reads are waiting, it retries for up to readTimeout while the
// leader is not ready. A background renewal gets a single attempt.
func (r *reader) confirm(persist bool) error {
	deadline := time.Now().Add(readTimeout)
	for {
		led := r.p.leadership.get()
		if !led.mine {
			return kv.ErrNotLeader
		}
		begin, epoch := r.p.lease.start()
		err := r.readIndex(led)
		if err == nil {
			if r.p.leadership.get() == led && r.p.lease.grant(begin, epoch, led.term) {
				r.p.metrics.leases.Inc()
			}
			return nil
		}
		if !errors.Is(err, errTryAgain) || !persist || time.Now().After(deadline) {
			return err
		}
		select {
		case <-r.p.closing:
			return errClosing
		case <-r.p.machine.done:
			return errRemoved
		case <-time.After(readRetry):
		}
	}
}

// errTryAgain is a ReadIndex that may succeed in a moment.
var errTryAgain = fmt.Errorf("%w: the leader is not ready to confirm reads", kv.ErrBusy)

// readIndex returns nil once a quorum has confirmed this leader after the call
// and everything committed before the call is applied here.
func (r *reader) readIndex(led *leaderState) error {
	state, err := r.p.nodeHost.ReadIndex(r.p.shardID, readIndexTimeout)
	if err != nil {
		if errors.Is(err, dragonboat.ErrSystemBusy) || errors.Is(err, dragonboat.ErrShardNotReady) {
			return errTryAgain
		}
		return kv.ErrNotLeader
	}
	r.p.metrics.readIndexes.Inc()
	select {
	case res := <-state.AppliedC():
		state.Release()
		return readOutcome(res)
	case <-led.over: // raft would let it time out
		return kv.ErrNotLeader
	case <-r.p.closing:
		return errClosing
	case <-r.p.machine.done:
		return errRemoved
	}
}

// readOutcome translates raft's result. A leader drops a ReadIndex until it has committed an entry
// of its own term, because until then its commit index may be too low.
func readOutcome(res dragonboat.RequestResult) error {
	switch {
	case res.Completed():
		return nil
	case res.Dropped():
		return errTryAgain
	case res.Timeout():
		return errReadTimeout
	}
	return kv.ErrNotLeader
}
