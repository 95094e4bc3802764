package onebox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	wiring "github.com/arionkv/arion/internal/node"
)

const (
	// probeTimeout is the timeout of one readiness request. A running onebox answers it from memory.
	probeTimeout = 5 * time.Second
	// probeInterval is the delay between readiness requests. It is short compared with start-up, which takes at
	// least a second.
	probeInterval = 100 * time.Millisecond
	// maxReason limits how much of a response is shown, because an unrelated program may be listening on the
	// port.
	maxReason = 1 << 10
)

var errNotServing = errors.New("it is starting or stopping")

// ready returns nil if the onebox has printed READY, is not stopping, and all its servers are ready.
func (b *box) ready() error {
	if !b.serving.Load() {
		return errNotServing
	}
	return b.serversReady()
}

// AwaitHealthy polls the onebox at address until it is ready, and returns an error if it is not ready within
// wait. It always makes at least one attempt.
func AwaitHealthy(ctx context.Context, address string, wait time.Duration) error {
	for deadline := time.Now().Add(wait); ; time.Sleep(probeInterval) {
		err := probe(ctx, address)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil || !time.Now().Before(deadline) {
			return fmt.Errorf("the onebox at %s is not ready: %w", address, err)
		}
	}
}

func probe(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+wiring.OneboxReadyPath, nil)
	if err != nil {
		return err
	}
	// bypass proxies: container engines pass the host's HTTP_PROXY into the container
	direct := &http.Transport{DisableKeepAlives: true}
	response, err := direct.RoundTrip(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxReason))
	text := strings.TrimSpace(string(body))
	switch {
	case err != nil:
		return err
	case response.StatusCode == http.StatusOK && text == "ok":
		return nil
	case response.StatusCode == http.StatusServiceUnavailable:
		return errors.New(text)
	}
	return fmt.Errorf("the server is not a onebox: it returned %s", response.Status)
}
