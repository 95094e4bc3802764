// Package meta wires a meta server to the protocols of its clients.
package meta

import (
	"context"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/front/pegasus/admin"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/dispatch"
)

// Open starts a meta server with the front for Pegasus's clients and tools.
func Open(ctx context.Context, cfg *config.Config, deps meta.Deps) (*meta.Server, error) {
	return OpenWith(ctx, cfg, deps, nil)
}

// OpenWith is Open for a cluster with placeholder tables.
func OpenWith(ctx context.Context, cfg *config.Config, deps meta.Deps, p api.Placeholders) (*meta.Server, error) {
	return meta.Open(ctx, cfg, deps, func(d *dispatch.Dispatcher, mux *rpc.Mux, pages *obs.HTTP) {
		d.Placeholders = p
		admin.Serve(d, mux, pages)
	})
}
