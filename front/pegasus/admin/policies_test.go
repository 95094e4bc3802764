package admin

import (
	"context"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/test/metatest"
)

type (
	addPolicyRequest    = admin.ConfigurationAddBackupPolicyRequest
	modifyPolicyRequest = admin.ConfigurationModifyBackupPolicyRequest
)

func dailyPolicy() *addPolicyRequest {
	return &addPolicyRequest{
		BackupProviderType: localProvider, PolicyName: "daily", AppIds: []int32{1}, BackupIntervalSeconds: 86400, BackupHistoryCountToKeep: 3, StartTime: "3:30",
	}
}

// withPolicy has the tables a and b, and a daily policy for the first.
func withPolicy(t *testing.T) *leader {
	l := newLeader(t, 2)
	l.Create("a", 1)
	l.Create("b", 1)
	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.addPolicy, dailyPolicy())))
	return l
}

func TestProviderAndPathComeBackAsGiven(t *testing.T) {
	for _, given := range [][2]string{{localProvider, ""}, {localProvider, "a/b"}, {localProvider, "/mnt/a"}, {s3Provider, "bucket/a"}} {
		url, err := storeURLOf(given[0], given[1])
		require.NoError(t, err)
		provider, path := providerOf(url)
		require.Equal(t, given, [2]string{provider, path})
	}
	for _, given := range [][2]string{{"hdfs", ""}, {s3Provider, ""}, {"s3://bucket", "more"}} {
		_, err := storeURLOf(given[0], given[1])
		require.Equal(t, fault.Invalid, fault.Of(err), given)
	}
}

func TestStartOf(t *testing.T) {
	now := time.Date(2030, 12, 31, 12, 0, 0, 0, time.FixedZone("east", 8*3600))
	for text, wait := range map[string]time.Duration{"12:00": 0, "12:1": time.Minute, "11:59": 24*time.Hour - time.Minute, "08:00": 20 * time.Hour, "24:0": 0} {
		at, err := startOf(text, now)
		require.NoError(t, err)
		require.Equal(t, wait, at.Sub(now), text)
	}
	for _, text := range []string{"", "12", "25:00", "-1:00", "12:60", "noon"} {
		_, err := startOf(text, now)
		require.Error(t, err, text)
	}
}

func TestPolicyIsRefused(t *testing.T) {
	l := withPolicy(t)
	l.Must(&catalog.DropTable{Name: "b"})
	for name, spoil := range map[string]func(*addPolicyRequest){
		"it exists":              func(q *addPolicyRequest) { q.PolicyName = "daily" },
		"a path as its name":     func(q *addPolicyRequest) { q.PolicyName = "a/b" },
		"no tables":              func(q *addPolicyRequest) { q.AppIds = nil },
		"an unknown table":       func(q *addPolicyRequest) { q.AppIds = []int32{1, 9} },
		"a dropped table":        func(q *addPolicyRequest) { q.AppIds = []int32{2} },
		"too often":              func(q *addPolicyRequest) { q.BackupIntervalSeconds-- },
		"an interval that wraps": func(q *addPolicyRequest) { q.BackupIntervalSeconds = math.MaxInt64 },
		"an unknown provider":    func(q *addPolicyRequest) { q.BackupProviderType = "fds" },
		"no start":               func(q *addPolicyRequest) { q.StartTime = "" },
	} {
		q := dailyPolicy()
		q.PolicyName = "other"
		spoil(q)
		require.Equal(t, code.InvalidParameters, codeOf(handle(l.Context(), l, l.addPolicy, q)), name)
	}
	require.Len(t, l.Catalog.Plans(), 1)
}

