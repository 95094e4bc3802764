package admin

import (
	"context"

	"github.com/arionkv/arion/ops"
)

// Each replica server measures its own traffic. The calls in this file query all live servers, and fail if
// any of them does not respond. Shard names have the form TABLE_ID.NUMBER.

type (
	// Traffic is the request rate of one replica.
	Traffic = ops.Traffic
	// HotClient is a client machine that sent a large share of a shard's recent requests.
	HotClient = ops.HotClient
	// SlowRequest is an entry in a server's slow log.
	SlowRequest = ops.SlowRequest
)

// HotKey is a hash key that received a large share of a shard's recent requests.
type HotKey struct {
	Shard    string  `json:"shard"`
	Kind     string  `json:"kind"`     // read or write
	HashKey  string  `json:"hash_key"` // escaped by the server
	Share    float64 `json:"share"`    // from 0 to 1
	Requests float64 `json:"recent_requests"`
	Node     string  `json:"-"`
}

// Traffic returns the current request rates of all replicas.
func (a *Admin) Traffic(ctx context.Context) ([]Traffic, error) {
	return gather(ctx, a, "replica.rates", func(t *Traffic, node string) { t.Node = node })
}

// HotKeys returns the most frequently accessed hash keys of the last few seconds.
func (a *Admin) HotKeys(ctx context.Context) ([]HotKey, error) {
	return gather(ctx, a, "replica.hot-keys", func(h *HotKey, node string) { h.Node = node })
}

// HotClients returns the client machines that sent the most requests in the last few seconds.
func (a *Admin) HotClients(ctx context.Context) ([]HotClient, error) {
	return gather[HotClient](ctx, a, "replica.hot-clients", nil)
}

// SlowRequests returns the most recent slow requests of each server. The timestamps come from each server's
// own clock.
func (a *Admin) SlowRequests(ctx context.Context) ([]SlowRequest, error) {
	return gather(ctx, a, "replica.slow-log", func(s *SlowRequest, node string) { s.Node = node })
}
