package s3

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/arionkv/arion/internal/wait"
)

// The library retries a request to S3 only until the headers of the response have arrived, and never retries a
// request for credentials. This file covers those two cases.

// retryPauses are the pauses between the attempts of a request. Together they are well below roleTimeout.
var retryPauses = []time.Duration{100 * time.Millisecond, 300 * time.Millisecond, 900 * time.Millisecond}

const (
	// maxBufferedBytes is the largest object whose download is repeated if it breaks off. It covers manifests,
	// catalogs and the heads of archives.
	maxBufferedBytes = 4 << 20
	// maxRoleReplyBytes limits the response to a request for credentials.
	maxRoleReplyBytes = 1 << 20
)

// retry calls attempt until it returns false, the attempts are used up, or ctx is done.
func retry(ctx context.Context, attempt func() (again bool)) {
	for i := 0; attempt() && i < len(retryPauses); i++ {
		if !wait.Sleep(ctx, retryPauses[i]) {
			return
		}
	}
}

// smallObject reads an object completely before it returns the first byte. If the download breaks off, it starts
// again from the beginning rather than resuming, because the object may have been replaced in the meantime.
type smallObject struct {
	ctx     context.Context
	body    io.ReadCloser // of the latest attempt
	reopen  func() (io.ReadCloser, error)
	content *bytes.Reader // nil until the first Read
	err     error
}

func (o *smallObject) Read(b []byte) (int, error) {
	if o.content == nil {
		var content []byte
		content, o.err = o.download()
		o.content = bytes.NewReader(content)
	}
	if o.err != nil {
		return 0, o.err
	}
	return o.content.Read(b)
}

func (o *smallObject) download() (content []byte, err error) {
	retry(o.ctx, func() bool {
		if err != nil {
			var body io.ReadCloser
			if body, err = o.reopen(); err != nil {
				return false // the library has already retried
			}
			_ = o.body.Close()
			o.body = body
		}
		content, err = io.ReadAll(o.body)
		return err != nil && !errors.Is(err, os.ErrDeadlineExceeded) // a stall has already taken stallTimeout
	})
	return content, err
}

func (o *smallObject) Close() error { return o.body.Close() }

// roleTransport retries requests for credentials that are throttled, fail on the server, or break off. It does not
// retry if it cannot connect, which is normal on a machine without a role.
type roleTransport struct{}

func (roleTransport) RoundTrip(r *http.Request) (reply *http.Response, err error) {
	if r.Body != nil {
		defer r.Body.Close()
	}
	retry(r.Context(), func() bool {
		var content []byte
		reply, content, err = sendAndRead(r) //nolint:bodyclose // the body is in memory
		if err != nil {
			failed, ok := errors.AsType[*net.OpError](err)
			return !ok || failed.Op != "dial"
		}
		status := reply.StatusCode
		throttledBySTS := status == http.StatusBadRequest && bytes.Contains(content, []byte("<Code>Throttling"))
		return throttledBySTS || status == http.StatusTooManyRequests || status >= http.StatusInternalServerError
	})
	return reply, err
}

// sendAndRead sends a copy of a request, and returns the response with its body in memory.
func sendAndRead(r *http.Request) (reply *http.Response, content []byte, err error) {
	r = r.Clone(r.Context())
	if r.GetBody != nil {
		if r.Body, err = r.GetBody(); err != nil {
			return nil, nil, err
		}
	}
	if reply, err = http.DefaultTransport.RoundTrip(r); err != nil {
		return nil, nil, err
	}
	content, err = io.ReadAll(http.MaxBytesReader(nil, reply.Body, maxRoleReplyBytes))
	if err := errors.Join(err, reply.Body.Close()); err != nil {
		return nil, nil, err
	}
	reply.Body = io.NopCloser(bytes.NewReader(content))
	return reply, content, nil
}
