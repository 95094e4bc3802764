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
	// maxBody is the maximum size of a request body. It is large enough for the largest value (16 MiB) encoded
	// in base64.
	maxBody = 32 << 20
	// bodyTimeout is the time limit for receiving a request body, during which the server holds memory for it.
	bodyTimeout = 10 * time.Second
)

// request holds the state of one HTTP request.
type request struct {
	*Handler
	w      http.ResponseWriter
	http   *http.Request
	who    *auth.Caller
	table  string
	params params
	maxAge time.Duration // maximum staleness that reads accept
	form   form

	tableID  int32      // if not 0, the ID that the named table must have
	writeIDs kv.WriteID // if not zero, the client's write ID for the first operation

	key         string // idempotency key; see idempotencyHeader
	fingerprint uint64

	mu    sync.Mutex // needed because the operations of a batch run concurrently
	held  int64      // bytes reserved from Handler.memory
	spare int64      // the part of held that the response does not use yet
	ended bool

	end time.Time // deadline for waiting for memory
}

var errBodyTooLarge = errTooLarge.because("the body is larger than %d MiB", maxBody>>20)

// body reads the whole request body. It rejects Content-Encoding and Content-Range headers, because they mean
// that the body is not the literal, complete value.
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

// refuseBody returns an error if the request has a body. It is used by endpoints that take their arguments in
// the URL, which would otherwise silently ignore the data that the client sent.
func (r *request) refuseBody() error {
	body, err := r.body()
	if err == nil && len(body) > 0 {
		return errInvalid.because("this request takes no body; pass its arguments in the query string")
	}
	return err
}

var errOutOfTime = fromGateway(gateway.ErrOutOfTime)

// shared converts the request to a gateway.Request.
func (r *request) shared() *gateway.Request {
	return &gateway.Request{
		Gateway: r.gateway, Who: r.who, Peer: r.http.RemoteAddr, Table: r.table, TableID: r.tableID, MaxAge: r.maxAge,
		Memory: answerMemory{r},
	}
}

// call executes c on the request's table on behalf of the caller.
func (r *request) call(ctx context.Context, c *route.Call) error {
	if ctx.Err() != nil {
		return errOutOfTime
	}
	r.address(ctx, c)
	_ = r.router.Do(ctx, c) // the error is also stored in c
	return r.failureOf(c)
}

// address sets the fields of c that are the same for all of the request's calls.
func (r *request) address(ctx context.Context, c *route.Call) {
	r.shared().Address(ctx, c)
	c.FixedID = !r.writeIDs.IsZero() || c.ID.Retry
}

// failureOf returns the error of a finished call as an HTTP failure, or nil if the call was executed.
func (r *request) failureOf(c *route.Call) error {
	if c.FixedID && errors.Is(c.Err, kv.ErrUntimely) {
		return errUntimely.because(
			"the timestamp in write_id is too far from the cluster's time; GET identity returns the cluster's time")
	}
	return fromGateway(r.gateway.FailureOf(c))
}
