package listen

import (
	"io"
	"net/http"
	"strings"
	"time"
)

const (
	// RecordsPath is the URL prefix of the records API, whose handler enforces its own concurrency limit.
	RecordsPath = "/api/v1/tables/"
	// apiPath is the URL prefix of all JSON API calls.
	apiPath = "/api/"
	// apiTurnTimeout is how long a JSON API call may wait when the concurrency limit is reached.
	apiTurnTimeout = 30 * time.Second
)

// inTurn limits the number of concurrent requests. When the limit is reached, JSON API calls wait and other
// requests fail with status 503. Requests with a body have separate limits, so that slow uploads cannot block
// other requests. Health checks are exempt.
func inTurn(h http.Handler) http.Handler {
	type class struct{ api, body bool }
	turnsOf := map[class]chan struct{}{}
	for _, c := range []class{{false, false}, {false, true}, {true, false}, {true, true}} {
		turnsOf[c] = make(chan struct{}, httpTurns)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := class{api: strings.HasPrefix(r.URL.Path, apiPath), body: r.ContentLength != 0}
		exempt := r.URL.Path == "/readyz" || r.URL.Path == "/healthz" || strings.HasPrefix(r.URL.Path, RecordsPath)
		admitted := exempt || takeTurn(r, turnsOf[c], c.api)
		if admitted && !exempt {
			defer func() { <-turnsOf[c] }()
		}
		if c.body {
			// SetReadDeadline is supported by all connection types used here.
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(httpMoveTimeout))
		}
		switch {
		case admitted:
			h.ServeHTTP(w, r)
		case c.api:
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(w, `{"error":"too many concurrent requests, try again"}`) // the client may have disconnected
		default:
			http.Error(w, "too many concurrent requests, try again", http.StatusServiceUnavailable)
		}
	})
}

// takeTurn tries to acquire the given semaphore for a request, and reports whether it succeeded. If wait is
// true, it blocks for up to apiTurnTimeout.
func takeTurn(r *http.Request, turns chan<- struct{}, wait bool) bool {
	select {
	case turns <- struct{}{}:
		return true
	default:
		if !wait {
			return false
		}
	}
	select {
	case turns <- struct{}{}:
		return true
	case <-time.After(apiTurnTimeout):
	case <-r.Context().Done():
	}
	return false
}
