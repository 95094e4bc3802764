package service

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/placement"
	"github.com/arionkv/arion/meta/reconcile"
)

const (
	tableType = "pegasus" // app_type, the same for every table
	// maxLostTables bounds how far a table id reported by a node may push the next id ahead; see
	// CreateTable.Above.
	maxLostTables = 1 << 16
)

// createTable creates a table and answers once it is available. The catalog's checks are run before
// placement, so that a repeated or invalid request neither probes the nodes nor fails for lack of
// them.
func (s *Service) createTable(ctx context.Context, q *admin.ConfigurationCreateAppRequest) (*admin.ConfigurationCreateAppResponse, error) {
	cmd, err := createCommand(q, s.o.Now().Unix())
	if err != nil {
		return createFailure(code.InvalidParameters, err.Error()), nil
	}
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	if hint := checkRedisDatabase(state, cmd.Envs[setting.ModelName]); hint != "" && cmd.Envs[setting.RedisDatabase] != "" {
		return createFailure(code.InvalidParameters, hint), nil
	}
	if r := cmd.Check(state); r.Code != code.OK || r.TableID != 0 {
		return s.created(ctx, r)
	}
	r, err := s.make(ctx, cmd)
	if errors.Is(err, placement.ErrNotEnoughNodes) {
		return createReply(code.InvalidParameters, 0), nil
	}
	if err != nil {
		return nil, err
	}
	return s.created(ctx, r)
}

// make chooses the nodes for c and proposes it, without waiting for the table to serve. A refusal
// by the catalog is in the Result, for example if a chosen node has been drained meanwhile.
func (s *Service) make(ctx context.Context, c *catalog.CreateTable) (r catalog.Result, err error) {
	if c.Placement, err = s.place(ctx, c); err != nil {
		return r, err
	}
	// Bounded: a false report must not use the ids up.
	c.Above = min(s.o.Tracker.HighestTable(), s.o.Group.State().Settings.NextTableID+maxLostTables)
	return s.submit(ctx, c)
}

// created turns the result of CreateTable into a reply, waiting until the table is available. A
// timeout here does not cancel the creation.
func (s *Service) created(ctx context.Context, r catalog.Result) (*admin.ConfigurationCreateAppResponse, error) {
	if r.Code != code.OK {
		return createFailure(r.Code, r.Hint), nil
	}
	if err := s.awaitAvailable(ctx, r.TableID); err != nil {
		return nil, err
	}
	return createReply(code.OK, r.TableID), nil
}

// place chooses the nodes for each shard of a new table. It prefers nodes that answer a probe, and
// falls back to all that count as alive. A newly elected leader that finds too few nodes waits for
// more to report, because clients do not retry after that error.
func (s *Service) place(ctx context.Context, c *catalog.CreateTable) ([][]int64, error) {
	for {
		changed := s.o.Tracker.Changed()
		if err := s.awaitFirstSyncs(ctx); err != nil {
			return nil, err
		}
		state := s.o.Group.State()
		nodes := s.candidates(state)
		plan, err := placement.Table(s.present(ctx, state, nodes), s.shardsFor(state, c), int(c.ReplicaCount))
		if errors.Is(err, placement.ErrNotEnoughNodes) { // a node that restarts is back soon
			plan, err = placement.Table(nodes, s.shardsFor(state, c), int(c.ReplicaCount))
		}
		if !errors.Is(err, placement.ErrNotEnoughNodes) || !s.o.Tracker.Young() {
			return plan, err
		}
		if !pause(ctx, changed) {
			return nil, err
		}
	}
}

// presentTimeout bounds the question to nodes whether they are there. One that hangs holds a new table up for so long.
const presentTimeout = 500 * time.Millisecond

