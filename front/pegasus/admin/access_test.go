package admin

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/test/metatest"
)

// guard turns access control on, and makes all callers from loopback a user with one grant.
func (l *leader) guard(role, tables string) {
	rules, err := acl.ParseRules(fmt.Sprintf(`{"users":{"ann":{"grants":[{"tables":%q,"role":%q}],"from":["127.0.0.0/8"]}}}`, tables, role))
	require.NoError(l.T, err)
	l.Guard = auth.NewGuard(true, func() *acl.Rules { return rules })
}

func TestRightsOnATableAreNoneOnTheCluster(t *testing.T) {
	l := newLeader(t, 0)
	l.guard("admin", "a")
	who := l.Guard.Connected(from{ip: "127.0.0.1"})
	require.NoError(t, l.refusal(who, needs.Calls[frame.RPCListApps], &admin.ConfigurationListAppsRequest{}))
	require.Error(t, l.refusal(who, needs.Calls[frame.RPCStartBulkLoad], &admin.StartBulkLoadRequest{AppName: "a"}))
}

func TestDenialIsFinalOnlyWhileALeaderIsKnown(t *testing.T) {
	l := newLeader(t, 0)
	require.Equal(t, code.ACLDeny, l.denial())
	l.Leads, l.Elsewhere = false, 2
	require.Equal(t, code.ACLDeny, l.denial())
	l.Elsewhere = 0
	require.Equal(t, code.ServiceNotActive, l.denial(), "its rules may be old")
}

func TestRefusedCallsAreAuditedAndNotExecuted(t *testing.T) {
	l, records := newLeader(t, 1), make(chan auth.Event, 9)
	l.Create("a", 1)
	l.guard("reader", "a")
	l.Guard.Record = func(e auth.Event) { records <- e }
	call := l.Client()

	dropped, text := admin.NewConfigurationDropAppResponse(), new(base.String)
	call(frame.RPCDropApp, &admin.ConfigurationDropAppRequest{AppName: "a", Options: &admin.DropAppOptions{}}, dropped)
	require.Equal(t, code.ACLDeny, dropped.Err.Code())
	call(frame.RPCCLICall, &admin.Command{Cmd: "node.drain", Arguments: []string{metatest.Address(1)}}, text)
	require.Regexp(t, "^error: ", text.V)
	call(frame.RPCCLICall, &admin.Command{Cmd: "console.hides-contents"}, text)
	require.Equal(t, "false", text.V, "the console asks for readers of single tables")
	call(frame.RPCCLICall, &admin.Command{Cmd: "whoami"}, text)
	require.Contains(t, text.V, `"user":"ann"`)

	require.Empty(t, l.Proposed)
	require.Len(t, records, 2)
	for _, want := range []string{frame.RPCDropApp, "node.drain"} {
		e := <-records
		require.Equal(t, []any{want, "ann", true}, []any{e.Call, e.User, e.Refused()})
	}
}

func TestRecoveryIsDeniedBeforeItIsRefused(t *testing.T) {
	for role, want := range map[string]code.Code{"reader": code.ACLDeny, "admin": code.ServiceAlreadyRunning} {
		l, r := newLeader(t, 0), admin.NewConfigurationRecoveryResponse()
		l.guard(role, "*")
		l.Client()(frame.RPCStartRecovery, &metatest.Nothing{}, r)
		require.Equal(t, want, r.Err.Code())
	}
}

// The leader answers a forwarded request with all tables, since it does not know the client.
func TestFollowerHidesTablesInTheAnswerOfTheLeader(t *testing.T) {
	l, r := newLeader(t, 0), admin.NewConfigurationListAppsResponse()
	l.Leads, l.Elsewhere = false, 2
	l.guard("reader", "own")
	l.Answer = func(_, _ string, _, result frame.Message) error {
		all := result.(*admin.ConfigurationListAppsResponse)
		all.Err, all.Infos = base.ErrorCodeOf(code.OK), []*admin.AppInfo{{AppName: "secret"}, {AppName: "own"}}
		return nil
	}

	l.Client()(frame.RPCListApps, &metatest.Nothing{}, r)
	require.Len(t, r.Infos, 1)
	require.Equal(t, "own", r.Infos[0].AppName)
}

// A forwarded request skips the check of rights and names its own actor. Not even an administrator
// may send one.
func TestClientCannotPoseAsAForwardingServer(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	l.guard("admin", "*")
	call := l.Dial()

	require.Error(t, call(frame.RPCRenameApp+dispatch.Forwarded, &admin.ConfigurationRenameAppRequest{OldAppName: "a", NewAppName_: "b"}, &metatest.Nothing{}))
	require.Error(t, call(frame.RPCCLICall+dispatch.Forwarded, &admin.Command{Cmd: "node.drain", Arguments: []string{metatest.Address(1)}}, new(base.String)))
	require.Empty(t, l.Proposed)
}

// The audit log tells a change that was made from one that was allowed but failed.
func TestAuditLogHasTheOutcomeOfAllowedChanges(t *testing.T) {
	l, records := newLeader(t, 1), make(chan auth.Event, 1)
	l.Create("a", 1)
	l.guard("admin", "*")
	l.Guard.Record = func(e auth.Event) { records <- e }
	call := l.Client()
	recorded := func(name string, q, r frame.Message) auth.Event {
		call(name, q, r)
		require.Len(t, records, 1, "it is written before the answer is sent")
		return <-records
	}
	rename := &admin.ConfigurationRenameAppRequest{OldAppName: "a", NewAppName_: "b"}

	made := recorded(frame.RPCRenameApp, rename, &metatest.Nothing{})
	require.NoError(t, made.Err)
	require.Equal(t, "a,b", made.Table)

	again := recorded(frame.RPCRenameApp, rename, &metatest.Nothing{})
	require.Equal(t, code.AppNotExist, code.Of(again.Err))

	command := recorded(frame.RPCCLICall, &admin.Command{Cmd: "node.drain"}, new(base.String))
	require.Error(t, command.Err)
	require.False(t, command.Refused())
}
