package oidc

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
)

// maxKeysBytes limits the size of a provider's key set document, which is normally a few kilobytes.
const maxKeysBytes = 1 << 20

// lastKeys caches the key set that a provider served most recently. Each discovery creates a new verifier
// that has no keys yet. The keys often come from a different server than the discovery document, so fetching
// them can fail even when discovery succeeds.
type lastKeys struct {
	document atomic.Pointer[[]byte]
	failed   atomic.Bool // a fetch has failed while there was no document
}

// unavailable reports whether every attempt to fetch the key set has failed.
func (k *lastKeys) unavailable() bool { return k.failed.Load() && k.document.Load() == nil }

// client returns an HTTP client that fetches the key set through next, and falls back to the cached key set
// if that fails.
func (k *lastKeys) client(next *http.Client) *http.Client {
	return &http.Client{Transport: keysTransport{k, next}}
}

type keysTransport struct {
	last *lastKeys
	next *http.Client
}

func (t keysTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if document, err := fetchKeys(r.Context(), t.next, r.URL.String()); err == nil {
		t.last.document.Store(&document)
	} else if t.last.document.Load() == nil {
		t.last.failed.Store(true)
		return nil, err
	}
	return &http.Response{
		StatusCode: http.StatusOK, Request: r, Header: http.Header{"Content-Type": {"application/json"}},
		Body: io.NopCloser(bytes.NewReader(*t.last.document.Load())),
	}, nil
}

// fetchKeys downloads a provider's key set. It fails if the response is not a key set, so that a proxy's
// error page cannot replace the cached keys. An empty key set is valid: it means that the provider has
// withdrawn all its keys.
func fetchKeys(ctx context.Context, c *http.Client, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Cache-Control", "no-cache")
	resp, err := c.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	document, err := io.ReadAll(io.LimitReader(resp.Body, maxKeysBytes))
	if err != nil {
		return nil, err
	}
	var set struct{ Keys []json.RawMessage }
	if resp.StatusCode != http.StatusOK || json.Unmarshal(document, &set) != nil || set.Keys == nil {
		return nil, fmt.Errorf("the response does not contain a key set (status %s)", resp.Status)
	}
	return document, nil
}
