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

// Finding describes one problem in a cluster, with its evidence and the recommended next step.
type Finding = ops.Finding

// The severities of a Finding.
const (
	Critical = ops.Critical // data is unavailable, or is about to be lost
	Warning  = ops.Warning  // the problem will become critical if nobody acts
	Note     = ops.Note     // informational
)

// Doctor diagnoses the cluster. It returns its findings, most severe first, and the snapshot on which they are
// based. To detect hot shards and slow disks, it compares two snapshots. The watch argument is the time between
// them; 0 skips those checks.
//
// An unresponsive server is reported as a finding rather than an error, as long as at least one meta server
// responds. Each snapshot may wait up to ProbeTimeout for an unresponsive meta server, and another ProbeTimeout
// for an unresponsive node. Doctor also waits a few seconds for a newly elected meta leader to find out which
// nodes are alive, and for a shard to elect a leader.
func (a *Admin) Doctor(ctx context.Context, watch time.Duration) ([]Finding, *Snapshot, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	queries := make(chan querySurvey, 1)
	go func() {
		// Delay the survey so that it includes queries that start during a long watch. If ctx is done, the survey
		// is empty.
		_ = sleep(ctx, max(watch-ProbeTimeout, 0))
		queries <- a.surveyQueries(ctx)
	}()
	began := time.Now()
	before, err := a.snapshotWithMetas(ctx, Detail{Metrics: watch > 0})
	now := before // the only snapshot if the nodes cannot be listed
	if err == nil && before.Nodes != nil {
		// The second snapshot takes about as long as the first to reach the nodes, so subtract that time from
		// watch.
		if err = sleep(ctx, max(watch-time.Since(began), watch/4)); err == nil {
			now, err = a.reportedSnapshot(ctx)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	a.findHotKeys(ctx, now)
	if now.Nodes != nil { // otherwise the survey may still be blocked on the meta servers
		survey := <-queries
		now.Queries, now.IndexUses = survey.costs, survey.uses
		now.Unexamined = append(now.Unexamined, survey.omitted...)
	}
	return ops.Findings(before, now), now, nil
}

// findHotKeys finds the hash keys that are overloading their tables, and stores them in now.HotKeys. It finds
// none if the caller lacks the right to see keys.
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

// reportedSnapshot is like fullSnapshot, but retries until the meta leader has received the nodes' reports
// and elections have finished, as far as the deadline of ctx allows.
func (a *Admin) reportedSnapshot(ctx context.Context) (*Snapshot, error) {
	const pause = 500 * time.Millisecond
	timeout := 3 * a.probeTimeout(ctx)
	last := time.Now().Add(timeout)
	if end, ok := ctx.Deadline(); ok && time.Until(end) < timeout+2*ProbeTimeout {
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

// isElecting reports whether the snapshot shows a shard that has no leader even though a majority of its
// replicas are running. It also returns true if now.Shards lists a leaderless shard but now.Stuck is empty. The
// Stuck field is read later, so such a shard elected a leader while the snapshot was being taken.
func isElecting(now *Snapshot) bool {
	if len(now.Stuck) == 0 && now.StuckErr == nil {
		return slices.ContainsFunc(now.Shards, func(s ops.Shard) bool { return s.Leaderless() && isListed(now, s) })
	}
	return slices.ContainsFunc(now.Stuck, func(s ops.Stuck) bool { return now.CodeOf(s) == ops.TroubleElecting })
}

// isListed reports whether a shard's table is available, rather than still being created or restored.
func isListed(now *Snapshot, s ops.Shard) bool {
	return slices.ContainsFunc(now.Tables, func(t ops.Table) bool { return s.Of(t.ID) })
}

// lacksLeaderDuringSplit reports whether a leaderless shard may simply be the new shard of a split in progress.
// The new shard may appear in only one of now.Shards and now.Stuck, because the two lists are read at different
// times.
func lacksLeaderDuringSplit(now *Snapshot) bool {
	return slices.ContainsFunc(now.Shards, func(s ops.Shard) bool {
		inSameTable := func(stuck ops.Stuck) bool { return s.Of(stuck.Table) }
		return s.Splitting() && (s.Leader == "" || slices.ContainsFunc(now.Stuck, inSameTable))
	})
}

// Overview takes a snapshot of everything that the caller is allowed to see, for display in the console.
// Errors are recorded in the result. If the user is not allowed to list nodes, the snapshot contains only the
// tables on which the user has rights.
func (a *Admin) Overview(ctx context.Context) *Snapshot {
	now, err := a.fullSnapshot(ctx)
	if limited := (&Snapshot{At: time.Now(), Limited: true}); errors.Is(err, client.ErrDenied) && a.findTables(ctx, limited) == nil {
		return limited
	}
	if now.Nodes != nil {
		facts, _ := a.ClusterInfo(ctx) // on error, the fields stay empty
		now.MetaLeader = facts.Get("primary_meta_server")
		now.Zones, _ = a.Zones(ctx)
	}
	return now
}

// fullSnapshot takes one snapshot with everything that ops.Findings examines. The result is never nil, but
// after an error, or if the meta servers have no quorum, it may describe only the meta servers.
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

// snapshotWithMetas queries the meta servers and then the nodes. The result describes the meta servers even
// if there is an error. If the meta servers have no quorum, the remaining calls might hang, so they are
// limited to probeTimeout.
func (a *Admin) snapshotWithMetas(ctx context.Context, want Detail) (*Snapshot, error) {
	metas := &Snapshot{At: time.Now()}
	if metas.Metas, metas.Err = a.askMetas(ctx); metas.Err != nil {
		return metas, metas.Err
	}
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
	case isRejectedLogin(err):
		metas.Metas = nil // servers that reject the caller are not down
	case metas.QuorumLost() && answers(metas.Metas):
		return metas, nil // no other information is available
	}
	metas.Err = err
	return metas, err
}

// answers reports whether any meta server responded. If none did, the cause may be a wrong address or the
// caller's network, so Doctor returns an error instead of reporting a lost quorum.
func answers(metas []*ops.Server) bool {
	return slices.ContainsFunc(metas, func(m *ops.Server) bool { return m.Err == nil })
}

// askMetas queries each meta server directly, so that dead servers are detected even if the group has lost
// its quorum. It fails only if the login is rejected.
func (a *Admin) askMetas(ctx context.Context) ([]*ops.Server, error) {
	short, cancel := context.WithTimeout(ctx, a.probeTimeout(ctx))
	defer cancel()
	voting, err := a.votingMetas(short)
	if err != nil {
		return nil, err
	}
	return inParallel(voting, func(addr string) *ops.Server {
		ctx, cancel := context.WithTimeout(ctx, a.probeTimeout(ctx))
		defer cancel()
		err := a.despiteSilence(ctx, func() (err error) {
			_, err = a.RemoteCommand(ctx, addr, "server-info")
			return err
		})
		if err != nil {
			return &ops.Server{Addr: addr, Err: err, Unresolved: errors.As(err, new(*net.DNSError))}
		}
		return a.queryMeta(ctx, addr)
	}), nil
}

// queryMeta collects the metrics, settings and status of a meta server that has responded.
func (a *Admin) queryMeta(ctx context.Context, addr string) *ops.Server {
	s := &ops.Server{Addr: addr}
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

// askLeader adds to the snapshot the information that only the meta leader has. If a request fails, the
// corresponding field stays empty and the failure is recorded in now.Unexamined. The requests run concurrently,
// because each may be slow on a busy cluster.
func (a *Admin) askLeader(ctx context.Context, now *Snapshot) {
	var calls sync.WaitGroup
	var omitted omissions
	// must come first, because the other requests read the IDs
	omitted.note("table IDs", a.findRouteIDs(ctx, now.Tables))
	ask := func(what string, question func() error) {
		calls.Go(func() { omitted.note(what, question()) })
	}
	ask("refused nodes", func() (err error) {
		now.Refusals, err = Call(ctx, a, metacmd.NodeRefused)
		if err != nil || len(now.DroppedTables) == 0 {
			return err
		}
		nodes, err := Call(ctx, a, metacmd.NodeList)
		now.PurgeObstacles = ops.PurgeObstacles(nodes, now.Refusals)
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
	ask("backup locations", func() error {
		coverage, err := Call(ctx, a, metacmd.BackupCoverage)
		if err == nil {
			now.Coverage = &coverage
		}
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
	if now.Unreported == "" { // otherwise the leader rejects several requests, which a single finding already explains
		now.Unexamined = append(now.Unexamined, omitted.list...)
	}
}

// askPlacement adds the status of zones, repairs and balancing to the snapshot.
func (a *Admin) askPlacement(ctx context.Context, now *Snapshot, omitted *omissions) {
	var err error
	now.Topology, err = Call(ctx, a, metacmd.ZoneStatus)
	omitted.note("zones", err)
	// A new leader rejects repair.status while it waits for the nodes' first reports. A Refusal with Try set
	// means something else: Command returns it for an unknown command.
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

// idle returns the reason why a running meta server is not serving its replica of the catalog. The reason is
// the text of its /readyz page or, failing that, the replica's error. The result is empty if the server is
// serving, or if its status is unavailable.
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

// maxReason is the maximum number of bytes that are read from a server's /readyz page.
const maxReason = 4096
