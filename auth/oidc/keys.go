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

// maxKeysBytes bounds the document with a provider's keys, which has a few kilobytes.
const maxKeysBytes = 1 << 20

// lastKeys remembers the keys that a provider has served last. Each discovery makes a verifier without
// keys, and the server that has them is often another than the one that is asked for discovery.
type lastKeys struct{ document atomic.Pointer[[]byte] }

// client returns one that fetches keys by next, and answers with the last ones if that fails.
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
		return nil, err
	}
	return &http.Response{
		StatusCode: http.StatusOK, Request: r, Header: http.Header{"Content-Type": {"application/json"}},
		Body: io.NopCloser(bytes.NewReader(*t.last.document.Load())),
	}, nil
}

// fetchKeys fails unless it gets a key set, so that the error page of a proxy does not replace one. A
// set without keys is one: the provider has withdrawn all.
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
