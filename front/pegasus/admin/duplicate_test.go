package admin

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

func TestRepeatedKeyDoesNotBypassTheCheckOfTheModel(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	l.Must(&catalog.UpdateEnvs{Name: "a", Op: catalog.EnvSet, Keys: []string{setting.ModelName}, Values: []string{"bins"}})
	require.Equal(t, code.InvalidParameters, codeOf(handle(l.Context(), l, l.updateEnvs, &admin.ConfigurationUpdateAppEnvRequest{
		AppName: "a", Op: admin.AppEnvOperation_APP_ENV_OP_SET, Keys: []string{setting.DuplicateTo, setting.DuplicateTo},
		Values: []string{`[{"id":1,"metas":["a:1"],"table":"t"}]`, `[{"id":1,"metas":["a:1"],"table":"t","pegasus_id":2}]`},
	})))
}

func (l *leader) addDup(table, remote, as string) *admin.DuplicationAddResponse {
	r, err := handle(l.Context(), l, l.addDuplication, &admin.DuplicationAddRequest{AppName: table, RemoteClusterName: remote, RemoteAppName: &as})
	require.NoError(l.T, err)
	return r
}

func (l *leader) setDup(table string, id int32, to admin.DuplicationStatus) code.Code {
	return codeOf(handle(l.Context(), l, l.modifyDuplication, &admin.DuplicationModifyRequest{AppName: table, Dupid: id, Status: &to}))
}

func (l *leader) dups(table string) map[int32]admin.DuplicationStatus {
	r, err := handle(l.Context(), l, l.queryDuplication, &admin.DuplicationQueryRequest{AppName: table})
	require.NoError(l.T, err)
	all := map[int32]admin.DuplicationStatus{}
	for _, e := range r.EntryList {
		all[e.Dupid] = e.Status
	}
	return all
}

func TestDuplicationsAgainstAModel(t *testing.T) {
	const running, paused, removed = admin.DuplicationStatus_DS_LOG, admin.DuplicationStatus_DS_PAUSE, admin.DuplicationStatus_DS_REMOVED
	l, r := newLeader(t, 1), rand.New(rand.NewPCG(1, 1))
	l.Create("a", 1)
	ids, want := map[string]int32{}, map[int32]admin.DuplicationStatus{}
	for range 150 {
		remote := []string{"x:1", "y:1,y:2", "z:1"}[r.IntN(3)]
		id, adds, to := ids[remote], r.IntN(3) == 0, []admin.DuplicationStatus{running, paused, removed}[r.IntN(3)]
		switch _, exists := want[id]; {
		case adds && exists:
			again := l.addDup("a", remote, "a")
			require.Equal(t, []any{code.DupExist, id}, []any{again.Err.Code(), again.Dupid})
		case adds:
			added := l.addDup("a", remote, "")
			require.Positive(t, added.Dupid)
			ids[remote], want[added.Dupid] = added.Dupid, running
		case !exists:
			require.Equal(t, code.ObjectNotFound, l.setDup("a", id, to))
		default:
			require.Equal(t, code.OK, l.setDup("a", id, to))
			if want[id] = to; to == removed {
				delete(want, id)
			}
		}
		require.Equal(t, want, l.dups("a"))
		require.Equal(t, len(want) > 0, appInfo(l.Catalog.Table(1)).Duplicating)
	}
}

func TestDuplicationRequestsThatAreRefused(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	id := l.addDup("a", "x:1", "").Dupid
	before := l.Catalog.Edited
	require.Equal(t, code.AppNotExist, l.addDup("b", "x:1", "").Err.Code())
	require.Equal(t, code.AppNotExist, l.setDup("b", id, admin.DuplicationStatus_DS_PAUSE))
	require.Equal(t, code.AppNotExist, codeOf(handle(l.Context(), l, l.queryDuplication, &admin.DuplicationQueryRequest{AppName: "b"})))
	require.Equal(t, code.InvalidParameters, l.setDup("a", id, admin.DuplicationStatus_DS_INIT))
	for _, remote := range []string{"", "onebox2", "x:1,y"} {
		require.Contains(t, l.addDup("a", remote, "").GetHint(), "by the addresses of its meta servers")
	}
	require.Equal(t, before, l.Catalog.Edited)
}

