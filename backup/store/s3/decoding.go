package s3

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"runtime"
	"sync"
)

// Decoding a listing of a thousand names takes milliseconds of CPU time. Decoding dozens at once would delay
// the server's heartbeats so much that it would be considered unresponsive. Listings are therefore downloaded
// in parallel, but only a limited number are decoded at a time.

const (
	// shortListing is the size up to which a listing is decoded without waiting, so that a long scan does not
	// delay commands.
	shortListing = 64 << 10
	// maxListing is the maximum size of a buffered listing. It is enough for a thousand names of the maximum
	// length.
	maxListing = 8 << 20
)

// decodeLimiter is an HTTP transport that limits how many large bucket listings are decoded concurrently. Each
// such response holds one slot of a semaphore from the time it arrives until its body is closed.
type decodeLimiter struct {
	http.RoundTripper
	turns chan struct{}
}

// limitDecoding wraps t so that decoding listings uses at most half of the CPUs.
func limitDecoding(t http.RoundTripper) decodeLimiter {
	return decodeLimiter{t, make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))}
}

func (t decodeLimiter) RoundTrip(r *http.Request) (*http.Response, error) {
	reply, err := t.RoundTripper.RoundTrip(r)
	if err != nil || reply.StatusCode != http.StatusOK || !r.URL.Query().Has("list-type") {
		return reply, err
	}
	content, err := io.ReadAll(http.MaxBytesReader(nil, reply.Body, maxListing))
	if err := errors.Join(err, reply.Body.Close()); err != nil {
		return nil, err
	}
	reply.Body = io.NopCloser(bytes.NewReader(content))
	if len(content) <= shortListing {
		return reply, nil
	}
	select {
	case t.turns <- struct{}{}:
		reply.Body = &limitedBody{reply.Body, sync.OnceFunc(func() { <-t.turns })}
		return reply, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

// limitedBody is a response body that releases its semaphore slot when it is closed.
type limitedBody struct {
	io.Reader
	end func()
}

func (t *limitedBody) Close() error {
	t.end()
	return nil
}
