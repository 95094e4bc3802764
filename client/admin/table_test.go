package admin_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
)

// exchange has the next call of a name answered with reply, runs call, and returns the argument that was sent.
func exchange[A any, P interface {
	*A
	frame.Message
}](t *testing.T, c *fakekv.Cluster, rpc string, reply frame.Message, call func() error) P {
	t.Helper()
	arg := P(new(A))
	rule := c.Script(fakekv.Match{RPC: rpc}, 1, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		assert.NoError(t, frame.Decode(args, arg))
		return reply
	}})
	require.NoError(t, call())
	require.Equal(t, 1, rule.Hits(), rpc)
	return arg
}

var success = base.ErrorCodeOf(code.OK)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestNumbersOfPartitionsThatAreAskedFor(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		for _, tc := range []struct {
			model            string
			partitions, sent int // 0 = refused
		}{
			{"", 0, 256}, {"", 2, 2}, {"", 1 << 20, 1 << 20}, {"ordered", 1, 1}, {"bins", 1, 1},
			{"records", 1, 0}, {"", 1 << 21, 0}, {"", 1 << 32, 0}, {"", -2, 0}, {"ordered", 6, 0},
		} {
			create := func() error {
				return errOf(a.CreateTable(t.Context(), "new", admin.CreateOptions{Partitions: tc.partitions, Envs: map[string]string{setting.ModelName: tc.model}}))
			}
			if tc.sent == 0 {
				require.ErrorContains(t, create(), "power of two", "%+v", tc)
				continue
			}
			q := exchange[wire.ConfigurationCreateAppRequest](t, c, frame.RPCCreateApp, &wire.ConfigurationCreateAppResponse{Err: success}, create)
			require.EqualValues(t, tc.sent, q.Options.PartitionCount)
		}
	})
}

func TestModelOfANewTable(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		o := admin.CreateOptions{Model: "ordered", Partitions: 1, Envs: map[string]string{"default_ttl": "60"}}
		create := func() error { return errOf(a.CreateTable(t.Context(), "new", o)) }
		q := exchange[wire.ConfigurationCreateAppRequest](t, c, frame.RPCCreateApp, &wire.ConfigurationCreateAppResponse{Err: success}, create)
		require.Equal(t, map[string]string{"default_ttl": "60", setting.ModelName: "ordered"}, q.Options.Envs)
		require.Len(t, o.Envs, 1, "the caller's map is not changed")

		o.Envs[setting.ModelName] = "bins"
		require.ErrorIs(t, create(), client.ErrInvalidArgument)
	})
}

func TestRefusedCreateIsExplainedOnlyByATableThatExists(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		refusal := &wire.ConfigurationCreateAppResponse{Err: base.ErrorCodeOf(code.InvalidParameters), HintMessage: new("too few nodes")}
		c.Script(fakekv.Match{RPC: frame.RPCCreateApp}, 0, fakekv.Action{Reply: refusal})
		require.Regexp(t, "^create-table new: invalid argument.*too few nodes$", errOf(a.CreateTable(t.Context(), "new", admin.CreateOptions{})))
		require.NoError(t, a.SetEnvs(t.Context(), "temp", map[string]string{"changes.keep": "60"}))
		for _, o := range []admin.CreateOptions{{}, {Partitions: 2, Model: "records"}, {Envs: map[string]string{"changes.keep": "60", "default_ttl": "0", "replica.max_value_size": "1MB"}}} {
			id, err := a.CreateTable(t.Context(), "temp", o)
			require.NoError(t, err, "only what is given is compared")
			require.EqualValues(t, 1, id)
		}
		require.ErrorIs(t, errOf(a.CreateTable(t.Context(), "temp", admin.CreateOptions{FailIfExists: true})), admin.ErrTableExists)
		longer := admin.CreateOptions{Envs: map[string]string{"changes.keep": "90"}}
		require.ErrorContains(t, errOf(a.CreateTable(t.Context(), "temp", longer)), `exists with changes.keep="60" instead of "90"`)
		ordered := admin.CreateOptions{Partitions: 2, Envs: map[string]string{"storage.model": "ordered"}}
		require.ErrorContains(t, errOf(a.CreateTable(t.Context(), "temp", ordered)), "the model records, which cannot be changed to ordered")
	})
}

// To servers 0 seconds are their default of a week.
func TestReserveOfADropRoundsUp(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		for reserve, want := range map[time.Duration]int64{0: 0, 1: 1, time.Hour: 3600, time.Hour + time.Millisecond: 3601} {
			q := exchange[wire.ConfigurationDropAppRequest](t, c, frame.RPCDropApp, nil, func() error {
				return a.DropTable(t.Context(), "temp", admin.DropOptions{Reserve: reserve})
			})
			require.Equal(t, want, q.Options.GetReserveSeconds())
		}
		require.ErrorIs(t, errOf(a.GetTable(t.Context(), "temp")), client.ErrTableNotFound, "though it can be recalled")
	})
}