func TestModifyPolicy(t *testing.T) {
	same := func(*plan.Plan) {}
	for name, tc := range map[string]struct {
		q    modifyPolicyRequest
		want func(*plan.Plan)
	}{
		"pause":                 {modifyPolicyRequest{IsDisable: new(true)}, func(p *plan.Plan) { p.Paused = true }},
		"weekly":                {modifyPolicyRequest{NewBackupIntervalSec_: new(int64(7 * 86400))}, func(p *plan.Plan) { p.Every *= 7 }},
		"later":                 {modifyPolicyRequest{StartTime: new("3:31")}, func(p *plan.Plan) { p.First, p.Next = p.First+60, p.Next+60 }},
		"more tables":           {modifyPolicyRequest{AddAppids: []int32{2, 1}}, func(p *plan.Plan) { p.Tables = []string{"a", "b"} }},
		"another table":         {modifyPolicyRequest{AddAppids: []int32{2}, RemovalAppids: []int32{1}}, func(p *plan.Plan) { p.Tables = []string{"b"} }},
		"no table would be all": {modifyPolicyRequest{RemovalAppids: []int32{1}}, same},
		"a negative count":      {modifyPolicyRequest{BackupHistoryCountToKeep: new(int32(-1))}, same},
		"one good field among bad ones": {
			modifyPolicyRequest{BackupHistoryCountToKeep: new(int32(9)), NewBackupIntervalSec_: new(int64(5)), StartTime: new("x"), AddAppids: []int32{9}},
			func(p *plan.Plan) { p.Keep = 9 },
		},
	} {
		l := withPolicy(t)
		want := l.Plan("daily")
		tc.want(&want)
		require.Equal(t, code.InvalidParameters, codeOf(handle(l.Context(), l, l.modifyPolicy, &tc.q)), "it names no policy")
		tc.q.PolicyName = "daily"
		require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.modifyPolicy, &tc.q)), name)
		require.Equal(t, want, l.Plan("daily"), name)
	}
}

func TestDisablingEndsABackupOnlyByForce(t *testing.T) {
	l := withPolicy(t)
	l.SetPlan(l.Plan("daily").Begin(l.Time))
	q := &modifyPolicyRequest{PolicyName: "daily", IsDisable: new(true)}
	require.Equal(t, code.Busy, codeOf(handle(l.Context(), l, l.modifyPolicy, q)))
	require.False(t, l.Plan("daily").Paused)
	q.ForceDisable = new(true)
	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.modifyPolicy, q)))
	require.Empty(t, l.Plan("daily").Run)
}

func TestQueryPolicies(t *testing.T) {
	l := withPolicy(t)
	l.SetPlan(plan.Plan{Name: "once", To: metatest.Here})
	var began []int64
	for _, name := range []string{"daily", "daily", "daily", "not-daily"} {
		l.Silence()
		l.Save(backup.Manifest{Plan: name, Tables: metatest.SavedTable("a", 1)})
		began = append(began, l.Time.UnixMilli())
	}
	query := func(count int32, names ...string) *admin.ConfigurationQueryBackupPolicyResponse {
		r, err := handle(l.Context(), l, l.queryPolicies, &admin.ConfigurationQueryBackupPolicyRequest{PolicyNames: names, BackupInfoCount: count})
		require.NoError(t, err)
		return r
	}
	require.Equal(t, []*admin.PolicyEntry{{
		PolicyName: "daily", BackupProviderType: localProvider, BackupIntervalSeconds: "86400", AppIds: []int32{1}, BackupHistoryCountToKeep: 3, StartTime: "03:30",
	}}, query(0).Policys)
	require.Empty(t, query(-1).BackupInfos[0])
	require.Equal(t, code.InvalidParameters, query(1, "once").Err.Code())

	r := query(2, "daily", "weekly")
	require.Equal(t, code.OK, r.Err.Code())
	require.Contains(t, r.GetHintMsg(), "weekly")
	require.Equal(t, began[1:3], []int64{r.BackupInfos[0][0].BackupID, r.BackupInfos[0][1].BackupID}, "the newest of its own")
}

