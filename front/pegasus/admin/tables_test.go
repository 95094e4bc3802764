package admin

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/test/metatest"
)

func options(replicas int32, ifNew bool) *admin.CreateAppOptions {
	return &admin.CreateAppOptions{PartitionCount: 4, ReplicaCount: replicas, AppType: tableType, IsStateful: true, SuccessIfExist: ifNew, Envs: map[string]string{}}
}

// A table is made, dropped, recalled and renamed; each step answers as the tools expect when it cannot be taken.
func TestLifeOfATable(t *testing.T) {
	l, ctx := newLeader(t, 3), context.Background()
	create := func(name string, o *admin.CreateAppOptions) (code.Code, int32) {
		r, err := handle(ctx, l, l.createTable, &admin.ConfigurationCreateAppRequest{AppName: name, Options: o})
		require.NoError(t, err)
		return r.Err.Code(), r.Appid
	}
	drop := func(name string, ifThere bool) code.Code {
		r, err := handle(ctx, l, l.dropTable, &admin.ConfigurationDropAppRequest{AppName: name, Options: &admin.DropAppOptions{SuccessIfNotExist: ifThere}})
		require.NoError(t, err)
		return r.Err.Code()
	}
	recall := func(id int32, name string) (code.Code, *admin.AppInfo) {
		r, err := handle(ctx, l, l.recallTable, &admin.ConfigurationRecallAppRequest{AppID: id, NewAppName_: name})
		require.NoError(t, err)
		return r.Err.Code(), r.Info
	}
	names := func(status admin.AppStatus) (out []string) {
		r, err := handle(ctx, l, l.listTables, &admin.ConfigurationListAppsRequest{Status: status})
		require.NoError(t, err)
		for _, info := range r.Infos {
			out = append(out, info.AppName)
		}
		return out
	}

	c, id := create("a", options(3, false))
	require.Equal(t, code.OK, c)
	c, _ = create("a", options(3, false))
	require.Equal(t, code.AppExist, c)
	c, again := create("a", options(3, true))
	require.Equal(t, code.OK, c)
	require.Equal(t, id, again)
	c, _ = create("a", options(2, true))
	require.Equal(t, code.InvalidParameters, c, "it exists, but is another one")
	c, _ = create("b", options(4, false))
	require.Equal(t, code.InvalidParameters, c, "there are three nodes")
	c, _ = create("b", nil)
	require.Equal(t, code.InvalidParameters, c)
	require.Equal(t, []string{"a"}, names(admin.AppStatus_AS_INVALID))

	require.Equal(t, code.AppNotExist, drop("b", false))
	require.Equal(t, code.OK, drop("b", true))
	require.Equal(t, code.OK, drop("a", false))
	require.Empty(t, names(admin.AppStatus_AS_AVAILABLE))
	require.Equal(t, []string{"a"}, names(admin.AppStatus_AS_DROPPED))
	require.Equal(t, l.Time.Unix()+3600, l.Catalog.Table(id).ExpireUnixSec, "it stays for as long as the configuration says")

	c, _ = create("a", options(1, false)) // another one has the name now
	require.Equal(t, code.OK, c)
	c, _ = recall(id, "")
	require.Equal(t, code.InvalidParameters, c)
	c, info := recall(id, "old")
	require.Equal(t, code.OK, c)
	require.Equal(t, admin.AppStatus_AS_AVAILABLE, info.Status)
	require.Equal(t, id, info.AppID)

	r, err := handle(ctx, l, l.renameTable, &admin.ConfigurationRenameAppRequest{OldAppName: "old", NewAppName_: "a"})
	require.NoError(t, err)
	require.Equal(t, code.InvalidParameters, r.Err.Code())
	r, err = handle(ctx, l, l.renameTable, &admin.ConfigurationRenameAppRequest{OldAppName: "old", NewAppName_: "new"})
	require.NoError(t, err)
	require.Equal(t, code.OK, r.Err.Code())
	require.ElementsMatch(t, []string{"a", "new"}, names(admin.AppStatus_AS_AVAILABLE))
}

