package survey

import (
	"context"
	"encoding/json"

	"github.com/arionkv/arion/backup/plan"
)

// BackupPlans are the backups that are made, or were.
func (c Cluster) BackupPlans(ctx context.Context) ([]plan.Status, error) {
	return c.admin().BackupPlans(ctx)
}

// Unprotected are the tables whose archives have no backup to go on from.
func (c Cluster) Unprotected(ctx context.Context) (all []plan.Unprotected, err error) {
	text, err := c.MetaCommand(ctx, "backup.unprotected")
	if err == nil {
		err = json.Unmarshal([]byte(text), &all)
	}
	return all, err
}