func TestBackupOfOneTable(t *testing.T) {
	l := newLeader(t, 1)
	start, query := &admin.StartBackupAppRequest{BackupProviderType: localProvider, AppID: 1}, &admin.QueryBackupStatusRequest{AppID: 1}
	require.Equal(t, code.InvalidState, codeOf(handle(l.Context(), l, l.startBackup, start)))
	l.Create("a", 1)
	require.Equal(t, code.InvalidParameters, codeOf(handle(l.Context(), l, l.queryBackup, query)))
	started, err := handle(l.Context(), l, l.startBackup, start)
	require.NoError(t, err)
	require.Equal(t, l.Time.UnixMilli(), started.GetBackupID())
	require.Equal(t, code.InvalidState, codeOf(handle(l.Context(), l, l.startBackup, start)), "one at a time")

	item := func() *admin.BackupItem {
		r, err := handle(l.Context(), l, l.queryBackup, query)
		require.NoError(t, err)
		require.Len(t, r.BackupItems, 1)
		return r.BackupItems[0]
	}
	require.Zero(t, item().EndTimeMs)
	p := l.Plan(onceName(1))
	l.SetPlan(p.End(plan.Result{ID: p.Run, UnixSec: l.Time.Unix(), Error: "disk full"}))
	require.True(t, item().IsBackupFailed)

	l.SetPlan(p)
	l.Save(backup.Manifest{Plan: p.Name})
	require.Zero(t, item().EndTimeMs, "it is whole, but the next one would still be refused")
	l.SetPlan(p.End(plan.Result{ID: p.Run}))
	require.Equal(t, l.Time.UnixMilli()+1000, item().EndTimeMs)
	query.BackupID = new(int64(1))
	require.Equal(t, code.InvalidParameters, codeOf(handle(l.Context(), l, l.queryBackup, query)))
}

// Anybody may give a plan of all tables the name that those of one table have.
func TestQueryOfAPlanWithoutTables(t *testing.T) {
	l := newLeader(t, 0)
	l.Says("backup.create " + onceName(1) + " file:./ every=- keep=-")
	require.NotPanics(t, func() {
		require.Equal(t, code.InvalidParameters, codeOf(handle(l.Context(), l, l.queryBackup, &admin.QueryBackupStatusRequest{AppID: 1})))
	})
}

func TestPlanWithoutAnOutcomeIsNoFailureOfTheStore(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	q := dailyPolicy()
	q.BackupProviderType = "file:///etc"
	require.Equal(t, code.FileOperationFailed, codeOf(handle(l.Context(), l, l.addPolicy, q)))
	for _, why := range []error{context.DeadlineExceeded, raft.ErrNotLeader} {
		l.Group = metatest.Undecided{Fake: l.Fake, Why: why}
		_, err := handle(l.Context(), l, l.addPolicy, dailyPolicy())
		require.ErrorIs(t, err, why)
	}
}

// A script that backs up table after table begins several backups in one second, and all have the same id.
func TestRestoreFindsTheBackupThatHasTheTable(t *testing.T) {
	l := newLeader(t, 2)
	l.Save(backup.Manifest{Plan: onceName(7), Tables: metatest.SavedTable("a", 7)})
	l.Save(backup.Manifest{Plan: onceName(8), Tables: metatest.SavedTable("b", 8)})
	restore := func(name string, id int32, after int64) code.Code {
		return codeOf(handle(l.Context(), l, l.startRestore, &admin.ConfigurationRestoreRequest{
			BackupProviderName: localProvider, ClusterName: "c", TimeStamp: l.Time.UnixMilli() + after, AppName: name, AppID: id, NewAppName_: name,
		}))
	}
	require.Equal(t, code.InvalidParameters, restore("a", 8, 0), "name and id must agree")
	require.Equal(t, code.InvalidParameters, restore("a", 7, 1000))
	require.Equal(t, code.OK, restore("a", 7, 0))
	require.Equal(t, code.OK, restore("b", 8, 0))
	require.Equal(t, code.InvalidParameters, restore("b", 8, 0), "the name is taken")
}