// Nobody makes a table whose name may belong to one that this catalog has lost.
func TestNoTableOverLostOnes(t *testing.T) {
	l := newLeader(t, 3)
	q := metatest.SyncOf(3, "c", nil)
	q.Replicas = metatest.Held(77)
	require.Equal(t, code.InconsistentState, l.nodes.Sync(context.Background(), q, l.Time, "").Err.Code())

	r, err := handle(context.Background(), l, l.createTable, &admin.ConfigurationCreateAppRequest{AppName: "a", Options: options(1, false)})
	require.Equal(t, code.InconsistentState, codeOf(r, err))
	require.Empty(t, l.Catalog.Tables())
}

func TestMatcher(t *testing.T) {
	kind := func(k admin.PatternMatchType) *admin.PatternMatchType { return &k }
	for _, tc := range []struct {
		name string
		kind *admin.PatternMatchType
		want []string
		code code.Code
	}{
		{"none", nil, []string{"usage", "users", "old_users", "x"}, code.OK},
		{"all", kind(admin.PatternMatchType_PMT_MATCH_ALL), []string{"usage", "users", "old_users", "x"}, code.OK},
		{"exact", kind(admin.PatternMatchType_PMT_MATCH_EXACT), []string{"users"}, code.OK},
		{"anywhere", kind(admin.PatternMatchType_PMT_MATCH_ANYWHERE), []string{"users", "old_users"}, code.OK},
		{"prefix", kind(admin.PatternMatchType_PMT_MATCH_PREFIX), []string{"users"}, code.OK},
		{"postfix", kind(admin.PatternMatchType_PMT_MATCH_POSTFIX), []string{"users", "old_users"}, code.OK},
		{"regex", kind(admin.PatternMatchType_PMT_MATCH_REGEX), nil, code.NotImplemented},
		{"unheard of", kind(99), nil, code.InvalidParameters},
	} {
		t.Run(tc.name, func(t *testing.T) {
			pattern := "users"
			match, err := matcher(*cmp.Or(tc.kind, new(admin.PatternMatchType_PMT_MATCH_ALL)))
			c := code.Of(err)
			require.Equal(t, tc.code, c)
			var got []string
			for _, name := range []string{"usage", "users", "old_users", "x"} {
				if c == code.OK && match(name, pattern) {
					got = append(got, name)
				}
			}
			require.Equal(t, tc.want, got)
		})
	}
}

// Settings are checked as a whole before any is stored.
func TestEnvs(t *testing.T) {
	type request = admin.ConfigurationUpdateAppEnvRequest
	l := newLeader(t, 1)
	id := l.Create("a", 1).ID
	set, del, clear := admin.AppEnvOperation_APP_ENV_OP_SET, admin.AppEnvOperation_APP_ENV_OP_DEL, admin.AppEnvOperation_APP_ENV_OP_CLEAR
	prefix, all := "rocksdb", ""
	none, both, one := map[string]string{}, map[string]string{"default_ttl": "9", "rocksdb.usage_scenario": "normal"}, map[string]string{"default_ttl": "9"}
	for _, tc := range []struct {
		name string
		q    request
		code code.Code
		hint string
		want map[string]string
	}{
		{"no such table", request{AppName: "b", Op: set}, code.AppNotExist, "app cannot be found", none},
		{"set", request{Op: set, Keys: []string{"default_ttl", "rocksdb.usage_scenario"}, Values: []string{"9", "normal"}}, code.OK, "", both},
		{"one of two is wrong", request{Op: set, Keys: []string{"rocksdb.usage_scenario", "default_ttl"}, Values: []string{"bulk_load", "soon"}}, code.InvalidParameters, "default_ttl", both},
		{"a value too few", request{Op: set, Keys: []string{"default_ttl"}}, code.InvalidParameters,
			"each key needs exactly one value", both},
		{"remove nothing", request{Op: del}, code.InvalidParameters, "no keys given", both},
		{"remove one that is not there", request{Op: del, Keys: []string{"z"}}, code.OK, "no key needs to be deleted", both},
		{"clear a group", request{Op: clear, ClearPrefix: &prefix}, code.OK, "deleted keys:\n    rocksdb.usage_scenario", one},
		{"clear without a word", request{Op: clear}, code.InvalidParameters, "no prefix given", one},
		{"clear all", request{Op: clear, ClearPrefix: &all}, code.OK, "deleted keys:\n    default_ttl", none},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.q.AppName == "" {
				tc.q.AppName = "a"
			}
			r, err := handle(context.Background(), l, l.updateEnvs, &tc.q)
			require.NoError(t, err)
			require.Equal(t, tc.code, r.Err.Code(), r.HintMessage)
			require.Contains(t, r.HintMessage, tc.hint)
			require.Equal(t, tc.want, l.Catalog.Table(id).Envs)
		})
	}
}

