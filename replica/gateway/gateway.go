// Package gateway contains the logic shared by the HTTP and plain Thrift fronts. Their clients may call any
// server and keep no routing table, so the server does the work of a client library for them: it keeps all
// calls of a request on the same table, reads selections page by page, and classifies errors by what the
// caller can do about them.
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
	// RequestTimeout is the time limit for a whole request, from waiting for memory to the last router call. It
	// is long enough for a leader election, or for counting a large hash key.
	RequestTimeout = 30 * time.Second
	// CallTimeout is how long one router call waits for a leader and its response.
	CallTimeout = 10 * time.Second
)

// A Gateway holds the state shared by all requests of one front.
type Gateway struct {
	gate     *gate.Gate
	router   *route.Router
	maxBytes int64
	layouts  layouts
}

// New returns a Gateway for a front whose requests may use maxBytes of memory in total.
func New(g *gate.Gate, router *route.Router, maxBytes int64) *Gateway {
	return &Gateway{gate: g, router: router, maxBytes: maxBytes}
}

// Memory is a request's share of its front's memory. It is safe for concurrent use.
type Memory interface {
	// Reserve reserves memory for part of the response. It returns false immediately if not enough is
	// available.
	Reserve(bytes int) bool
	// Refund makes reserved memory available to the rest of the request.
	Refund(bytes int64)
	// ReserveAnew releases everything reserved so far, and then waits until it can reserve the given number of
	// bytes.
	ReserveAnew(ctx context.Context, bytes int64) error
}

// A Request holds the parameters shared by all router calls that serve one client request.
type Request struct {
	*Gateway
	Who     *auth.Caller
	Peer    string // the client's address
	Table   string
	TableID int32         // if non-zero, the ID that Table is required to have
	MaxAge  time.Duration // maximum staleness of the request's reads
	Memory  Memory
	// Client, if not nil, is cancelled when the client disconnects. No further calls are made after that.
	Client context.Context
}

// Call runs c on the request's table on behalf of the request's caller. Any error is a Failure.
func (r *Request) Call(ctx context.Context, c *route.Call) error {
	r.Address(ctx, c)
	return r.do(ctx, c)
}

// Address fills in the fields of c that come from the request, such as the caller, the table and the
// deadline.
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

// do runs the call c, and returns its Failure, if any. The caller must already have filled in c with
// Request.Address.
func (r *Request) do(ctx context.Context, c *route.Call) error {
	if ctx.Err() != nil || (r.Client != nil && r.Client.Err() != nil) {
		return ErrOutOfTime
	}
	_ = r.router.Do(ctx, c) // the error is also stored in c
	return r.FailureOf(c)
}

// FailureOf returns the Failure of a finished call, or nil if the call was executed.
func (g *Gateway) FailureOf(c *route.Call) error {
	switch {
	case c.Err == nil:
		return FromStatus(c.Status)
	case g.refusedAsTooNew(c.Write, c.Err):
		return NotSupported.Because("%s", kv.Detail(c.Err))
	}
	return FromGate(c.Err)
}

// refusedAsTooNew reports whether err rejected w because w needs a higher release level than the cluster has.
func (g *Gateway) refusedAsTooNew(w kv.Write, err error) bool {
	return errors.Is(err, kv.ErrInvalid) && version.Check(w, g.gate.ReleaseLevel()) != nil
}
