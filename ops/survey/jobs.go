package survey

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
)

// Jobs lists the splits, compactions, bulk loads, backups, restores and drains in progress. The
// cluster has no job registry, so each kind is queried separately, and compactions once per table.
func (c Cluster) Jobs(ctx context.Context) ([]ops.Job, error) {
	tables, err := c.Admin.ListTables(ctx, admin.StatusAvailable)
	if err != nil {
		return nil, err
	}
	shards, err := c.Shards(ctx, "")
	if err != nil {
		return nil, err
	}
	jobs := ops.Splits(shards)
	for _, t := range tables {
		j, err := c.Compaction(ctx, t.Name)
		if err != nil && !errors.Is(err, client.ErrTableNotFound) { // dropped since it was listed
			return nil, err
		}
		if j != nil {
			jobs = append(jobs, *j)
		}
	}
	plans, err := c.BackupPlans(ctx)
	if err != nil {
		return nil, err
	}
	restores, err := c.Restores(ctx)
	if err != nil {
		return nil, err
	}
	loads, err := c.BulkLoads(ctx)
	if err != nil {
		return nil, err
	}
	for _, l := range loads {
		if l.Load.Running() {
			jobs = append(jobs, l.Job())
		}
	}
	drains, err := c.Drains(ctx)
	return slices.Concat(jobs, ops.Backups(plans), ops.Restores(restores), drains), err
}

// told reads the JSON that a command of the meta servers answers.
func told[T any](ctx context.Context, c Cluster, command string, args ...string) (out T, err error) {
	text, err := c.MetaCommand(ctx, command, args...)
	if err == nil {
		err = json.Unmarshal([]byte(text), &out)
	}
	return out, err
}

// BackupPlans are the backups that are made, or were.
func (c Cluster) BackupPlans(ctx context.Context) ([]plan.Status, error) {
	return told[[]plan.Status](ctx, c, "backup.plans")
}

// BulkLoads are the last bulk loads of all tables.
func (c Cluster) BulkLoads(ctx context.Context) ([]ops.TableLoad, error) {
	return told[[]ops.TableLoad](ctx, c, "bulk_load.list")
}

// Restores are the tables that are being restored.
func (c Cluster) Restores(ctx context.Context) ([]plan.Restore, error) {
	return told[[]plan.Restore](ctx, c, "backup.restores")
}

// Backups are those that lie in a place, the oldest first.
func (c Cluster) Backups(ctx context.Context, url string) ([]plan.Summary, error) {
	return told[[]plan.Summary](ctx, c, "backup.list", url)
}

// CheckRestore fails as the meta command backup.restore would with the same arguments, and
// else says how far the table's archive goes.
func (c Cluster) CheckRestore(ctx context.Context, args ...string) (plan.Preview, error) {
	return told[plan.Preview](ctx, c, "backup.check", args...)
}

// Compaction returns the running manual compaction of a table, or nil. The meta servers answer
// ErrState if none was requested, and go on answering 100 percent after it has ended.
func (c Cluster) Compaction(ctx context.Context, table string) (*ops.Job, error) {
	n, err := c.Admin.CompactionProgress(ctx, table)
	switch {
	case errors.Is(err, admin.ErrState) || err == nil && n >= 100:
		return nil, nil
	case err != nil:
		return nil, err
	}
	job := ops.Compaction(table, n)
	if why := c.CompactionWaits(ctx, table); why != "" {
		job.State, job.Left = "stuck", why
	}
	return &job, nil
}

// CompactionWaits asks the nodes of a table whether a replica lacks the space to be compacted, and
// describes the first. It is empty also if they do not say.
func (c Cluster) CompactionWaits(ctx context.Context, table string) string {
	shards, _ := c.Shards(ctx, table)
	var nodes []string
	for _, s := range shards {
		nodes = append(append(nodes, s.Leader), s.Followers...)
	}
	slices.Sort(nodes)
	nodes = slices.DeleteFunc(slices.Compact(nodes), func(addr string) bool { return addr == "" })
	answers := make([]string, len(nodes))
	AtOnce(ctx, nodes, func(ctx context.Context, addr string) {
		answers[slices.Index(nodes, addr)], _ = Understood(c.Admin.RemoteCommand(ctx, addr, ops.WaitingCompactionsCommand))
	})
	for i, text := range answers {
		if why := ops.WaitingCompaction(text, shards); why != "" {
			return "on " + nodes[i] + ", " + why
		}
	}
	return ""
}

// Drains lists the nodes that are taken out of service.
func (c Cluster) Drains(ctx context.Context) ([]ops.Job, error) {
	text, err := c.MetaCommand(ctx, "node.drain-status")
	return ops.Drains(text), err
}
