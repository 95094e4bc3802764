package peer

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// answering returns Peers whose second meta server gives one reply, while the first is down. asked lists
// the servers that were called.
func answering[R any](reply *R) (p *Peers, asked *[]string) {
	asked = new([]string)
	return &Peers{
		metas: func() []string { return []string{"down", "up"} },
		call: func(_ context.Context, addr, _ string, _, result frame.Message) error {
			if *asked = append(*asked, addr); addr == "down" {
				return errors.New("connection refused")
			}
			*any(result).(*R) = *reply
			return nil
		},
	}, asked
}

func TestTablesComeFromTheMetaServerThatAnsweredLast(t *testing.T) {
	p, asked := answering(&admin.ConfigurationListAppsResponse{Err: base.ErrorCodeOf(code.OK), Infos: []*admin.AppInfo{
		{AppID: 7, AppName: "t", Envs: map[string]string{setting.ModelName: "ordered"}},
	}})
	for range 2 {
		tables, err := p.Tables()
		require.NoError(t, err)
		require.Equal(t, []any{int32(7), "t", setting.ModelOrdered}, []any{tables[0].ID, tables[0].Name, tables[0].Settings.Model})
	}
	require.Equal(t, []string{"down", "up", "up"}, *asked)
}

func TestHostNamesArePreferredToNumbers(t *testing.T) {
	number, name := new(base.RPCAddressOf(netip.MustParseAddrPort("10.0.0.1:1"))), &base.HostPort{Host: "db", Port: 1, Kind: base.HostPortSingle}
	p, _ := answering(&admin.QueryCfgResponse{Err: base.ErrorCodeOf(code.OK), PartitionCount: 3, Partitions: []*admin.PartitionConfiguration{
		{Pid: &base.Gpid{PartitionIndex: 1}, Primary: number},
		{Pid: &base.Gpid{}, Primary: number, HpPrimary: name, Secondaries: []*base.RPCAddress{number, number}, HpSecondaries: []*base.HostPort{name}},
		{Primary: number}, {Pid: &base.Gpid{PartitionIndex: 3}}, {Pid: &base.Gpid{PartitionIndex: -1}}, // these name no partition
	}, ReleaseLevel: new(int32(release.Minimum))})
	r, err := p.Routes("t")
	require.NoError(t, err)
	require.Equal(t, []string{"db:1", "10.0.0.1:1", ""}, r.Leaders)
	require.Equal(t, [][]string{{"db:1", "10.0.0.1:1"}, nil, nil}, r.Followers)
}

func TestNoRoutesBelowTheMinimumLevel(t *testing.T) {
	for _, level := range []*int32{nil, new(int32(release.Minimum - 1))} {
		p, _ := answering(&admin.QueryCfgResponse{Err: base.ErrorCodeOf(code.OK), ReleaseLevel: level})
		_, err := p.Routes("t")
		require.ErrorIs(t, err, kv.ErrBusy)
	}
}

func TestOnlyAMissingTableIsCalledSo(t *testing.T) {
	for c, missing := range map[code.Code]bool{code.ObjectNotFound: true, code.BusyCreating: false} {
		p, _ := answering(&admin.QueryCfgResponse{Err: base.ErrorCodeOf(c)})
		_, err := p.Routes("t")
		require.Error(t, err)
		require.Equal(t, missing, errors.Is(err, route.ErrNoTable), "clients take that for final")
	}
}