func TestQueryRestore(t *testing.T) {
	l, q := newLeader(t, 1), &admin.ConfigurationQueryRestoreRequest{RestoreAppID: 1}
	progress := func() []int32 {
		r, err := handle(l.Context(), l, l.queryRestore, q)
		require.NoError(t, err)
		return r.RestoreProgress
	}
	require.Equal(t, code.AppNotExist, codeOf(handle(l.Context(), l, l.queryRestore, q)))
	l.Stalled = true
	l.Create("a", 1)
	require.Equal(t, []int32{0, 0, 0, 0}, progress())
	l.Must(&catalog.TableReady{TableID: 1})
	require.Equal(t, []int32{1000, 1000, 1000, 1000}, progress())
	l.Must(&catalog.DropTable{Name: "a"})
	require.Equal(t, code.AppDropped, codeOf(handle(l.Context(), l, l.queryRestore, q)))
}

// The scheduler writes the manifest first and updates the plan afterwards. A tool that waits for the
// end of a backup must not be told in between, or its next request is refused.
func TestPolicyCanBeDisabledOnceItsBackupHasEnded(t *testing.T) {
	l := withPolicy(t)
	running := l.Plan("daily").Begin(l.Time)
	for i, step := range []func(){
		func() { l.SetPlan(running) },
		func() { l.Save(backup.Manifest{Plan: "daily"}) },
		func() { l.SetPlan(running.End(plan.Result{ID: running.Run})) },
	} {
		step()
		r, err := handle(l.Context(), l, l.queryPolicies, &admin.ConfigurationQueryBackupPolicyRequest{BackupInfoCount: 9})
		require.NoError(t, err)
		require.Len(t, r.BackupInfos[0], 1)
		disabled := codeOf(handle(l.Context(), l, l.modifyPolicy, &modifyPolicyRequest{PolicyName: "daily", IsDisable: new(true)})) == code.OK
		require.Equal(t, i == 2, disabled)
		require.Equal(t, disabled, r.BackupInfos[0][0].EndTimeMs != 0, "step %d", i)
	}
}

// An error without a code would reach the tool as ERR_TIMEOUT, with an unknown outcome.
func TestRestoreThatCannotBeginIsRefusedWithACode(t *testing.T) {
	l := newLeader(t, 1)
	holed := metatest.SavedTable("holed", 1)
	holed[0].Shards[1].Files = []backup.File{{Name: "000007.sst", SHA256: strings.Repeat("ab", 32)}}
	l.Save(backup.Manifest{Plan: "p", Tables: append(holed, metatest.SavedTable("a", 1)...)})
	for table, why := range map[string]string{"holed": "000007.sst", "a": "not enough nodes"} {
		r, err := handle(l.Context(), l, l.startRestore, &admin.ConfigurationRestoreRequest{
			BackupProviderName: localProvider, TimeStamp: l.Time.UnixMilli(), AppName: table, AppID: 1, NewAppName_: "new",
		})
		require.NoError(t, err)
		require.Contains(t, r.GetHintMessage(), why)
		require.Contains(t, []code.Code{code.InvalidParameters, code.Corruption}, r.Err.Code())
	}
}

// A tool that is told of a failed file operation sends its operator to the wrong place.
func TestPlanThatTheCatalogRefusesIsNoFailureOfTheStore(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	l.BeforeNextProposal(func() { l.SetPlan(plan.Plan{Name: "daily"}) })
	require.Equal(t, code.TryAgain, codeOf(handle(l.Context(), l, l.addPolicy, dailyPolicy())))
}

// Tools name a backup by the time of its start alone, which plans that are due together share.
func TestWhichBackupARestoreMeans(t *testing.T) {
	began := time.Unix(metatest.StartUnixSec, 0)
	id := func(name string) string { return plan.Plan{Name: name}.ID(began) }
	for name, tc := range map[string]struct {
		policy string
		ids    []string
		want   string
	}{
		"that of the policy":                {"daily", []string{id(onceName(1)), id("daily")}, id("daily")},
		"never that of another":             {"daily", []string{id(onceName(1)), id("not-daily")}, ""},
		"without a policy, the table's own": {"", []string{id(onceName(1)), id("daily")}, id(onceName(1))},
		"or else any":                       {"", []string{id("daily")}, id("daily")},
	} {
		q := &admin.ConfigurationRestoreRequest{AppID: 1, PolicyName: tc.policy, TimeStamp: began.UnixMilli()}
		require.Equal(t, tc.want, requestedBackup(tc.ids, q), name)
		slices.Reverse(tc.ids)
		require.Equal(t, tc.want, requestedBackup(tc.ids, q), name)
	}
}

