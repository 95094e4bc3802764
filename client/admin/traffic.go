package admin

import (
	"context"

	"github.com/arionkv/arion/ops"
)

// Each replica server measures its own traffic. These calls ask all that are alive, and fail if one does
// not answer. Shards are named TABLE_ID.NUMBER.

type (
	// Traffic is the rate of requests on one replica.
	Traffic = ops.Traffic
	// HotClient is a machine that has sent many of a shard's recent requests.
	HotClient = ops.HotClient
	// SlowRequest is an entry of a server's slow log.
	SlowRequest = ops.SlowRequest
)

// HotKey is a hash key that has had many of a shard's recent requests.
type HotKey struct {
	Shard    string  `json:"shard"`
	Kind     string  `json:"kind"`     // read or write
	HashKey  string  `json:"hash_key"` // escaped by the server
	Share    float64 `json:"share"`    // from 0 to 1
	Requests float64 `json:"recent_requests"`
	Node     string  `json:"-"`
}

// Traffic returns the present rates of all replicas.
func (a *Admin) Traffic(ctx context.Context) ([]Traffic, error) {
	return gather(ctx, a, "replica.rates", func(t *Traffic, node string) { t.Node = node })
}

// HotKeys returns the hash keys that were used most in the last seconds.
func (a *Admin) HotKeys(ctx context.Context) ([]HotKey, error) {
	return gather(ctx, a, "replica.hot-keys", func(h *HotKey, node string) { h.Node = node })
}

// HotClients returns the machines that sent most requests in the last seconds.
func (a *Admin) HotClients(ctx context.Context) ([]HotClient, error) {
	return gather[HotClient](ctx, a, "replica.hot-clients", nil)
}

// SlowRequests returns the last slow requests of each server, stamped by its own clock.
func (a *Admin) SlowRequests(ctx context.Context) ([]SlowRequest, error) {
	return gather(ctx, a, "replica.slow-log", func(s *SlowRequest, node string) { s.Node = node })
}
