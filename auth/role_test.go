package auth

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
)

func guardOf(r **acl.Rules) *Guard { return NewGuard(true, func() *acl.Rules { return *r }) }

func changed(t testing.TB, r **acl.Rules, c acl.Change) {
	next, err := (*r).With(c)
	require.NoError(t, err)
	*r = next
}

func TestParts(t *testing.T) {
	r := with(t,
		acl.Change{Do: acl.DoGrant, User: "ada", Role: "reader", Tables: "shop", Part: "eu:*"},
		acl.Change{Do: acl.DoGrant, User: "ada", Role: "write", Tables: "shop", Part: "eu:de*"},
		acl.Change{Do: acl.DoGrant, User: "ada", Role: "admin", Tables: "*", Part: "own"},
		acl.Change{Do: acl.DoCreateRole, Role: "app", Privileges: []acl.Privilege{{Name: "read", Tables: "shop", Part: "carts"}, {Name: "write", Tables: "*"}, {Name: "read", Tables: "logs"}}},
		acl.Change{Do: acl.DoGrant, User: "bob", Role: "app", Tables: "sh*"})
	for _, tc := range []struct {
		user, table, part string
		want              acl.Rights
		may               bool
	}{
		{"ada", "shop", "eu:fr", acl.Read, true},
		{"ada", "shop", "eu:fr", acl.Write, false},
		{"ada", "shop", "eu:de1", acl.Read | acl.Write, true},
		{"ada", "shop", "eu", acl.Read, false},
		{"ada", "shop", "", acl.Read, false},
		{"ada", "shop", "", acl.List, true},
		{"ada", "logs", "eu:fr", acl.Read, false},
		{"ada", "logs", "own", acl.Write, true},
		{"ada", "logs", "owner", acl.Write, false},
		{"ada", "logs", "", acl.Drop, false},
		{"ada", "", "own", acl.Grant, false},
		{"ada", "", "", acl.List, false},
		{"bob", "shop", "carts", acl.Read | acl.Write, true},
		{"bob", "shop", "", acl.Read, false},
		{"bob", "ships", "", acl.Write, true},
		{"bob", "logs", "", acl.Read, false},
	} {
		require.Equal(t, tc.may, r.May(tc.user, tc.want, tc.table, tc.part), "%+v", tc)
	}
	g, ada := guardOf(&r), &Caller{name: "ada"}
	require.ErrorIs(t, g.May(ada, acl.Read, "shop"), acl.ErrRefused, "a part is not the table")
	parts, err := g.Parts(ada, acl.Read, "shop")
	require.NoError(t, err)
	for prefix, want := range map[string][2]bool{"eu:d": {true, true}, "e": {false, true}, "own": {false, true}, "us": {}} {
		require.Equal(t, want, [2]bool{parts.HasAll([]byte(prefix)), parts.HasSome([]byte(prefix))}, prefix)
	}
}

func TestAddressList(t *testing.T) {
	r := with(t, acl.Change{Do: acl.DoCreateRole, Role: "app", Rights: acl.Write, From: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}},
		acl.Change{Do: acl.DoGrant, User: "ada", Role: "app", Tables: "*"})
	g, outside := guardOf(&r), &Caller{name: "ada", from: netip.MustParseAddr("192.0.2.1")}
	require.NoError(t, g.May(&Caller{name: "ada", from: netip.MustParseAddr("10.1.1.1")}, acl.Write, "t"))
	require.True(t, g.Fenced(outside))
	changed(t, &r, acl.Change{Do: acl.DoGrant, User: "ada", Role: "reader", Tables: "*"})
	require.False(t, g.Fenced(outside))
	require.Error(t, g.May(outside, acl.Write, "t"))
}

func TestRoleChanges(t *testing.T) {
	r := with(t, acl.Change{Do: acl.DoCreateRole, Role: "app", Privileges: []acl.Privilege{{Name: "read", Tables: "*"}}, Quota: acl.QuotaChange{Reads: new(uint32(5))}},
		acl.Change{Do: acl.DoQuota, Role: "app", Quota: acl.QuotaChange{Writes: new(uint32(7))}},
		acl.Change{Do: acl.DoGrant, User: "ada", Role: "app", Tables: "*", Part: "a*"})
	require.Equal(t, acl.Quota{Reads: 5, Writes: 7}, r.QuotaOf("ada"))
	before := r.Text()
	require.Equal(t, before, with(t, acl.Change{Do: acl.DoAdd, Rules: r}).Text(), "a backup brings all of it back")
	for want, c := range map[error]acl.Change{
		acl.ErrRoleExists: {Do: acl.DoCreateRole, Role: "read"},
		acl.ErrBuiltIn:    {Do: acl.DoQuota, Role: "reader"},
		acl.ErrNoRole:     {Do: acl.DoRoleFrom, Role: "nosuch"},
		acl.ErrUserExists: {Do: acl.DoCreateUser, User: "ada"},
		acl.ErrNoUser: {Do: acl.DoAll, Steps: []acl.Change{
			{Do: acl.DoDropPrivileges, Role: "app", Privileges: r.Roles["app"].Privileges}, {Do: acl.DoDropRole, Role: "app", Force: true}, {Do: acl.DoNeedUser, User: "bob"},
		}},
	} {
		_, err := r.With(c)
		require.ErrorIs(t, err, want)
		require.Equal(t, before, r.Text())
	}
	changed(t, &r, acl.Change{Do: acl.DoDropRole, Role: "app", Force: true})
	require.Empty(t, r.Users["ada"].Grants)
}
