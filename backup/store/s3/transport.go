package s3

import (
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/arionkv/arion/backup/store"
)

// idleConnections is the size of the idle connection pool. It is large enough for the parallel requests of
// several operations to reuse their connections.
const idleConnections = 4 * store.Parallel

// transportKey contains every parameter that affects a transport, and is the key under which the transport is
// cached.
type transportKey struct {
	secure      bool
	authorities string
	stall       time.Duration
}

var transports sync.Map // maps transportKey to http.RoundTripper

// sharedTransport returns a transport whose connection pool is shared by all buckets. A store is opened for
// every command and every replica, and is never closed, so a pool per store would leave thousands of idle
// connections.
func sharedTransport(secure bool) (http.RoundTripper, error) {
	t, err := newTransport(secure)
	if err != nil {
		return nil, err
	}
	t.MaxIdleConns, t.MaxIdleConnsPerHost = idleConnections, idleConnections
	authorities, _ := os.ReadFile(os.Getenv("SSL_CERT_FILE")) // the library also ignores an unreadable file
	shared, _ := transports.LoadOrStore(transportKey{secure, string(authorities), stallTimeout}, limitDecoding(t))
	return shared.(http.RoundTripper), nil
}