// present returns those of nodes that answer a probe. The tracker takes some seconds to notice a
// crash, and a table with its only replica on a dead node would never become available.
func (s *Service) present(ctx context.Context, state *catalog.State, nodes []placement.Node) []placement.Node {
	ctx, cancel := context.WithTimeout(ctx, presentTimeout)
	defer cancel()
	there := make([]bool, len(nodes))
	var asked sync.WaitGroup
	for i, n := range nodes {
		asked.Go(func() { there[i] = s.runs(ctx, state.Node(n.ID)) })
	}
	asked.Wait()
	var out []placement.Node
	for i, n := range nodes {
		if there[i] {
			out = append(out, n)
		}
	}
	return out
}

// shardsFor returns the initial number of shards. A backup's layout or the table's own setting
// takes precedence. The default is one shard per two processors in the cluster, rounded down to a
// power of two and limited by the partition count and maxFirstShards.
func (s *Service) shardsFor(state *catalog.State, c *catalog.CreateTable) int {
	if len(c.FirstSlots) > 0 {
		return len(c.FirstSlots)
	}
	wanted, _ := setting.Parse(c.Envs)
	if wanted.Shards > 0 {
		return wanted.Shards
	}
	shards := 1
	for 2*shards <= min(reconcile.Processors(state, s.o.Tracker)/2, int(c.PartitionCount), maxFirstShards) {
		shards *= 2
	}
	return shards
}

// maxFirstShards caps the default number of shards. Each costs a raft group and a database per
// replica, which is wasted if the table stays small.
const maxFirstShards = 64

// createCommand validates a request's options and translates it. Placement is left for
// Service.make.
func createCommand(q *admin.ConfigurationCreateAppRequest, now int64) (*catalog.CreateTable, error) {
	o := q.Options
	if o == nil || (o.AppType != "" && o.AppType != tableType) || !o.IsStateful || o.AtomicIdempotent {
		return nil, errors.New("only stateful tables of type " + tableType + " can be made, without atomic_idempotent")
	}
	if o.Envs[setting.RestoredFrom] != "" {
		return nil, errors.New("a backup is restored by `backup restore`, which needs more rights")
	}
	if o.Envs["duplication.master_cluster"] != "" {
		return nil, errors.New("checkpoints are not fetched from Apache Pegasus: create the table, add_dup without -s, then copy_data --no_overwrite")
	}
	if err := setting.CheckAll(o.Envs); err != nil {
		return nil, err
	}
	for _, name := range []string{setting.KeyOrderName, setting.PythonShardsName} {
		if o.Envs[name] != "" && o.Envs[setting.ModelName] != "ordered" {
			return nil, errors.New(name + " is for tables of the model ordered; add --model ordered")
		}
	}
	if hint := checkDuplications(o.Envs[setting.ModelName], o.Envs[setting.DuplicateTo]); hint != "" {
		return nil, errors.New(hint)
	}
	delete(o.Envs, setting.BulkLoadName) // tools make tables with all envs of another
	return &catalog.CreateTable{
		Name: q.AppName, Number: catalog.DrawNumber(), PartitionCount: o.PartitionCount, ReplicaCount: o.ReplicaCount,
		SuccessIfExist: o.SuccessIfExist, Envs: o.Envs, NowUnixSec: now,
	}, nil
}

func createFailure(c code.Code, hint string) *admin.ConfigurationCreateAppResponse {
	return &admin.ConfigurationCreateAppResponse{Err: base.ErrorCodeOf(c), HintMessage: optional(hint)}
}

func createReply(c code.Code, id int32) *admin.ConfigurationCreateAppResponse {
	return &admin.ConfigurationCreateAppResponse{Err: base.ErrorCodeOf(c), Appid: id}
}

// candidates returns the nodes that may take new replicas, with their load. Leaders are counted by
// the first replica of each shard, where the leader is wanted, so tables that have not elected
// theirs yet count too. A node that waits for its old disk is left out.
func (s *Service) candidates(state *catalog.State) []placement.Node {
	held, leads := map[int64]int{}, map[int64]int{}
	for _, t := range state.Tables() {
		if !t.Live() {
			continue
		}
		for i := range t.Shards {
			for j, r := range t.Shards[i].Replicas {
				held[r.NodeID]++
				if j == 0 {
					leads[r.NodeID]++
				}
			}
		}
	}
	var out []placement.Node
	for _, n := range state.Nodes() {
		if n.State == catalog.NodeActive && s.o.Tracker.Alive(n.ID) && s.predecessor(state, n) == nil {
			out = append(out, placement.Node{ID: n.ID, Zone: n.Zone, Replicas: held[n.ID], Leaders: leads[n.ID]})
		}
	}
	return out
}