func TestReplaceEnvNamesTheOldValue(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		for _, tc := range [][3]string{{"", "1", `APP_ENV_OP_SET [""] ["1"]`}, {"1", "", `APP_ENV_OP_DEL ["1"] []`}} {
			q := exchange[wire.ConfigurationUpdateAppEnvRequest](t, c, frame.RPCUpdateAppEnv, nil, func() error {
				return a.ReplaceEnv(t.Context(), "temp", "default_ttl", tc[0], tc[1])
			})
			require.Equal(t, tc[2], fmt.Sprintf("%v %q %q", q.Op, q.Were, q.Values))
		}
	})
}

func TestTablesComeByID(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		c.Script(fakekv.Match{RPC: frame.RPCListApps}, 0, fakekv.Action{Reply: &wire.ConfigurationListAppsResponse{Err: success, Infos: []*wire.AppInfo{
			{AppID: 5, Status: wire.AppStatus_AS_DROPPED, CreateSecond: 10, DropSecond: 20, ExpireSecond: 30},
			{AppID: 2, Status: wire.AppStatus_AS_CREATING}, {AppID: 1, Status: wire.AppStatus_AS_AVAILABLE},
			{AppID: 4, Status: wire.AppStatus_AS_RECALLING}, {AppID: 3, Status: wire.AppStatus_AS_DROPPING},
		}}})
		tables := must(a.ListTables(t.Context(), admin.StatusUnknown))
		for i, want := range []string{"available", "creating", "dropping", "recalling", "dropped"} {
			require.Equal(t, want, tables[i].Status.String())
		}
		require.Equal(t, []int64{10, 20, 30}, []int64{tables[4].Created.Unix(), tables[4].Dropped.Unix(), tables[4].Purged.Unix()})
		require.Zero(t, tables[0].Dropped, "not 1970")
	})
}

func TestServingNeedsLeadersAndReadyNeedsReplicas(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		must(a.SetReplicaCount(t.Context(), "temp", 5))
		c.SetLeader("temp", 1, -1)
		start := time.Now()
		time.AfterFunc(time.Second, func() { c.SetLeader("temp", 1, 0) })
		require.NoError(t, a.WaitServing(t.Context(), "temp"))
		require.InDelta(t, 1, time.Since(start).Seconds(), 0.11)

		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(1050*time.Millisecond, cancel)
		require.ErrorIs(t, a.WaitReady(ctx, "temp"), client.ErrCanceled)
	})
}

func TestFieldsOfADroppedTable(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		info := &wire.AppInfo{
			AppID: 3, AppName: "old", Status: wire.AppStatus_AS_DROPPED, PartitionCount: 8, MaxReplicaCount: 5,
			Envs: map[string]string{"k": "v"}, CreateSecond: -1, DropSecond: 200, ExpireSecond: 300,
		}
		var got []admin.Table
		q := exchange[wire.ConfigurationListAppsRequest](t, c, frame.RPCListApps, &wire.ConfigurationListAppsResponse{Err: success, Infos: []*wire.AppInfo{info}}, func() (err error) {
			got, err = a.ListTables(t.Context(), admin.StatusDropped)
			return err
		})
		require.Equal(t, wire.AppStatus_AS_DROPPED, q.Status)
		require.Equal(t, []admin.Table{{
			ID: 3, Name: "old", Status: admin.StatusDropped, Partitions: 8, Replicas: 5, Envs: info.Envs,
			Dropped: time.Unix(200, 0), Purged: time.Unix(300, 0),
		}}, got)
	})
}

func TestStatesAndLevelsHaveTheNumbersOfTheProtocol(t *testing.T) {
	for _, s := range []admin.Status{admin.StatusAvailable, admin.StatusCreating, admin.StatusDropping, admin.StatusDropped, admin.StatusRecalling} {
		require.Equal(t, wire.AppStatus(s).String(), "AS_"+strings.ToUpper(s.String()))
	}
	for _, name := range []string{"stopped", "blind", "freezed", "steady", "lively"} {
		require.Equal(t, "fl_"+name, wire.MetaFunctionLevel(must(admin.ParseLevel(name))).String())
	}
	require.Equal(t, "unknown level(7)", fmt.Sprint(admin.Status(99), admin.Level(7)))
}

// Each query is bounded by the client's timeout of five seconds, and the waiting is not.
func TestWaitReadyOutlastsALongElection(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		election := c.Script(fakekv.Match{RPC: frame.RPCQueryConfig}, 0, fakekv.Action{Error: "ERR_SERVICE_NOT_ACTIVE"})
		time.AfterFunc(12*time.Second, election.Remove)
		require.NoError(t, a.WaitReady(t.Context(), "temp"))
	})
}
