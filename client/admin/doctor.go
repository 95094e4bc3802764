package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// Finding is one thing that is wrong with a cluster, with its evidence and what to do next.
type Finding = ops.Finding

// The severities of a Finding.
const (
	Critical = ops.Critical // data cannot be reached, or is about to be lost
	Warning  = ops.Warning  // it will become critical if nobody acts
	Note     = ops.Note     // worth knowing
)

// Doctor returns what is wrong with the cluster, the most severe first, and the snapshot that shows it.
// It compares two snapshots, watch apart, to find hot shards and slow disks; 0 leaves those checks out.
//
// Servers that do not answer are findings, as long as one meta server does. Each snapshot may wait
// ProbeTimeout for a silent meta server and again for a silent node. A meta server that has just begun to
// lead is given some seconds to learn which nodes are alive, and so is a shard to elect its leader.
func (a *Admin) Doctor(ctx context.Context, watch time.Duration) ([]Finding, *Snapshot, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	queries := make(chan querySurvey, 1)
	go func() {
		// Queries that begin during a long watch count too. If ctx ends, the survey is empty.
		_ = sleep(ctx, max(watch-ProbeTimeout, 0))
		queries <- a.surveyQueries(ctx)
	}()
	began := time.Now()
	before, err := a.snapshotWithMetas(ctx, Detail{Metrics: watch > 0})
	now := before // all that can be known if the nodes cannot be listed
	if err == nil && before.Nodes != nil {
		// The second snapshot takes as long as the first to reach the nodes, so that time is part of watch.
		if err = sleep(ctx, max(watch-time.Since(began), watch/4)); err == nil {
			now, err = a.reportedSnapshot(ctx)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	a.findHotKeys(ctx, now)
	if now.Nodes != nil { // otherwise the survey may be waiting for the meta servers
		survey := <-queries
		now.Queries, now.IndexUses = survey.costs, survey.uses
		now.Unexamined = append(now.Unexamined, survey.omitted...)
	}
	return ops.Findings(before, now), now, nil
}

// findHotKeys adds the hash keys that overload their tables to now. Without the right to see keys it
// adds nothing.
func (a *Admin) findHotKeys(ctx context.Context, now *Snapshot) {
	ctx, cancel := context.WithTimeout(ctx, a.probeTimeout(ctx))
	defer cancel()
	hot := slices.DeleteFunc(ops.Overloads(now), func(o ops.Overload) bool { return o.KeyShare == 0 })
	keys := inParallel(hot, func(o ops.Overload) string {
		var hottestFirst []HotKey
		table := slices.IndexFunc(now.Tables, func(t ops.Table) bool { return t.Name == o.Table })
		if table < 0 {
			return ""
		}
		text, err := a.Command(ctx, o.Node, "replica.hot-keys", fmt.Sprintf("%d.%d", now.Tables[table].ID, o.Shard))
		if err != nil || json.Unmarshal([]byte(text), &hottestFirst) != nil {
			return ""
		}
		if at := slices.IndexFunc(hottestFirst, func(k HotKey) bool { return k.Kind == o.Kind }); at >= 0 {
			return hottestFirst[at].HashKey
		}
		return ""
	})
	now.HotKeys = map[string]string{}
	for i, o := range hot {
		now.HotKeys[o.Table] = keys[i]
	}
}

// reportedSnapshot is a fullSnapshot that waits until the meta leader can judge nodes and shards, as far as
// ctx leaves time for that.
func (a *Admin) reportedSnapshot(ctx context.Context) (*Snapshot, error) {
	const pause = 500 * time.Millisecond
	patience := 3 * a.probeTimeout(ctx)
	last := time.Now().Add(patience)
	if end, ok := ctx.Deadline(); ok && time.Until(end) < patience+2*ProbeTimeout {
		last = end.Add(-2 * ProbeTimeout)
	}
	for {
		now, err := a.fullSnapshot(ctx)
		tooEarly := now.Unreported != "" || isElecting(now) || lacksLeaderDuringSplit(now)
		if err != nil || !tooEarly || time.Until(last) < pause {
			return now, err
		}
		if err := sleep(ctx, pause); err != nil {
			return now, err
		}
	}
}

// isElecting reports whether a shard lacks a leader although a majority of its replicas is at work. Stuck is read after
// Shards, so a shard that lacks one only in Shards has elected it in between.
func isElecting(now *Snapshot) bool {
	if len(now.Stuck) == 0 && now.StuckErr == nil {
		return slices.ContainsFunc(now.Shards, func(s ops.Shard) bool { return s.Leaderless() && isListed(now, s) })
	}
	return slices.ContainsFunc(now.Stuck, func(s ops.Stuck) bool { return now.CodeOf(s) == ops.TroubleElecting })
}

// isListed reports whether the table of a shard is available, unlike one that is being created or restored.
func isListed(now *Snapshot, s ops.Shard) bool {
	return slices.ContainsFunc(now.Tables, func(t ops.Table) bool { return s.Of(t.ID) })
}

// lacksLeaderDuringSplit reports whether a shard without a leader may only be the new shard of a split.
// Stuck is read after Shards, so either may be the only one to show that shard.
func lacksLeaderDuringSplit(now *Snapshot) bool {
	return slices.ContainsFunc(now.Shards, func(s ops.Shard) bool {
		inSameTable := func(stuck ops.Stuck) bool { return s.Of(stuck.Table) }
		return s.Splitting() && (s.Leader == "" || slices.ContainsFunc(now.Stuck, inSameTable))
	})
}

// Overview takes a snapshot of all that the caller may see, as the console shows it. It records failures
// in the result. For a user who may not list the nodes it has only the tables on which that user has rights.
func (a *Admin) Overview(ctx context.Context) *Snapshot {
	now, err := a.fullSnapshot(ctx)
	if limited := (&Snapshot{At: time.Now(), Limited: true}); errors.Is(err, client.ErrDenied) && a.findTables(ctx, limited) == nil {
		return limited
	}
	if now.Nodes != nil {
		facts, _ := a.ClusterInfo(ctx) // what cannot be found out stays empty
		now.MetaLeader = facts.Get("primary_meta_server")
		now.Zones, _ = a.Zones(ctx)
	}
	return now
}

// fullSnapshot takes one snapshot with everything that ops.Findings examines. The result is never nil,
// but after an error or without a meta quorum it may describe only the meta servers.
func (a *Admin) fullSnapshot(ctx context.Context) (*Snapshot, error) {
	now, err := a.snapshotWithMetas(ctx, Detail{Disks: true, Metrics: true, Settings: true, Shards: true})
	if err != nil || now.Nodes == nil {
		return now, err
	}
	dropped, err := a.ListTables(ctx, StatusDropped)
	now.DroppedTables = map[int32]string{}
	for _, t := range dropped {
		now.DroppedTables[t.ID] = t.Name
	}
	a.askLeader(ctx, now)
	return now, err
}

// snapshotWithMetas queries the meta servers and then the nodes. Even with an error, the result describes the
// meta servers. If they have no quorum, further calls might hang and are limited to probeTimeout.
func (a *Admin) snapshotWithMetas(ctx context.Context, want Detail) (*Snapshot, error) {
	metas := &Snapshot{At: time.Now(), Metas: a.askMetas(ctx)}
	if metas.QuorumLost() {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, a.probeTimeout(ctx))
		defer cancel()
	}
	now, err := a.Snapshot(ctx, want)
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
func (a *Admin) askMetas(ctx context.Context) []*ops.Server {
	short, cancel := context.WithTimeout(ctx, a.probeTimeout(ctx))
	defer cancel()
	return inParallel(a.VotingMetas(short), func(addr string) *ops.Server {
		ctx, cancel := context.WithTimeout(ctx, a.probeTimeout(ctx))
		defer cancel()
		var info string
		err := a.despiteSilence(ctx, func() (err error) {
			info, err = a.RemoteCommand(ctx, addr, "server-info")
			return err
		})
		if err != nil {
			return &ops.Server{Addr: addr, Err: err, Unresolved: errors.As(err, new(*net.DNSError))}
		}
		return a.queryMeta(ctx, addr, releaseOf(info))
	})
}

// queryMeta describes a meta server that has answered.
func (a *Admin) queryMeta(ctx context.Context, addr, release string) *ops.Server {
	s := &ops.Server{Addr: addr, Release: release}
	var omitted omissions
	var err error
	s.Metrics, err = fetchMetrics(ctx, a.c, addr)
	omitted.note("metrics and background tasks", err)
	s.Overdue, err = a.overdueTasks(ctx, s)
	omitted.note("overdue background tasks", err)
	s.Settings, err = fetchSettings(ctx, a.c, addr)
	omitted.note("settings", err)
	s.Idle, s.Unexamined = a.idle(ctx, addr), omitted.list
	return s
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

// askLeader adds what only the meta leader knows to now. A failure leaves a field empty, and is noted in
// now.Unexamined. The questions are asked at once, because on a busy cluster each may take its time.
func (a *Admin) askLeader(ctx context.Context, now *Snapshot) {
	var calls sync.WaitGroup
	var omitted omissions
	omitted.note("table IDs", a.findRouteIDs(ctx, now.Tables)) // first, since the other questions read them
	ask := func(what string, question func() error) {
		calls.Go(func() { omitted.note(what, question()) })
	}
	ask("refused nodes", func() (err error) {
		now.Refusals, err = Call(ctx, a, metacmd.NodeRefused)
		return err
	})
	ask("replica progress", func() (err error) {
		now.Progress, err = Call(ctx, a, metacmd.ShardProgress)
		return err
	})
	ask("drains", func() (err error) {
		now.Drains, err = a.Drains(ctx)
		return err
	})
	ask("backup plans", func() (err error) {
		now.Backups, err = a.BackupPlans(ctx)
		return err
	})
	ask("meta level", func() error {
		level, err := a.Level(ctx)
		if err == nil && level < LevelSteady {
			now.NoRepair = level.String()
		}
		return err
	})
	calls.Go(func() { now.Unprotected = a.unprotected(ctx, now) })
	calls.Go(func() {
		stuck, err := a.Diagnose(ctx)
		now.StuckErr = err
		for _, s := range stuck {
			now.Stuck = append(now.Stuck, ops.Stuck{Table: s.Partition.Table, Shard: ops.ShardOf(now.Shards, s.Partition.Table, s.Partition.Index), Reason: s.Reason})
		}
	})
	a.askPlacement(ctx, now, &omitted)
	calls.Wait()
	if now.Unreported == "" { // otherwise the leader refuses several questions, and one finding says so
		now.Unexamined = append(now.Unexamined, omitted.list...)
	}
}

// askPlacement adds the zones, the repairs and the balance to now.
func (a *Admin) askPlacement(ctx context.Context, now *Snapshot, omitted *omissions) {
	var err error
	now.Topology, err = Call(ctx, a, metacmd.ZoneStatus)
	omitted.note("zones", err)
	// A leader refuses repair.status while it waits for the first reports of the nodes. A refusal
	// with advice is another matter: Command makes that one for an unknown command.
	status, err := Call(ctx, a, metacmd.RepairStatus)
	omitted.note("repairs", err)
	now.Troubles, now.TroubleCodes = map[string]string{}, map[string]ops.TroubleCode{}
	for _, r := range status.Repairs {
		now.Troubles[r.Shard], now.TroubleCodes[r.Shard] = r.Text, r.Code
	}
	if notYet, ok := errors.AsType[*Refusal](err); ok && notYet.Try == "" {
		now.Unreported = notYet.Text
	}
	if now.Unreported == "" && now.LooksUneven() {
		moves, err := Call(ctx, a, metacmd.BalancePlan)
		omitted.note("balance", err)
		now.Imbalance = moves.Imbalance
	}
}

// idle returns why a running meta server is not serving its replica of the catalog. The text is
// that of its /readyz page, or else the error of the replica. The result is empty if the server
// takes part, or if its status cannot be had.
func (a *Admin) idle(ctx context.Context, addr string) string {
	state, err := a.NodeState(ctx, addr)
	takesPart := func(r *arion.ReplicaReport) bool { return r.State == arion.ReplicaState_SERVING }
	if err != nil || len(state.Replicas) == 0 || slices.ContainsFunc(state.Replicas, takesPart) {
		return ""
	}
	resp, err := a.c.HTTPGet(ctx, addr, "/readyz")
	if err != nil {
		return state.Replicas[0].Error
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxReason))
	return cmp.Or(strings.TrimSpace(string(text)), state.Replicas[0].Error)
}

// maxReason bounds what a server says of itself.
const maxReason = 4096