// awaitAvailable waits until a table serves. The reconciler of whichever meta server leads brings it there; losing the
// leadership meanwhile does not matter.
func (s *Service) awaitAvailable(ctx context.Context, id int32) error {
	for {
		changed := s.o.Group.Changed()
		t := s.o.Group.State().Table(id)
		switch {
		case t == nil:
			return code.Errorf(code.Timeout, "the table did not come up in time and was taken away")
		case t.Status == catalog.StatusAvailable:
			return nil
		case t.Status == catalog.StatusDropped:
			return code.Errorf(code.AppDropped, "the table was dropped meanwhile")
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}

// dropTable drops a table, which stays recallable for the time in the request or else for
// meta.drop_reserve. The request cannot ask for an immediate purge: zero means the default.
func (s *Service) dropTable(ctx context.Context, q *admin.ConfigurationDropAppRequest) (*admin.ConfigurationDropAppResponse, error) {
	cmd := &catalog.DropTable{Name: q.AppName, NowUnixSec: s.o.Now().Unix(), ReserveSec: int64(s.o.Reserve.Seconds())}
	if o := q.Options; o != nil {
		cmd.SuccessIfNotExist = o.SuccessIfNotExist
		if o.ReserveSeconds != nil && *o.ReserveSeconds > 0 {
			cmd.ReserveSec = *o.ReserveSeconds
		}
	}
	c, err := s.dropOnce(ctx, cmd)
	return dropReply(c, ""), err
}

// dropOnce commits cmd and waits for the nodes. Some clients repeat a request on the other meta
// servers after a second, so concurrent drops of one name share a result; the repetition would fail
// with "no such table". A request that finds a table under the name after that drop was committed
// is no repetition, and gets a turn of its own.
func (s *Service) dropOnce(ctx context.Context, cmd *catalog.DropTable) (code.Code, error) {
	type outcome struct {
		code  code.Code
		index uint64 // of the catalog after the drop
	}
	found := s.o.Group.State()
	for {
		shared, err, _ := s.drops.Do(cmd.Name, func() (any, error) {
			r, err := s.o.Group.Propose(ctx, cmd)
			o := outcome{r.Code, s.o.Group.State().Index}
			if err == nil {
				s.awaitNodes(ctx, r)
			}
			return o, err
		})
		if o := shared.(outcome); err != nil || o.code != code.OK || found.Index < o.index || found.TableNamed(cmd.Name) == nil {
			return o.code, err
		}
	}
}

func dropReply(c code.Code, _ string) *admin.ConfigurationDropAppResponse {
	return &admin.ConfigurationDropAppResponse{Err: base.ErrorCodeOf(c)}
}

// recallTable brings a dropped table back and waits until it is available. A timeout does not
// cancel the recall.
func (s *Service) recallTable(ctx context.Context, q *admin.ConfigurationRecallAppRequest) (*admin.ConfigurationRecallAppResponse, error) {
	r, err := s.o.Group.Propose(ctx, &catalog.RecallTable{TableID: q.AppID, NewName: q.NewAppName_})
	if err != nil {
		return nil, err
	}
	if r.Code != code.OK {
		return recallReply(r.Code, r.Hint), nil
	}
	info := appInfo(s.o.Group.State().Table(r.TableID))
	if err := s.awaitAvailable(ctx, r.TableID); err != nil {
		return nil, err
	}
	info.Status = admin.AppStatus_AS_AVAILABLE // the times of the drop stay in this one reply, as upstream has it
	return &admin.ConfigurationRecallAppResponse{Err: base.ErrorCodeOf(code.OK), Info: info}, nil
}

func recallReply(c code.Code, _ string) *admin.ConfigurationRecallAppResponse {
	return &admin.ConfigurationRecallAppResponse{Err: base.ErrorCodeOf(c), Info: admin.NewAppInfo()}
}

func (s *Service) renameTable(ctx context.Context, q *admin.ConfigurationRenameAppRequest) (*admin.ConfigurationRenameAppResponse, error) {
	r, err := s.o.Group.Propose(ctx, &catalog.RenameTable{OldName: q.OldAppName, NewName: q.NewAppName_})
	if err != nil {
		return nil, err
	}
	s.awaitNodes(ctx, r)
	return renameReply(r.Code, r.Hint), nil
}

func renameReply(c code.Code, hint string) *admin.ConfigurationRenameAppResponse {
	return &admin.ConfigurationRenameAppResponse{Err: base.ErrorCodeOf(c), HintMessage: hint}
}

// listTables lists the tables that match, in the order of their ids. Status AS_INVALID selects all,
// dropped ones included. Those that the caller may not see are removed later, by hideTables.
func (s *Service) listTables(ctx context.Context, q *admin.ConfigurationListAppsRequest) (*admin.ConfigurationListAppsResponse, error) {
	match, c := matcher(q)
	if c != code.OK {
		return listReply(c, "this kind of pattern is not supported"), nil
	}
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	r := listReply(code.OK, "")
	for _, t := range state.Tables() {
		if (q.Status == admin.AppStatus_AS_INVALID || q.Status == admin.AppStatus(t.Status)) && match(t.Name) {
			r.Infos = append(r.Infos, appInfo(t))
		}
	}
	return r, nil
}

func listReply(c code.Code, hint string) *admin.ConfigurationListAppsResponse {
	return &admin.ConfigurationListAppsResponse{Err: base.ErrorCodeOf(c), Infos: []*admin.AppInfo{}, HintMessage: optional(hint)}
}

// matcher gives the test of a table name that the request asks for.
func matcher(q *admin.ConfigurationListAppsRequest) (func(string) bool, code.Code) {
	all := func(string) bool { return true }
	if q.MatchType == nil {
		return all, code.OK
	}
	pattern := q.GetAppNamePattern()
	switch *q.MatchType {
	case admin.PatternMatchType_PMT_MATCH_ALL:
		return all, code.OK
	case admin.PatternMatchType_PMT_MATCH_EXACT:
		return func(name string) bool { return name == pattern }, code.OK
	case admin.PatternMatchType_PMT_MATCH_ANYWHERE:
		return func(name string) bool { return strings.Contains(name, pattern) }, code.OK
	case admin.PatternMatchType_PMT_MATCH_PREFIX:
		return func(name string) bool { return strings.HasPrefix(name, pattern) }, code.OK
	case admin.PatternMatchType_PMT_MATCH_POSTFIX:
		return func(name string) bool { return strings.HasSuffix(name, pattern) }, code.OK
	case admin.PatternMatchType_PMT_MATCH_REGEX:
		return nil, code.NotImplemented
	}
	return nil, code.InvalidParameters
}

// appInfo describes a table for admin tools. The id is the table's own, which after a doubling of
// its partitions differs from the one in routing replies. Envs is shared with the catalog.
func appInfo(t *catalog.Table) *admin.AppInfo {
	envs := t.Envs
	if envs == nil {
		envs = map[string]string{}
	}
	info := admin.NewAppInfo()
	info.Status, info.AppType, info.AppName, info.AppID = admin.AppStatus(t.Status), tableType, t.Name, t.ID
	info.PartitionCount, info.MaxReplicaCount = t.PartitionCount, t.ReplicaCount
	// The recorded recall shows that a table never split says its count, not -1.
	info.InitPartitionCount = t.InitPartitionCount
	info.Duplicating, info.IsBulkLoading = envs[setting.DuplicateTo] != "", loadOf(t).Running()
	info.Envs, info.IsStateful = envs, true
	info.CreateSecond, info.DropSecond, info.ExpireSecond = t.CreateUnixSec, t.DropUnixSec, t.ExpireUnixSec
	return info
}
