package listen

import (
	"io"
	"net/http"
	"strings"
	"time"
)

const (
	// RecordsPath begins the paths of records. Their handler bounds its requests by itself.
	RecordsPath = "/api/v1/tables/"
	// apiPath begins the paths of all JSON calls.
	apiPath = "/api/"
	// apiTurnTimeout is how long a JSON call waits for its turn.
	apiTurnTimeout = 30 * time.Second
)

// inTurn limits concurrent requests. Beyond the limit JSON calls wait, and other requests get 503.
// Requests with a body have separate limits, so that slow uploads cannot block the others. Health
// checks are exempt.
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
			// Fails for none of our connections.
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(httpMoveTimeout))
		}
		switch {
		case admitted:
			h.ServeHTTP(w, r)
		case c.api:
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(w, `{"error":"too many concurrent requests, try again"}`) // the peer may be gone
		default:
			http.Error(w, "too many concurrent requests, try again", http.StatusServiceUnavailable)
		}
	})
}

// takeTurn reports whether the request has got one of the turns.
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
