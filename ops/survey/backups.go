package survey

import (
	"context"

	"github.com/arionkv/arion/backup/plan"
)

// Place is what a place for backups records of the clusters that use it.
func (c Cluster) Place(ctx context.Context, url string) (plan.Place, error) {
	return told[plan.Place](ctx, c, "backup.place", url)
}

// Unprotected are the tables whose archives have no backup to go on from.
func (c Cluster) Unprotected(ctx context.Context) ([]plan.Unprotected, error) {
	return told[[]plan.Unprotected](ctx, c, "backup.unprotected")
}
