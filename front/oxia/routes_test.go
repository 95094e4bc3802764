package oxia

import (
	"context"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
)

// fakeMetas are two meta servers with ordered tables of one partition.
type fakeMetas struct {
	Caller
	mu         sync.Mutex
	tables     map[string]int32
	silent     map[string]bool
	noMajority bool
	calls      int
}

func (m *fakeMetas) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *fakeMetas) Call(ctx context.Context, addr, name string, arg, result frame.Message) error {
	m.mu.Lock()
	if m.calls++; m.silent[addr] || m.noMajority && name == frame.RPCListApps {
		m.mu.Unlock()
		<-ctx.Done()
		return ctx.Err()
	}
	defer m.mu.Unlock()
	switch resp := result.(type) {
	case *admin.ConfigurationListAppsResponse:
		resp.Err = base.ErrorCodeOf(code.OK)
		for name, id := range m.tables {
			resp.Infos = append(resp.Infos, &admin.AppInfo{AppID: id, AppName: name, Envs: map[string]string{setting.ModelName: "ordered"}})
		}
	case *admin.QueryCfgResponse:
		resp.Err, resp.PartitionCount = base.ErrorCodeOf(code.OK), 1
		if resp.AppID = m.tables[arg.(*admin.QueryCfgRequest).AppName]; resp.AppID == 0 {
			resp.Err = base.ErrorCodeOf(code.ObjectNotFound)
		}
	}
	return nil
}

// withRoutes runs a test on a fake clock. There is the table a, with the number 1.
func withRoutes(t *testing.T, test func(*testing.T, *routes, *fakeMetas)) {
	synctest.Test(t, func(t *testing.T) {
		m := &fakeMetas{tables: map[string]int32{"a": 1}, silent: map[string]bool{}}
		r := newRoutes(Options{Pool: m, KnownMetas: func() []string { return []string{"m1", "m2"} }})
		r.local = func() []gate.Table { return nil }
		r.replicated = func(int32) *gate.Description { return nil }
		test(t, r, m)
		time.Sleep(time.Minute) // fetches end
	})
}

func requireTable(t *testing.T, r *routes, name string, want int32) {
	t.Helper()
	n, err := r.byName(t.Context(), name, 0)
	if want == 0 {
		require.ErrorIs(t, err, errNoNamespace)
	}
	require.Equal(t, want, n.table, "%v", err)
	time.Sleep(time.Millisecond)
}

func TestRoutesFollowTheCatalog(t *testing.T) {
	withRoutes(t, func(t *testing.T, r *routes, m *fakeMetas) {
		for _, tables := range []map[string]int32{
			{"a": 1},
			{"a": 1, "b": 2}, // created
			{"a": 2, "b": 1}, // swapped
			{"b": 2},         // dropped and renamed
			{"b": 3},         // dropped and created
		} {
			m.change(func() { m.tables = tables })
			requireTable(t, r, "a", tables["a"])
			requireTable(t, r, "b", tables["b"])
		}
	})
}

func TestRequestsDoNotWaitForSilentMetas(t *testing.T) {
	withRoutes(t, func(t *testing.T, r *routes, m *fakeMetas) {
		requireTable(t, r, "a", 1)
		m.change(func() { m.silent["m1"], m.silent["m2"] = true, true })
		for range 20 {
			time.Sleep(time.Second)
			begin := time.Now()
			_, err := r.byShard(t.Context(), shardOf(1, 0))
			require.NoError(t, err)
			require.Zero(t, time.Since(begin))
		}
		_, err := r.byName(t.Context(), "b", 0)
		require.ErrorIs(t, err, errNoMeta, "that there is none is not known")
	})
}

func TestSilentMetaIsAskedOnce(t *testing.T) {
	withRoutes(t, func(t *testing.T, r *routes, m *fakeMetas) {
		m.silent["m1"] = true
		begin := time.Now()
		for range 5 {
			requireTable(t, r, "a", 1)
		}
		require.Less(t, time.Since(begin), 2*metaTimeout)
	})
}

