package survey

import (
	"context"
	"time"

	"github.com/arionkv/arion/client/admin"
)

// Cluster is a handle for querying a cluster, by admin calls and by text commands.
type Cluster struct {
	Admin   *admin.Admin
	Metas   []string      // those known at first; the cluster itself names more
	Timeout time.Duration // of one command
}

// Refusal is a server's rejection of a text command, as opposed to a failure to reach the server.
type Refusal = admin.Refusal

// MetaCommand runs a text command on the leading meta server.
func (c Cluster) MetaCommand(ctx context.Context, command string, args ...string) (string, error) {
	return c.admin().MetaCommand(ctx, command, args...)
}

// admin returns Admin with the cluster's meta servers and timeout.
func (c Cluster) admin() *admin.Admin {
	return c.Admin.With(admin.Options{Metas: c.Metas, Timeout: c.Timeout})
}
