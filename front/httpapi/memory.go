package httpapi

import (
	"context"
	"time"

	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/gateway"
)

// answerReserve is the memory that each request sets aside for its answer. A larger answer asks for more when its size
// is known.
const answerReserve = 64 << 10

var errNoMemory = fromGateway(gateway.ErrNoMemory)

// answerMemory is a request as a gateway.Memory.
type answerMemory struct{ *request }

func (m answerMemory) Reserve(bytes int) bool { return m.afford(bytes) }

func (m answerMemory) Refund(bytes int64) { m.refund(bytes) }

func (m answerMemory) ReserveAnew(ctx context.Context, bytes int64) error {
	return m.reserveAnew(ctx, bytes)
}

// headroom is the memory that large bodies leave to the other requests.
func (h *Handler) headroom() int64 { return h.maxBytes / 8 }

// reserveMemory waits until there is memory for a small answer. A request with a body does so once that has arrived.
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

// awaitMemory calls take until it succeeds. It polls, since in a queue small requests would wait behind a large one.
func (r *request) awaitMemory(ctx context.Context, take func() bool) error {
	backoff := retry.Backoff{Min: time.Millisecond, Max: 50 * time.Millisecond}
	for !take() {
		if time.Now().After(r.end) || !wait.Sleep(ctx, backoff.Next()) {
			return errNoMemory
		}
	}
	return nil
}

// hold takes bytes if they are free. spare is the part of them that is for the answer.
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

// afford takes memory for a part of the answer. It does not wait, since requests that hold some
// memory and wait for more could block each other.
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

// refund makes memory that afford has taken available to the rest of the request.
func (r *request) refund(bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.spare += bytes
}

// reserveAnew gives back the request's memory, and waits until there is enough for an answer of some size.
func (r *request) reserveAnew(ctx context.Context, bytes int64) error {
	r.giveBack()
	bytes = min(bytes, r.maxBytes-r.headroom())
	return r.awaitMemory(ctx, func() bool { return r.hold(bytes, bytes) })
}

// giveBack frees the memory of a request that is about to wait, and needs neither its body nor its answer so far.
func (r *request) giveBack() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.memory.Release(r.held)
	r.held, r.spare = 0, 0
}

// releaseMemory is giveBack at the end of the request. Calls that are still under way get no more memory.
func (r *request) releaseMemory() {
	r.mu.Lock()
	r.ended = true
	r.mu.Unlock()
	r.giveBack()
}
