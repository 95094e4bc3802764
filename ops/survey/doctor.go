package survey

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
)

// LookTwice takes the two snapshots for ops.Findings, pausing for watch in between. If the first
// cannot list the nodes, it is returned as both.
func (c Cluster) LookTwice(ctx context.Context, watch time.Duration) (before, now *ops.Cluster, err error) {
	before, err = c.look(ctx, Detail{Metrics: watch > 0})
	if err != nil || before.Nodes == nil {
		return before, before, err
	}
	select {
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	case <-time.After(watch):
	}
	now, err = c.LookWhole(ctx)
	return before, now, err
}

// LookWhole takes one snapshot with everything that ops.Findings examines. The result is never nil,
// but after an error or without a meta quorum it may describe only the meta servers.
func (c Cluster) LookWhole(ctx context.Context) (*ops.Cluster, error) {
	now, err := c.look(ctx, Detail{Disks: true, Metrics: true})
	if err != nil || now.Nodes == nil {
		return now, err
	}
	dropped, err := c.Admin.ListTables(ctx, admin.StatusDropped)
	now.DroppedTables = map[int32]string{}
	for _, t := range dropped {
		now.DroppedTables[t.ID] = t.Name
	}
	c.FindShards(ctx, now)
	c.askLeader(ctx, now)
	return now, err
}

// look queries the meta servers and then the nodes. Even with an error, the result describes the
// meta servers. If they have no quorum, further calls might hang and are limited to LookTimeout.
func (c Cluster) look(ctx context.Context, want Detail) (*ops.Cluster, error) {
	metas := &ops.Cluster{At: time.Now(), Metas: c.askMetas(ctx)}
	if metas.QuorumLost() {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, LookTimeout)
		defer cancel()
	}
	now, err := Look(ctx, c.Admin, want)
	switch {
	case err == nil:
		now.Metas = metas.Metas
		return now, nil
	case metas.QuorumLost() && answers(metas.Metas):
		return metas, nil // nothing else can be known
	}
	metas.Err = err
	return metas, err
}

// answers reports whether any meta server was reached. If none was, the address or the caller's
// network may be at fault, so that is an error and not a finding of a lost quorum.
func answers(metas []*ops.Server) bool {
	return slices.ContainsFunc(metas, func(m *ops.Server) bool { return m.Err == nil })
}

// askMetas asks each meta server by itself, so that the dead ones are known even when
// they are the majority.
func (c Cluster) askMetas(ctx context.Context) []*ops.Server {
	short, cancel := context.WithTimeout(ctx, LookTimeout)
	defer cancel()
	addrs := c.admin().VotingMetas(short)
	metas := make([]*ops.Server, len(addrs))
	for i, addr := range addrs {
		metas[i] = &ops.Server{Addr: addr}
	}
	AtOnce(ctx, metas, func(ctx context.Context, m *ops.Server) {
		var info string
		if info, m.Err = c.Admin.RemoteCommand(ctx, m.Addr, "server-info"); m.Err != nil {
			return
		}
		m.Release = releaseOf(info)
		m.Metrics, _ = fetchMetrics(ctx, c.Admin.Client(), m.Addr) // absent is told where it matters
		m.Idle = c.idle(ctx, m.Addr)
	})
	return metas
}

// releaseOf returns the release in a meta server's answer to server-info, or nothing if it is not Arion's.
func releaseOf(info string) string {
	rest, ok := strings.CutPrefix(info, "Arion meta ")
	if !ok {
		return ""
	}
	release, _, _ := strings.Cut(rest, " ")
	return release
}

// askLeader adds what only the meta leader knows to now. Most failures just leave a field empty,
// since an older server may not have the command.
func (c Cluster) askLeader(ctx context.Context, now *ops.Cluster) {
	if text, err := c.MetaCommand(ctx, "node.refused"); err == nil {
		now.Refusals = ops.Refusals(text)
	}
	// A leader refuses repair.status while it waits for the first reports of the nodes. A refusal
	// with advice is another matter: admin.Command makes that one for an unknown command.
	repairs, err := c.MetaCommand(ctx, "repair.status")
	if err == nil {
		now.Troubles = ops.TroublesOf(repairs)
	}
	var notYet *Refusal
	if errors.As(err, &notYet) && notYet.Try == "" {
		now.Unreported = notYet.Text
	}
	now.Drains, _ = c.admin().Drains(ctx)
	now.Backups, _ = c.BackupPlans(ctx)
	now.Unprotected, _ = c.Unprotected(ctx)
	if level, err := c.Admin.Level(ctx); err == nil && level < admin.LevelSteady {
		now.NoRepair = level.String()
	}
	if now.Unreported == "" && now.LooksUneven() {
		plan, _ := c.MetaCommand(ctx, "balance.plan")
		now.Imbalance = ops.ParseImbalance(plan)
	}
	stuck, err := c.Admin.Diagnose(ctx)
	now.StuckErr = err
	for _, s := range stuck {
		now.Stuck = append(now.Stuck, ops.Stuck{Table: s.Partition.Table, Shard: ShardOf(now.Shards, s.Partition), Reason: s.Reason})
	}
}
