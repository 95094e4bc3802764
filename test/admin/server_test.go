package admin_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	pegasus "github.com/arionkv/arion/front/pegasus/admin"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/metatest"
)

// onMetaServer connects to the request side of a real meta server, with a table users on nodes 1 to 3 of 4.
func onMetaServer(t *testing.T) (*admin.Admin, *metatest.Fake) {
	m := metatest.New(t, 4)
	m.Register = func(mux *rpc.Mux) { pegasus.Serve(m.Dispatcher, mux, obs.NewHTTP(obs.HTTPOptions{})) }
	m.Create("users", 1, 2, 3)
	m.RecordMetas(1)
	var addr atomic.Value
	m.Address = func(uint64) string { return addr.Load().(string) }
	addr.Store(m.Listen())
	a, err := admin.Open(t.Context(), []string{m.Address(1)})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, a.Close()) })
	return a.With(admin.Options{Timeout: time.Minute}), m
}

// These calls parse columns, so they are tried on what the server really writes.
func TestListsOfARealServer(t *testing.T) {
	a, m := onMetaServer(t)
	ctx := t.Context()
	servers := must(a.Servers(ctx))
	require.Len(t, servers, 4)
	require.Equal(t, admin.Server{Addr: metatest.Address(1), ID: "0000000000000001", Alive: true, State: "active", Replicas: 1, Leaders: 1}, servers[0])
	require.Equal(t, []admin.MetaServer{{Addr: m.Address(1), State: "voting", Role: "leader"}}, must(a.MetaGroup(ctx)))
	require.Equal(t, admin.Version{Addr: metatest.Address(4), Role: "replica", Alive: true}, must(a.Versions(ctx))[4])
	require.Empty(t, must(a.Repairs(ctx)))
	require.Empty(t, must(a.BalancePlan(ctx)))
	require.Empty(t, must(a.Jobs(ctx)))
	require.Equal(t, admin.Identity{User: "anonymous"}, must(a.WhoAmI(ctx)))

	must(a.SetSetting(ctx, "copies", "7"))
	settings := must(a.Settings(ctx))
	copies := settings[slices.IndexFunc(settings, func(s admin.Setting) bool { return s.Name == "copies" })]
	require.Equal(t, "7", copies.Value)
	require.Contains(t, copies.Meaning, " ")

	m.Silence(3)
	repairs := must(a.Repairs(ctx))
	require.Len(t, repairs, 1)
	require.Equal(t, "1.0", repairs[0].Shard)
	require.Contains(t, repairs[0].Text, metatest.Address(3))
}

// Routes keep the last leader, since only the meta servers may have lost sight of it. Health does not.
func TestTableWithoutAMajorityIsNotReady(t *testing.T) {
	a, m := onMetaServer(t)
	require.True(t, must(a.QueryServing(t.Context(), "users")).Healthy())
	m.Silence(1, 2)
	require.Equal(t, metatest.Address(1), must(a.QueryTable(t.Context(), "users")).Partitions[0].Leader)
	whole, writable, readable := ops.Health(must(a.QueryServing(t.Context(), "users")).Places())
	require.Zero(t, whole+writable+readable)
	ctx, cancel := context.WithTimeout(t.Context(), 150*time.Millisecond)
	defer cancel()
	require.ErrorIs(t, a.WaitServing(ctx, "users"), client.ErrTimeout)
}

func TestShardsOfARealServer(t *testing.T) {
	a, m := onMetaServer(t)
	ctx := t.Context()
	require.ErrorIs(t, a.AddReplica(ctx, "users.0", metatest.Address(2)), client.ErrInvalidArgument)
	require.ErrorIs(t, a.MoveLeader(ctx, "users.0", metatest.Address(4)), client.ErrInvalidArgument)
	require.ErrorIs(t, a.RemoveReplica(ctx, "users.7", metatest.Address(2)), client.ErrInvalidArgument)

	require.Contains(t, must(a.SplitShard(ctx, "users.0", 0x4000)), "slot 4000")
	require.Equal(t, "split:1.0", must(a.Jobs(ctx))[0].Name())
	must(a.CancelJob(ctx, admin.JobSplit, "users.0"))
	require.Nil(t, must(a.Job(ctx, admin.JobSplit, "users.0")))

	require.NoError(t, a.AddReplica(ctx, "users.0", metatest.Address(4)))
	require.Len(t, m.Catalog.Shard(1, 0).Replicas, 4)
}

