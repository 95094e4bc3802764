package httpapi

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
)

const (
	// maxBody is the largest request body. It has room for the largest value, 16 MiB, in base64.
	maxBody = 32 << 20
	// bodyTimeout is how long a client may take to send its body, while it holds memory for it.
	bodyTimeout = 10 * time.Second
	// callTimeout is how long one call of the router waits for a leader and its answer.
	callTimeout = 10 * time.Second
)

// request is one HTTP request in progress.
type request struct {
	*Handler
	w      http.ResponseWriter
	http   *http.Request
	who    *auth.Caller
	table  string
	params params
	maxAge time.Duration // of its reads
	form   form
	reads  bool // it ends when its client leaves, even if it is a POST

	tableID  int32      // unless 0, the id that table must stand for
	writeIDs kv.WriteID // unless zero, the client's id for the first operation

	key         string // see idempotencyHeader
	fingerprint uint64

	mu    sync.Mutex // the operations of a batch run concurrently
	held  int64      // of Handler.memory
	spare int64      // the part of held that no answer uses yet
	ended bool

	end time.Time // of its waits for memory
}

var errBodyTooLarge = errTooLarge.because("the body is larger than %d MiB", maxBody>>20)

// body reads the whole body. Headers that would make it something other than the bytes to be used
// are refused.
func (r *request) body() ([]byte, error) {
	if encoding := r.http.Header.Get("Content-Encoding"); encoding != "" && encoding != "identity" {
		return nil, errEncoding.because("the body is taken as it is, so it cannot have the Content-Encoding %q", encoding)
	}
	if r.http.Header.Get("Content-Range") != "" {
		return nil, errInvalid.because("a value is written whole, so the request cannot have a Content-Range")
	}
	if r.http.ContentLength == 0 {
		r.noteBody(nil)
		return []byte{}, nil
	}
	body, err := r.receive()
	if err != nil {
		return nil, err
	}
	r.noteBody(body)
	return body, nil
}

// refuseBody is for requests that take their arguments in the URL. A client that sends a body means
// something by it, which would be lost.
func (r *request) refuseBody() error {
	body, err := r.body()
	if err == nil && len(body) > 0 {
		return errInvalid.because("this request takes no body; give its arguments in the query")
	}
	return err
}

var errOutOfTime = errUnavailable.because("the request ran out of time before this step, which was not carried out")

// call runs c on the request's table in the name of its caller.
func (r *request) call(ctx context.Context, c *route.Call) error {
	r.address(ctx, c)
	return r.do(ctx, c)
}

// do runs a call that has been addressed.
func (r *request) do(ctx context.Context, c *route.Call) error {
	if ctx.Err() != nil || r.reads && r.http.Context().Err() != nil {
		return errOutOfTime
	}
	_ = r.router.Do(ctx, c) // c has the error too
	return r.failureOf(c)
}

// address fills in what all calls of the request have in common.
func (r *request) address(ctx context.Context, c *route.Call) {
	c.Who = r.who
	c.Peer = r.http.RemoteAddr
	c.Table = route.Named(r.table)
	c.OnlyTable(r.tableID)
	c.Afford = r.afford
	c.MaxAge = r.maxAge
	c.FixedID = !r.writeIDs.IsZero()
	c.Deadline = time.Now().Add(callTimeout)
	if end, ok := ctx.Deadline(); ok && end.Before(c.Deadline) {
		c.Deadline = end
	}
}

// failureOf returns what has kept a finished call from being carried out, or nil.
func (r *request) failureOf(c *route.Call) error {
	switch {
	case c.Err == nil:
		return fromStatus(c.Status)
	case r.refusedAsTooNew(c.Write, c.Err):
		return errNotSupported.because("%s", kv.Detail(c.Err))
	case c.FixedID && errors.Is(c.Err, kv.ErrUntimely):
		return errUntimely.because("the time of write_id is too far from the cluster's; GET identity tells that time")
	}
	return fromGate(c.Err)
}

// refusedAsTooNew reports whether err refuses a write that needs a higher release level than the cluster has.
func (r *request) refusedAsTooNew(w kv.Write, err error) bool {
	return errors.Is(err, kv.ErrInvalid) && version.Check(w, r.gate.ReleaseLevel()) != nil
}