// The number of replicas follows what the nodes allow, and the answer has the former one.
func TestReplicaCount(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2)
	set := func(name string, n int32) *admin.ConfigurationSetMaxReplicaCountResponse {
		r, err := handle(context.Background(), l, l.setReplicaCount, &admin.ConfigurationSetMaxReplicaCountRequest{AppName: name, MaxReplicaCount: n})
		require.NoError(t, err)
		return r
	}
	require.Equal(t, code.AppNotExist, set("b", 3).Err.Code())
	r := set("a", 4)
	require.Equal(t, code.InvalidParameters, r.Err.Code())
	require.EqualValues(t, 2, r.OldMaxReplicaCount)
	require.Empty(t, l.Proposed)
	r = set("a", 3)
	require.Equal(t, code.OK, r.Err.Code(), r.HintMessage)
	require.EqualValues(t, 2, r.OldMaxReplicaCount)
	require.Equal(t, []catalog.Command{&catalog.SetReplicaCount{Name: "a", Count: 3}}, l.Proposed)
}

func TestNewTableGoesToTheEmptiestNodeInService(t *testing.T) {
	l := newLeader(t, 4)
	l.Create("live", 1)
	for range 2 {
		l.Create("dropped", 2)
		l.Must(&catalog.DropTable{Name: "dropped"})
	}
	l.Says("node.drain " + metatest.Address(3))
	l.Silence(4)
	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.createTable, &admin.ConfigurationCreateAppRequest{AppName: "a", Options: options(1, false)})))
	require.EqualValues(t, 2, l.Catalog.TableNamed("a").Shards[0].Replicas[0].NodeID)
}

func TestFalseReportDoesNotUseUpTableIDs(t *testing.T) {
	l := newLeader(t, 1)
	l.Tracker.Holds(metatest.Held(math.MaxInt32))
	r, err := handle(l.Context(), l, l.createTable, &admin.ConfigurationCreateAppRequest{AppName: "a", Options: options(1, false)})
	require.NoError(t, err)
	require.InDelta(t, 1<<16, r.Appid, 2)
}

func TestAtomicIdempotentStaysOff(t *testing.T) {
	l := newLeader(t, 1)
	get := &admin.ConfigurationGetAtomicIdempotentRequest{AppName: "a"}
	set := func(on bool) code.Code {
		return codeOf(handle(l.Context(), l, l.setIdempotent, &admin.ConfigurationSetAtomicIdempotentRequest{AppName: "a", AtomicIdempotent: on}))
	}
	require.Equal(t, code.AppNotExist, set(false))
	require.Equal(t, code.AppNotExist, codeOf(handle(l.Context(), l, l.getIdempotent, get)))
	l.Stalled = true
	l.Create("a", 1)
	require.Equal(t, code.InvalidState, set(false))
	l.Must(&catalog.TableReady{TableID: 1})
	require.Equal(t, code.OK, set(false))
	require.Equal(t, code.OperationDisabled, set(true))
	l.Must(&catalog.SetLevel{Level: catalog.LevelFreezed})
	require.Equal(t, code.StateFreezed, set(false))
	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.getIdempotent, get)))
}

func TestOptionsThatMakeNoTable(t *testing.T) {
	l := newLeader(t, 1)
	env := func(name, value string) func(*admin.CreateAppOptions) {
		return func(o *admin.CreateAppOptions) { o.Envs[name] = value }
	}
	for hint, spoil := range map[string]func(*admin.CreateAppOptions){
		"of type pegasus":            func(o *admin.CreateAppOptions) { o.AppType = "redis" },
		"only stateful":              func(o *admin.CreateAppOptions) { o.IsStateful = false },
		"atomic_idempotent":          func(o *admin.CreateAppOptions) { o.AtomicIdempotent = true },
		"requires additional rights": env(setting.RestoredFrom, "file:x id a"),
		"add_dup without -s":         env("duplication.master_cluster", "c"),
		"rocksdb.num_levels":         env("rocksdb.num_levels", "11"),
		"--model ordered":            env(setting.KeyOrderName, "natural"),
		"8 shards for 4 partitions":  env(setting.Shards, "8"),
	} {
		o := options(1, false)
		spoil(o)
		r, err := handle(l.Context(), l, l.createTable, &admin.ConfigurationCreateAppRequest{AppName: "a", Options: o})
		require.NoError(t, err)
		require.Equal(t, code.InvalidParameters, r.Err.Code(), hint)
		require.Contains(t, r.GetHintMessage(), hint)
	}
	require.Empty(t, l.Catalog.Tables())
}