// A name may have belonged to several tables over time. The id says which one the tool wants.
func TestRestoreRefusesAnotherTableOfTheName(t *testing.T) {
	l := newLeader(t, 2)
	l.Save(backup.Manifest{Plan: "p", Tables: metatest.SavedTable("a", 7)})
	r, err := handle(l.Context(), l, l.startRestore, &admin.ConfigurationRestoreRequest{
		BackupProviderName: localProvider, TimeStamp: l.Time.UnixMilli(), AppName: "a", AppID: 8, NewAppName_: "b",
	})
	require.NoError(t, err)
	require.Contains(t, r.GetHintMessage(), "has ID 7")
	require.Empty(t, l.Proposed)
}

// A plan without tables means all of them. Adding one by a tool must not narrow it to that one.
func TestPlanOfAllTablesAsAPolicy(t *testing.T) {
	l := withPolicy(t)
	l.Create("dropped", 1)
	l.Must(&catalog.DropTable{Name: "dropped"})
	l.Says("backup.create all file:./sub every=86400 keep=-")
	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.modifyPolicy, &modifyPolicyRequest{PolicyName: "all", AddAppids: []int32{1}})))
	require.Empty(t, l.Plan("all").Tables)

	r, err := handle(l.Context(), l, l.queryPolicies, &admin.ConfigurationQueryBackupPolicyRequest{})
	require.NoError(t, err)
	require.Equal(t, "all", r.Policys[0].PolicyName, "policies are in the order of their names")
	require.Equal(t, []int32{1, 2}, r.Policys[0].AppIds)
	require.Equal(t, "file:./sub", r.Policys[0].BackupProviderType, "a policy has no field for the path")
}

// Unlike backup.create, a policy makes its first backup at the time of day that was asked for.
func TestPolicyWaitsForItsTimeOfDay(t *testing.T) {
	l := withPolicy(t)
	p := l.Plan("daily")
	require.Empty(t, p.Run)
	require.Equal(t, "03:30", time.Unix(p.Next, 0).Format("15:04"))
	require.Greater(t, p.Next, l.Time.Unix())
}

// Writing back the plan as it was read would cancel the backup that the scheduler has just begun.
func TestModifiedPolicyDoesNotOverwriteTheKeeper(t *testing.T) {
	l := withPolicy(t)
	running := l.Plan("daily").Begin(l.Time)
	l.BeforeNextProposal(func() { l.SetPlan(running) })
	require.Equal(t, code.TryAgain, codeOf(handle(l.Context(), l, l.modifyPolicy, &modifyPolicyRequest{PolicyName: "daily", IsDisable: new(true)})))
	require.Equal(t, running, l.Plan("daily"))
}

// "There is no backup" and "the store cannot be read" call for different actions.
func TestUnreadableStoreIsNotShownAsEmpty(t *testing.T) {
	l := withPolicy(t)
	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.startBackup, &admin.StartBackupAppRequest{BackupProviderType: localProvider, AppID: 1})))
	l.Stores.Dir = "" // the next leader lacks backup.dir

	require.Equal(t, code.FileOperationFailed, codeOf(handle(l.Context(), l, l.queryBackup, &admin.QueryBackupStatusRequest{AppID: 1})))
	require.Equal(t, code.FileOperationFailed, codeOf(handle(l.Context(), l, l.queryPolicies, &admin.ConfigurationQueryBackupPolicyRequest{})))
	for _, command := range []string{"backup.list file:./", "backup.users file:./ id look", "backup.check file:./ id a b until=- replicas=-"} {
		l.Refuses(command, "backup.dir")
	}
}
