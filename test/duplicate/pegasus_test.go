package duplicate

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// TestToolsOfPegasus: the calls of its tools begin, show, pause and end a duplication.
func TestToolsOfPegasus(t *testing.T) {
	a, b := start(t, 1, 1), start(t, 1, 1)
	call := func(name string, arg, reply frame.Message) {
		t.Helper()
		require.NoError(t, a.admin.Meta(t.Context(), name, arg, reply, true, func() error { return nil }))
	}
	a.set("h", "s", "1", 0)
	added := admin.NewDuplicationAddResponse()
	call(frame.RPCAddDuplication, &admin.DuplicationAddRequest{AppName: table, RemoteClusterName: "there"}, added)
	require.Equal(t, code.InvalidParameters, added.Err.Code())
	for _, want := range []code.Code{code.OK, code.DupExist} { // asked again it is the same one
		added = admin.NewDuplicationAddResponse()
		call(frame.RPCAddDuplication, &admin.DuplicationAddRequest{AppName: table, RemoteClusterName: strings.Join(b.Metas(), ",")}, added)
		require.Equal(t, want, added.Err.Code(), added.GetHint())
	}
	require.Len(t, equal(t, a, b), 1)

	list := func() []*admin.DuplicationEntry {
		reply := admin.NewDuplicationQueryResponse()
		call(frame.RPCQueryDuplication, &admin.DuplicationQueryRequest{AppName: table}, reply)
		require.Equal(t, code.OK, reply.Err.Code())
		return reply.EntryList
	}
	change := func(s admin.DuplicationStatus) {
		reply := admin.NewDuplicationModifyResponse()
		call(frame.RPCModifyDuplication, &admin.DuplicationModifyRequest{AppName: table, Dupid: added.Dupid, Status: &s}, reply)
		require.Equal(t, code.OK, reply.Err.Code())
	}
	require.Len(t, list(), 1)
	require.Equal(t, added.Dupid, list()[0].Dupid)
	listed := admin.NewDuplicationListResponse()
	call(frame.RPCListDuplication, &admin.DuplicationListRequest{MatchType: admin.PatternMatchType_PMT_MATCH_ALL}, listed)
	require.Equal(t, list()[0], listed.AppStates[table].Duplications[added.Dupid])
	change(admin.DuplicationStatus_DS_PAUSE)
	require.Equal(t, admin.DuplicationStatus_DS_PAUSE, list()[0].Status)
	change(admin.DuplicationStatus_DS_LOG)
	a.set("h", "s", "2", 0)
	require.Equal(t, "2", equal(t, a, b)[`"h" "s"`].value)
	change(admin.DuplicationStatus_DS_REMOVED)
	require.Empty(t, list())
}
