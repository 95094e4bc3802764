// Package meta wires a meta server to the protocols of its clients.
package meta

import (
	"context"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/front/pegasus/admin"
	"github.com/arionkv/arion/meta"
)

// Open starts a meta server with the front for Pegasus's clients and tools.
func Open(ctx context.Context, cfg *config.Config, deps meta.Deps) (*meta.Server, error) {
	return meta.Open(ctx, cfg, deps, admin.Serve)
}