func TestListOfDuplicationsLeavesOutOtherTables(t *testing.T) {
	l, ids := newLeader(t, 1), map[string]int32{}
	for _, name := range []string{"a_sends", "a_dropped", "b_sends"} {
		l.Create(name, 1)
		ids[name] = l.addDup(name, "x:1,x:2", "copy_"+name).Dupid
	}
	l.Create("a_plain", 1)
	l.Must(&catalog.DropTable{Name: "a_dropped"})
	r, err := handle(l.Context(), l, l.listDuplications, &admin.DuplicationListRequest{AppNamePattern: "a_", MatchType: admin.PatternMatchType_PMT_MATCH_PREFIX})
	require.NoError(t, err)
	require.Len(t, r.AppStates, 1)
	e := r.AppStates["a_sends"].Duplications[ids["a_sends"]]
	require.Equal(t, []string{"x:1,x:2", "copy_a_sends"}, []string{e.Remote, *e.RemoteAppName})
	require.Equal(t, code.NotImplemented, codeOf(handle(l.Context(), l, l.listDuplications, &admin.DuplicationListRequest{MatchType: admin.PatternMatchType_PMT_MATCH_REGEX})))
}

func TestConcurrentChangeOfDuplicationsIsBusy(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	id := l.addDup("a", "x:1", "").Dupid
	one := l.Catalog
	l.addDup("a", "y:1", "")
	both := l.Catalog
	l.Catalog = one
	l.BeforeNextProposal(func() { l.Catalog = both })
	require.Equal(t, code.Busy, l.setDup("a", id, admin.DuplicationStatus_DS_REMOVED))
	require.Len(t, l.dups("a"), 2)
}

func TestTableIsNotDuplicatedToItself(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	for _, as := range []string{"", "a"} {
		require.Contains(t, l.addDup("a", "x:1,"+l.Address(1), as).GetHint(), "cannot be duplicated to itself")
	}
	require.Empty(t, l.Proposed)
	require.Equal(t, code.OK, l.addDup("a", l.Address(1), "b").Err.Code())
}

// There are three ways to give a table a duplication, and none may pass the check of its model.
func TestOrderedTableIsNotDuplicatedByAnyRequest(t *testing.T) {
	const to = `[{"id":1,"metas":["x:1"],"table":"a"}]`
	l, o := newLeader(t, 1), options(1, false)
	o.Envs = map[string]string{setting.ModelName: "ordered", setting.DuplicateTo: to}
	require.Equal(t, code.InvalidParameters, l.createAsked(o))

	delete(o.Envs, setting.DuplicateTo)
	require.Equal(t, code.OK, l.createAsked(o))
	require.Equal(t, code.InvalidParameters, l.addDup("a", "x:1", "").Err.Code())
	require.Equal(t, code.InvalidParameters, codeOf(handle(l.Context(), l, l.updateEnvs, &admin.ConfigurationUpdateAppEnvRequest{
		AppName: "a", Op: admin.AppEnvOperation_APP_ENV_OP_SET, Keys: []string{setting.DuplicateTo}, Values: []string{to},
	})))
	require.Empty(t, l.dups("a"))
}

// The shell sets options that the tools of Pegasus do not know, and ids wider than theirs. A new id
// would make it another duplication.
func TestToolsLeaveTheRestOfADuplicationAlone(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	l.setEnv("a", setting.DuplicateTo, fmt.Sprintf(`[{"id":%d,"metas":["x:1"],"table":"t","pegasus_id":2}]`, 1<<40|1<<31|7))
	stored := func() setting.Duplication {
		all, err := api.Duplications(l.Catalog.TableNamed("a"))
		require.NoError(t, err)
		return all[0]
	}
	want := stored()
	want.Paused = true

	require.Equal(t, code.OK, l.setDup("a", 7, admin.DuplicationStatus_DS_PAUSE))
	require.Equal(t, want, stored())
	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.modifyDuplication, &admin.DuplicationModifyRequest{AppName: "a", Dupid: 7})))
	require.Equal(t, want, stored(), "a request about the fail mode does not resume it")
}