func TestRefusalsMatchSentinels(t *testing.T) {
	a, _ := onMetaServer(t)
	ctx := t.Context()
	errorOf := func(_ any, err error) error { return err }
	for err, want := range map[error]error{
		errorOf(a.Shards(ctx, "nosuch")):                    client.ErrTableNotFound,
		errorOf(a.ResumeNode(ctx, "10.9.9.9:1")):            client.ErrNotFound,
		errorOf(a.ForgetNode(ctx, metatest.Address(1))):     admin.ErrState,
		errorOf(a.SplitShard(ctx, "users.0", 1)):            client.ErrInvalidArgument,
		errorOf(a.MetaCommand(ctx, "from.a.later.release")): client.ErrNotSupported,
	} {
		require.ErrorIs(t, err, want)
		require.ErrorAs(t, err, new(*admin.Refusal))
		require.NotErrorIs(t, err, admin.ErrBusy)
		require.NotRegexp(t, `^\[`, err.Error())
	}
	// Scripts match the Pegasus status in front of what the catalog refuses, and only there.
	require.Regexp(t, `^ERR_INVALID_PARAMETERS: shard 1\.0 cannot be split`, errorOf(a.SplitShard(ctx, "users.0", 1)).Error())
	require.NotContains(t, errorOf(a.Shards(ctx, "nosuch")).Error(), "ERR_")
	require.True(t, admin.IsUnknownOutcome(&admin.Refusal{Text: "no answer: " + ops.OutcomeUnknown}))
}

func TestUsersOfARealServer(t *testing.T) {
	a, _ := onMetaServer(t)
	ctx := t.Context()
	require.NoError(t, a.Grant(ctx, "ada", "reader", "users"))
	require.NotEmpty(t, must(a.CreateToken(ctx, "ada")))
	rules := must(a.Rules(ctx))
	require.True(t, rules.May("ada", acl.Read, "users", ""))

	require.ErrorIs(t, a.DropToken(ctx, "ada", ""), client.ErrInvalidArgument, "it would drop all")
	require.ErrorIs(t, a.SetPassword(ctx, "ada", ""), client.ErrInvalidArgument)
	require.NoError(t, a.DropToken(ctx, "ada", rules.Users["ada"].Tokens[0]))
	require.Empty(t, must(a.Rules(ctx)).Users["ada"].Tokens)
	require.NoError(t, a.Revoke(ctx, "ada", "reader", "users"))
	require.False(t, must(a.Rules(ctx)).May("ada", acl.Read, "users", ""))
}

func TestRestoreOnARealServer(t *testing.T) {
	a, m := onMetaServer(t)
	ctx := t.Context()
	id := m.Save(backup.Manifest{Plan: "p", Tables: metatest.SavedTable("users", 1)})
	o := admin.RestoreOptions{From: "file:./", Table: "users"}
	_, err := a.PlanRestore(ctx, o)
	require.ErrorContains(t, err, `table "users" already exists`)
	_, err = a.PlanRestore(ctx, admin.RestoreOptions{From: o.From})
	require.ErrorIs(t, err, client.ErrInvalidArgument, "no table does not mean all")

	o.DryRun = true
	require.ErrorIs(t, a.Restore(ctx, must(a.PlanRestore(ctx, o)), true), client.ErrInvalidArgument)

	o.As, o.DryRun = "copy", false
	p := must(a.PlanRestore(ctx, o))
	require.Equal(t, []admin.RestoredTable{{Name: "copy", SavedAs: "users", Backup: id}}, p.Tables)
	require.NoError(t, a.Restore(ctx, p, true))
	require.NoError(t, a.WaitJob(ctx, admin.JobRestore, "copy"))
	require.ErrorIs(t, a.WaitJob(ctx, admin.JobRestore, "users"), admin.ErrNoJob)
}

