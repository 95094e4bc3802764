package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/commands"
)

func TestAuditLogHasNoSecretArguments(t *testing.T) {
	change := acl.Change{Do: acl.DoGrant, User: "bob", Hash: "SECRET"}.Text()
	require.Contains(t, commands.Audited(&admin.Command{Cmd: "access.change", Arguments: []string{change}}), "bob")
	for _, words := range [][]string{
		{"access.change", change}, {"access.change", change[1:]}, {"access.change", change, change}, {"backup.list", "s3://key:SECRET@bucket"},
	} {
		require.NotContains(t, commands.Audited(&admin.Command{Cmd: words[0], Arguments: words[1:]}), "SECRET")
	}
}

func TestOnlyWhoMayGrantBacksUpTheUsers(t *testing.T) {
	for _, tc := range []struct {
		rights       acl.Rights
		tables, want string
	}{
		{acl.Control | acl.Read, "a", `^\d+-\d+-p$`},
		{acl.Control | acl.Read, "", `^error: .*list the tables explicitly`},
		{acl.Control | acl.Read | acl.Grant, "", `^\d+-\d+-p$`},
		{acl.Control | acl.Grant, "", `^error: `},
	} {
		l, text := newLeader(t, 1), new(base.String)
		l.Create("a", 1)
		rules, err := acl.ParseRules(fmt.Sprintf(`{"roles":{"keeper":{"rights":%q}},"users":{"ann":{"grants":[{"tables":"*","role":"keeper"}],"from":["127.0.0.0/8"]}}}`, tc.rights))
		require.NoError(t, err)
		l.Guard = auth.NewGuard(true, func() *acl.Rules { return rules })
		l.Client()(frame.RPCCLICall, &admin.Command{Cmd: "backup.create", Arguments: strings.Fields("p file:./ every=- keep=- " + tc.tables)}, text)
		require.Regexp(t, tc.want, text.V, "%v", tc)
	}
}

func TestSwapNeedsItsRightsOnBothTables(t *testing.T) {
	const all = acl.Create | acl.Drop | acl.Metadata
	for _, tc := range []struct {
		rights  acl.Rights
		tables  string
		allowed bool
	}{
		{all, "a1 a2", true}, {all, "a1 b", false}, {all, "b a1", false},
		{all &^ acl.Create, "a1 a2", false}, {all &^ acl.Drop, "a1 a2", false}, {all &^ acl.Metadata, "a1 a2", false},
	} {
		l, text := newLeader(t, 1), new(base.String)
		rules, err := acl.ParseRules(fmt.Sprintf(`{"roles":{"keeper":{"rights":%q}},"users":{"ann":{"grants":[{"tables":"a*","role":"keeper"}],"from":["127.0.0.0/8"]}}}`, tc.rights))
		require.NoError(t, err)
		l.Guard = auth.NewGuard(true, func() *acl.Rules { return rules })
		for _, command := range []string{"table.swap-plan", "table.swap"} {
			l.Client()(frame.RPCCLICall, &admin.Command{Cmd: command, Arguments: strings.Fields(tc.tables + " 1-2-1")}, text)
			passed := strings.Contains(text.V, "does not exist") // the first check after the rights
			require.Equal(t, tc.allowed, passed, "%v: %s", tc, text.V)
		}
	}
}
