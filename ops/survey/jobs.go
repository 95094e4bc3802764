package survey

import (
	"context"

	"github.com/arionkv/arion/ops"
)

// Jobs lists the splits, compactions, bulk loads, backups, restores and drains in progress.
func (c Cluster) Jobs(ctx context.Context) ([]ops.Job, error) { return c.admin().Jobs(ctx) }
