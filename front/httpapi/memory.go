package httpapi

import (
	"context"
	"time"

	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/gateway"
)

// answerReserve is the memory that each request reserves for its response in advance. A larger response
// reserves more once its size is known.
const answerReserve = 64 << 10

var errNoMemory = fromGateway(gateway.ErrNoMemory)

// answerMemory adapts a request to the gateway.Memory interface.
type answerMemory struct{ *request }

func (m answerMemory) Reserve(bytes int) bool { return m.afford(bytes) }

func (m answerMemory) Refund(bytes int64) { m.refund(bytes) }

func (m answerMemory) ReserveAnew(ctx context.Context, bytes int64) error {
	return m.reserveAnew(ctx, bytes)
}

// headroom returns the amount of memory that large requests must leave free for other requests.
func (h *Handler) headroom() int64 { return h.maxBytes / 8 }

// reserveMemory waits until it can reserve enough memory for a small response. A request with a body skips
// this step, and reserves the memory after the body has been received.
func (r *request) reserveMemory(ctx context.Context) error {
	r.end, _ = ctx.Deadline()
	switch {
	case r.http.ContentLength > maxBody:
		return errBodyTooLarge
	case r.http.ContentLength != 0:
		return nil
	}
	return r.awaitMemory(ctx, func() bool { return r.hold(answerReserve, answerReserve) })
}

// awaitMemory retries the given function, which tries to reserve memory, until the function succeeds or the
// request times out. It polls instead of queueing, because in a queue small requests would be stuck behind a
// large one.
func (r *request) awaitMemory(ctx context.Context, take func() bool) error {
	backoff := retry.Backoff{Min: time.Millisecond, Max: 50 * time.Millisecond}
	for !take() {
		if time.Now().After(r.end) || !wait.Sleep(ctx, backoff.Next()) {
			return errNoMemory
		}
	}
	return nil
}

// hold tries to reserve the given number of bytes of memory without waiting, and reports whether it succeeded.
// The second argument specifies how many of the reserved bytes may be used for the response.
func (r *request) hold(bytes, spare int64) bool {
	if !r.memory.TryAcquire(bytes) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held += bytes
	r.spare += spare
	return true
}

// afford reserves memory for a part of the response, and reports whether it succeeded. It never waits,
// because requests that hold memory while waiting for more could deadlock.
func (r *request) afford(bytes int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if more := int64(bytes) - r.spare; more > 0 {
		if r.ended || !r.memory.TryAcquire(more) {
			return false
		}
		r.held, r.spare = r.held+more, r.spare+more
	}
	r.spare -= int64(bytes)
	return true
}

// refund returns memory that afford reserved to the request's own spare pool, so that the request can reuse
// it.
func (r *request) refund(bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.spare += bytes
}

// reserveAnew releases all of the request's memory, and then waits until it can reserve the given number of
// bytes for the response.
func (r *request) reserveAnew(ctx context.Context, bytes int64) error {
	r.giveBack()
	bytes = min(bytes, r.maxBytes-r.headroom())
	return r.awaitMemory(ctx, func() bool { return r.hold(bytes, bytes) })
}

// giveBack releases all of the request's memory, for example before a long wait. The request must no longer
// need its body or any partial response.
func (r *request) giveBack() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.memory.Release(r.held)
	r.held, r.spare = 0, 0
}

// releaseMemory releases the request's memory when the request ends. Calls that are still in progress cannot
// reserve more afterwards.
func (r *request) releaseMemory() {
	r.mu.Lock()
	r.ended = true
	r.mu.Unlock()
	r.giveBack()
}
