package httpapi

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/route"
)

const (
	// maxBody is the largest request body. It has room for the largest value, 16 MiB, in base64.
	maxBody = 32 << 20
	// bodyTimeout is how long a client may take to send its body, while it holds memory for it.
	bodyTimeout = 10 * time.Second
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
	for _, encoding := range r.http.Header.Values("Content-Encoding") {
		if encoding != "" && encoding != "identity" {
			return nil, errEncoding.because("the Content-Encoding %q is not supported; send the body unencoded", encoding)
		}
	}
	if r.http.Header.Get("Content-Range") != "" {
		return nil, errInvalid.because("Content-Range is not supported; a value must be written in full")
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
		return errInvalid.because("this request takes no body; pass its arguments in the query string")
	}
	return err
}

var errOutOfTime = fromGateway(gateway.ErrOutOfTime)

// shared returns the request as package gateway needs it.
func (r *request) shared() *gateway.Request {
	return &gateway.Request{
		Gateway: r.gateway, Who: r.who, Peer: r.http.RemoteAddr, Table: r.table, TableID: r.tableID, MaxAge: r.maxAge,
		Memory: answerMemory{r},
	}
}

// call runs c on the request's table in the name of its caller.
func (r *request) call(ctx context.Context, c *route.Call) error {
	if ctx.Err() != nil {
		return errOutOfTime
	}
	r.address(ctx, c)
	_ = r.router.Do(ctx, c) // c has the error too
	return r.failureOf(c)
}

// address fills in what all calls of the request have in common.
func (r *request) address(ctx context.Context, c *route.Call) {
	r.shared().Address(ctx, c)
	c.FixedID = !r.writeIDs.IsZero()
}

// failureOf returns what has kept a finished call from being carried out, or nil.
func (r *request) failureOf(c *route.Call) error {
	if c.FixedID && errors.Is(c.Err, kv.ErrUntimely) {
		return errUntimely.because(
			"the timestamp in write_id is too far from the cluster's time; GET identity returns the cluster's time")
	}
	return fromGateway(r.gateway.FailureOf(c))
}
