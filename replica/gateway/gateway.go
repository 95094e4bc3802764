// Package gateway has what HTTP and plain Thrift share. Their clients may call any server and keep no routes, so the
// server does a client library's work for them: it keeps a request with one table, reads selections page by page, and
// sorts errors by what the caller can do about them.
package gateway

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/route"
)

const (
	// RequestTimeout bounds a request, from its wait for memory to its last call of the router. It
	// leaves room for an election, and for counting a large hash key.
	RequestTimeout = 30 * time.Second
	// CallTimeout is how long one call of the router waits for a leader and its answer.
	CallTimeout = 10 * time.Second
)

// Gateway is the state that the requests of one front share.
type Gateway struct {
	gate     *gate.Gate
	router   *route.Router
	maxBytes int64
	layouts  layouts
}

// New returns the Gateway of a front that has maxBytes of memory for all its requests.
func New(g *gate.Gate, router *route.Router, maxBytes int64) *Gateway {
	return &Gateway{gate: g, router: router, maxBytes: maxBytes}
}

// Memory is a request's share of its front's memory. It is safe for concurrent use.
type Memory interface {
	// Reserve takes memory for a part of the answer, or reports at once that there is none.
	Reserve(bytes int) bool
	// Refund makes reserved memory available to the rest of the request.
	Refund(bytes int64)
	// ReserveAnew gives back what was reserved, and waits until there is enough for an answer of some size.
	ReserveAnew(ctx context.Context, bytes int64) error
}

// Request is what all calls for one request of a client have in common.
type Request struct {
	*Gateway
	Who     *auth.Caller
	Peer    string // the client's address
	Table   string
	TableID int32         // unless 0, the id that Table must stand for
	MaxAge  time.Duration // of its reads
	Memory  Memory
	// Client, unless nil, ends when the client has left. No further calls are made then.
	Client context.Context
}

// Call runs c on the request's table in the name of its caller. The error is a Failure.
func (r *Request) Call(ctx context.Context, c *route.Call) error {
	r.Address(ctx, c)
	return r.do(ctx, c)
}

// Address fills in the request's part of a call.
func (r *Request) Address(ctx context.Context, c *route.Call) {
	c.Who = r.Who
	c.Peer = r.Peer
	c.Table = route.Named(r.Table)
	c.OnlyTable(r.TableID)
	c.Afford = r.Memory.Reserve
	c.MaxAge = r.MaxAge
	c.Deadline = time.Now().Add(CallTimeout)
	if end, ok := ctx.Deadline(); ok && end.Before(c.Deadline) {
		c.Deadline = end
	}
}

// do runs a call that has been addressed.
func (r *Request) do(ctx context.Context, c *route.Call) error {
	if ctx.Err() != nil || (r.Client != nil && r.Client.Err() != nil) {
		return ErrOutOfTime
	}
	_ = r.router.Do(ctx, c) // c has the error too
	return r.FailureOf(c)
}

// FailureOf returns what has kept a finished call from being carried out, or nil.
func (g *Gateway) FailureOf(c *route.Call) error {
	switch {
	case c.Err == nil:
		return FromStatus(c.Status)
	case g.RefusedAsTooNew(c.Write, c.Err):
		return NotSupported.Because("%s", kv.Detail(c.Err))
	}
	return FromGate(c.Err)
}

// RefusedAsTooNew reports whether err refuses a write that needs a higher release level than the cluster has.
func (g *Gateway) RefusedAsTooNew(w kv.Write, err error) bool {
	return errors.Is(err, kv.ErrInvalid) && version.Check(w, g.gate.ReleaseLevel()) != nil
}