func TestReserveOfADrop(t *testing.T) {
	for asked, want := range map[int64]int64{-1: 3600, 0: 3600, 1: 1, math.MaxInt64: 100 * 365 * 86400} {
		l := newLeader(t, 1)
		l.Create("a", 1)
		require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.dropTable, &admin.ConfigurationDropAppRequest{AppName: "a", Options: &admin.DropAppOptions{ReserveSeconds: &asked}})))
		info := appInfo(l.Catalog.Table(1))
		require.Equal(t, []int64{l.Time.Unix(), l.Time.Unix() + want}, []int64{info.DropSecond, info.ExpireSecond})
	}
}

func TestReplicaCountCanBeLoweredWhileNodesAreDead(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2, 3)
	l.Silence(2, 3)
	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.setReplicaCount, &admin.ConfigurationSetMaxReplicaCountRequest{AppName: "a", MaxReplicaCount: 2})))
}

// createAsked sends the request of a client for the table a.
func (l *leader) createAsked(o *admin.CreateAppOptions) code.Code {
	ctx, cancel := context.WithTimeout(l.Context(), longTimeout)
	defer cancel()
	return l.askLeader(ctx, methodOf("", kind{writes: true}, l.createTable), &admin.ConfigurationCreateAppRequest{AppName: "a", Options: o}).GetErr().Code()
}

// The tracker needs some seconds to notice a crash. A table that was placed on that node meanwhile
// would not come up.
func TestNewTableGoesToANodeThatAnswers(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("load", 2)
	l.Answer = metatest.StatusOf(metatest.Address(2), 2, 1)
	require.Equal(t, code.OK, l.createAsked(options(1, false)))
	require.EqualValues(t, 2, l.Catalog.TableNamed("a").Shards[0].Replicas[0].NodeID, "though the others are emptier")
}

// Applications create their table at every start. That must work while nodes are down.
func TestCreatingAnExistingTableNeedsNoNodes(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2, 3)
	l.Silence(3)
	require.Equal(t, code.OK, l.createAsked(options(3, true)))
	require.Empty(t, l.Calls)
	require.Empty(t, l.Proposed)
}

// Clients do not retry a creation that is refused for too few nodes, and cannot undo one that took
// the name of a lost table. A new leader therefore waits for the nodes before it decides.
func TestNewLeaderHearsTheNodesBeforeItCreates(t *testing.T) {
	q := metatest.SyncOf(1, "c", nil)
	for name, tc := range map[string]struct {
		gossipSaysDead bool
		afterASecond   func(*track.Tracker)
		want           code.Code
		takes          time.Duration
	}{
		"the node syncs":       {false, func(tr *track.Tracker) { tr.Synced(q) }, code.OK, time.Second},
		"it holds lost tables": {false, func(tr *track.Tracker) { tr.Refused(q, track.Refusal{Node: q.Node, Blocks: true}) }, code.InconsistentState, time.Second},
		"it is starting":       {true, func(tr *track.Tracker) { tr.Synced(q) }, code.OK, time.Second},
		"it stays away":        {true, func(*track.Tracker) {}, code.InvalidParameters, 4 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, began := newLeader(t, 1), time.Now()
			l.Tracker = track.New(4*time.Second, time.Now)
			l.Tracker.Member(1, 1, !tc.gossipSaysDead)
			time.AfterFunc(time.Second, func() { tc.afterASecond(l.Tracker) })

			require.Equal(t, tc.want, l.createAsked(options(1, false)), name)
			require.InDelta(t, tc.takes, time.Since(began), float64(api.RetryPause), name)
		})
	}
}

