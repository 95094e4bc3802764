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
	// probeTimeout bounds one question, which a running onebox answers from memory.
	probeTimeout = 5 * time.Second
	// probeInterval is short against a start, which takes a second or more.
	probeInterval = 100 * time.Millisecond
	// maxReason bounds what is shown of an answer, since another program may have the port.
	maxReason = 1 << 10
)

var errNotServing = errors.New("it is starting or stopping")

// ready returns nil from READY until the stop, while every server can serve.
func (b *box) ready() error {
	if !b.serving.Load() {
		return errNotServing
	}
	return b.serversReady()
}

// AwaitHealthy returns nil once the onebox at address is ready. It asks at least once, and for at most wait.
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
	direct := &http.Transport{DisableKeepAlives: true} // container engines pass on the host's HTTP_PROXY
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
	return fmt.Errorf("the server is not a onebox, or runs an earlier release: it returned %s", response.Status)
}
