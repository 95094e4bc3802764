// Package meta assembles a meta server with the protocol handlers for its clients.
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
	return OpenWith(ctx, cfg, deps, Options{})
}

// Options contains the fields of api.Service that only a onebox sets.
type Options struct {
	Placeholders     api.Placeholders
	AdvertisedHost   string
	DistinctTableIDs bool
}

// OpenWith is like Open, but accepts the options that a onebox needs.
func OpenWith(ctx context.Context, cfg *config.Config, deps meta.Deps, o Options) (*meta.Server, error) {
	return meta.Open(ctx, cfg, deps, func(d *dispatch.Dispatcher, mux *rpc.Mux, pages *obs.HTTP) {
		d.Placeholders, d.AdvertisedHost = o.Placeholders, o.AdvertisedHost
		d.DistinctTableIDs = o.DistinctTableIDs
		admin.Serve(d, mux, pages)
	})
}