// Many tables of one shard, created in a row, must not all be led by the same node. None of them
// has reported a leader yet.
func TestLeadersOfSmallTablesAreSpread(t *testing.T) {
	l, leaders := newLeader(t, 3), map[int64]int{}
	for i := range 6 {
		r, err := handle(l.Context(), l, l.createTable, &admin.ConfigurationCreateAppRequest{AppName: fmt.Sprint("t", i), Options: options(3, false)})
		require.NoError(t, err)
		leaders[l.Catalog.Shard(r.Appid, 0).Replicas[0].NodeID]++
	}
	require.Equal(t, map[int64]int{1: 2, 2: 2, 3: 2}, leaders)
}

func TestNewTableIsSpreadOverZones(t *testing.T) {
	l := newLeader(t, 3)
	for id, zone := range map[int64]string{1: "east", 2: "east", 3: "west"} {
		l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: id, RPCAddress: metatest.Address(id), Zone: zone}})
	}
	l.Create("load", 3)
	require.Equal(t, code.OK, l.createAsked(options(2, false)))
	_, inWest := l.Catalog.TableNamed("a").Shards[0].On(3)
	require.True(t, inWest, "though it is the fullest node")
}

// A client that has given up polls for its table, so the work must go on without the request.
func TestTimeoutCancelsNeitherCreationNorRecall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 1)
		l.Stalled = true
		require.Equal(t, code.Timeout, l.createAsked(options(1, false)))
		l.Must(&catalog.TableReady{TableID: 1})

		l.Must(&catalog.DropTable{Name: "a"})
		ctx, cancel := context.WithTimeout(l.Context(), time.Second)
		defer cancel()
		_, err := handle(ctx, l, l.recallTable, &admin.ConfigurationRecallAppRequest{AppID: 1})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, code.BusyCreating, codeOf(handle(l.Context(), l, l.queryConfig, &admin.QueryCfgRequest{AppName: "a"})))
	})
}

func TestCreationOfATableThatIsDroppedAtOnceDoesNotHang(t *testing.T) {
	l := newLeader(t, 1)
	l.Group = metatest.Followed{Fake: l.Fake, By: &catalog.DropTable{Name: "a"}}
	require.Equal(t, code.AppDropped, l.createAsked(options(1, false)))
}

// A table that is being restored has its name for hours before it has its data.
func TestNoWorkBeginsOnATableThatDoesNotServeYet(t *testing.T) {
	l := newLeader(t, 2)
	l.Stalled = true
	l.Create("a", 1)
	before := l.Catalog.Edited

	require.Equal(t, code.AppDropped, codeOf(handle(l.Context(), l, l.startCompaction, &admin.StartAppManualCompactRequest{AppName: "a"})))
	require.Equal(t, code.AppDropped, codeOf(handle(l.Context(), l, l.querySplit, &admin.QuerySplitRequest{AppName: "a"})))
	require.Equal(t, code.InvalidState, codeOf(handle(l.Context(), l, l.startBackup, &admin.StartBackupAppRequest{AppID: 1, BackupProviderType: localProvider})))
	l.Refuses("backup.create p file:./ every=- keep=- a", "there is no table")
	l.Refuses(`bulk_load.start a {"url":"file:./"}`, "there is no table")
	l.Silence(1)
	require.Contains(t, l.Says("shard.recover all yes"), "all of these shards have a leader")
	require.Equal(t, before, l.Catalog.Edited)
}

// Meta servers that were wiped have no tables, and applications would create theirs anew, empty. A
// cluster that has tables is not stopped by a server that strays in from a namesake.
func TestNodeOfANamesakeBlocksOnlyAnEmptyCatalog(t *testing.T) {
	for hasTables, want := range map[bool]code.Code{false: code.InconsistentState, true: code.OK} {
		l := newLeader(t, 1)
		if hasTables {
			l.Create("other", 1)
		}
		q := metatest.SyncOf(9, "c", &arion.CatalogPosition{ClusterID: 7})
		q.Replicas = metatest.Held(1)
		require.Equal(t, code.InconsistentState, l.nodes.Sync(l.Context(), q, l.Time, "").Err.Code())
		require.Equal(t, want, l.createAsked(options(1, false)))
	}
}