func TestRoutesWithoutMajorityOfMetas(t *testing.T) {
	withRoutes(t, func(t *testing.T, r *routes, m *fakeMetas) {
		m.noMajority, r.local = true, func() []gate.Table { return []gate.Table{{ID: 1, Name: "a"}} }
		r.replicated = func(int32) *gate.Description { return &gate.Description{Name: "a"} }
		requireTable(t, r, "a", 1)
	})
}

func TestMadeUpShardsCostLittle(t *testing.T) {
	withRoutes(t, func(t *testing.T, r *routes, m *fakeMetas) {
		var wg sync.WaitGroup
		for i := range int32(100) {
			wg.Go(func() { _, _ = r.byShard(t.Context(), shardOf(2+i, 0)) })
		}
		wg.Wait()
		require.Empty(t, r.tables)
		require.Equal(t, 1, m.calls)
		_, err := r.byShard(t.Context(), shardOf(1, 7))
		require.ErrorIs(t, err, errNoNamespace)
	})
}

func TestCancelledRequestSpoilsNoOther(t *testing.T) {
	withRoutes(t, func(t *testing.T, r *routes, m *fakeMetas) {
		m.silent["m1"] = true
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_, err := r.byName(ctx, "a", routeLife)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		requireTable(t, r, "a", 1)
	})
}

// answering is a meta server that always describes a table in the same way.
type answering struct {
	Caller
	config admin.QueryCfgResponse
}

func (a answering) Call(_ context.Context, _, _ string, _, result frame.Message) error {
	*result.(*admin.QueryCfgResponse) = a.config
	return nil
}

func TestHostNamesArePreferredToNumbers(t *testing.T) {
	number, name := new(base.RPCAddressOf(netip.MustParseAddrPort("10.0.0.1:1"))), &base.HostPort{Host: "db", Port: 1, Kind: base.HostPortSingle}
	meta := answering{config: admin.QueryCfgResponse{Err: base.ErrorCodeOf(code.OK), PartitionCount: 3, Partitions: []*admin.PartitionConfiguration{
		{Pid: &base.Gpid{PartitionIndex: 1}, Primary: number},
		{Pid: &base.Gpid{}, Primary: number, HpPrimary: name, Secondaries: []*base.RPCAddress{number, number}, HpSecondaries: []*base.HostPort{name}},
		{Primary: number}, {Pid: &base.Gpid{PartitionIndex: 3}}, {Pid: &base.Gpid{PartitionIndex: -1}}, // these name no partition
	}}}
	n, err := newRoutes(Options{Pool: meta, KnownMetas: func() []string { return []string{"m"} }}).query("t")
	require.NoError(t, err)
	require.Equal(t, []string{"db:1", "10.0.0.1:1", ""}, n.leaders)
	require.Equal(t, [][]string{{"db:1", "10.0.0.1:1"}, nil, nil}, n.others)

	meta.config.Err = base.ErrorCodeOf(code.BusyCreating)
	_, err = newRoutes(Options{Pool: meta, KnownMetas: func() []string { return []string{"m"} }}).query("t")
	require.ErrorIs(t, err, errNoMeta, "clients would take errNoNamespace for final")
}

func TestRouteOfADroppedTableIsForgotten(t *testing.T) {
	withRoutes(t, func(t *testing.T, r *routes, m *fakeMetas) {
		requireTable(t, r, "a", 1)
		m.change(func() { m.tables["a"] = 2 })
		time.Sleep(idleAge)
		require.ErrorIs(t, errorOf(r.byShard(t.Context(), shardOf(1, 0))), errNoNamespace, "its heir has other shards")
		require.Empty(t, r.tables)
	})
}

func TestReplicaIsRoutedToWithoutEverHearingFromTheMetas(t *testing.T) {
	withRoutes(t, func(t *testing.T, r *routes, m *fakeMetas) {
		m.silent["m1"], m.silent["m2"] = true, true
		r.replicated = func(int32) *gate.Description {
			return &gate.Description{Name: "a", PartitionCount: 2, Settings: setting.Values{Model: setting.ModelOrdered}}
		}
		begin := time.Now()
		n, err := r.byShard(t.Context(), shardOf(1, 1))
		require.NoError(t, err)
		require.Zero(t, time.Since(begin))
		require.Equal(t, "a", n.name)
		require.ErrorIs(t, errorOf(r.byShard(t.Context(), shardOf(1, 2))), errNoNamespace)
	})
}