func TestErrorsHaveTheirKindAndReason(t *testing.T) {
	a, m := onMetaServer(t)
	ctx := t.Context()
	m.Save(backup.Manifest{Plan: "p", Tables: metatest.SavedTable("users", 1)})
	stale := must(a.PlanRestore(ctx, admin.RestoreOptions{From: "file:./", Table: "users", As: "copy"}))
	m.Create("copy", 1, 2, 3)
	check := func(err, kind error, reason string) {
		t.Helper()
		require.ErrorIs(t, err, kind)
		require.ErrorContains(t, err, reason)
	}
	check(a.Restore(ctx, stale, false), admin.ErrTableExists, "copy")
	check(errOf(a.PlanRestore(ctx, admin.RestoreOptions{From: "file:./", Table: "users"})), admin.ErrTableExists, "already")
	for _, url := range []string{"", "nope:x"} {
		check(errOf(a.StartBackup(ctx, admin.BackupOptions{To: url})), client.ErrInvalidArgument, "s3://")
		check(errOf(a.PlanRestore(ctx, admin.RestoreOptions{From: url, All: true})), client.ErrInvalidArgument, "s3://")
	}
	check(errOf(a.WaitBackup(ctx, "nosuch", "b1")), admin.ErrNoJob, "nosuch")
	must(a.StartBackup(ctx, admin.BackupOptions{To: "file:x"}))
	check(errOf(a.WaitBackup(ctx, "", "another")), admin.ErrNoJob, "another")
	check(errOf(a.WaitDrained(ctx, metatest.Address(1))), admin.ErrNoJob, "not being drained")
	check(a.WaitJob(ctx, admin.JobSplit, "users.0"), admin.ErrNoJob, "no split")
	check(errOf(a.SplitShard(ctx, "no.0", 0)), client.ErrTableNotFound, "no.0")
	check(errOf(a.CancelJob(ctx, admin.JobSplit, "users.7")), client.ErrInvalidArgument, "users.7")
	check(a.AddReplica(ctx, "users.0", metatest.Address(9)), client.ErrInvalidArgument, "no replica server has the address")
	check(errOf(a.CreateTable(ctx, "five", admin.CreateOptions{Replicas: 5})), client.ErrInvalidArgument, "too few replica servers")
	check(&admin.Refusal{Text: "the store is full"}, client.ErrServer, "full")
	m.Silence(3)
	check(a.RemoveReplica(ctx, "users.0", metatest.Address(2)), admin.ErrState, "without a quorum")
}

// replacing is a group in which the table users is dropped and made anew just after one read of the
// catalog, as if that happened between the client's check of the id and its write.
type replacing struct {
	*metatest.Fake
	armed *atomic.Bool
}

func (g replacing) Barrier(ctx context.Context) (*catalog.State, error) {
	state, err := g.Fake.Barrier(ctx)
	if g.armed.CompareAndSwap(true, false) {
		envs := state.TableNamed("users").Envs
		g.Must(&catalog.DropTable{Name: "users", NowUnixSec: 1})
		g.Must(&catalog.CreateTable{Name: "users", Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: 1, Envs: envs, Placement: [][]int64{{1}}})
	}
	return state, err
}

func TestTheServerChecksTheIDWithTheWrite(t *testing.T) {
	a, m := onMetaServer(t)
	ctx, group := t.Context(), replacing{m, new(atomic.Bool)}
	m.Group = group
	sent := map[string]string{setting.DuplicateTo: setting.DuplicationsText([]admin.Destination{{ID: 1, Metas: []string{"far:1"}, Table: "users"}})}
	require.NoError(t, a.SetEnvs(ctx, "users", sent))
	for name, write := range map[string]func(admin.Duplication) error{
		"pause":  func(d admin.Duplication) error { return a.PauseDuplication(ctx, d, true) },
		"remove": func(d admin.Duplication) error { return a.RemoveDuplication(ctx, d) },
		"drop":   func(d admin.Duplication) error { return a.DropTable(ctx, "users", admin.DropOptions{ID: d.Table.ID}) },
	} {
		found := must(a.FindDuplication(ctx, "users", nil, ""))
		group.armed.Store(true)
		require.ErrorIs(t, write(found), client.ErrTableReplaced, name)
		require.Equal(t, sent, must(a.GetTable(ctx, "users")).Envs, name)
	}

	meant := admin.DropOptions{ID: must(a.GetTable(ctx, "users")).ID}
	require.NoError(t, a.DropTable(ctx, "users", meant))
	require.NoError(t, a.DropTable(ctx, "users", meant), "it is gone")
	meant.FailIfMissing = true
	require.ErrorIs(t, a.DropTable(ctx, "users", meant), client.ErrTableNotFound)
}
