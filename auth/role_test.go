package auth

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

func guardOf(r **Rules) *Guard { return NewGuard(true, func() *Rules { return *r }) }

func changed(t testing.TB, r **Rules, c Change) {
	next, err := (*r).With(c)
	require.NoError(t, err)
	*r = next
}

func TestParts(t *testing.T) {
	r := with(t,
		Change{Do: DoGrant, User: "ada", Role: "reader", Tables: "shop", Part: "eu:*"},
		Change{Do: DoGrant, User: "ada", Role: "write", Tables: "shop", Part: "eu:de*"},
		Change{Do: DoGrant, User: "ada", Role: "admin", Tables: "*", Part: "own"},
		Change{Do: DoCreateRole, Role: "app", Privileges: []Privilege{{"read", "shop", "carts"}, {"write", "*", ""}, {"read", "logs", ""}}},
		Change{Do: DoGrant, User: "bob", Role: "app", Tables: "sh*"})
	for _, tc := range []struct {
		user, table, part string
		want              Rights
		may               bool
	}{
		{"ada", "shop", "eu:fr", Read, true},
		{"ada", "shop", "eu:fr", Write, false},
		{"ada", "shop", "eu:de1", Read | Write, true},
		{"ada", "shop", "eu", Read, false},
		{"ada", "shop", "", Read, false},
		{"ada", "shop", "", List, true},
		{"ada", "logs", "eu:fr", Read, false},
		{"ada", "logs", "own", Write, true},
		{"ada", "logs", "owner", Write, false},
		{"ada", "logs", "", Drop, false},
		{"ada", "", "own", Grant, false},
		{"ada", "", "", List, false},
		{"bob", "shop", "carts", Read | Write, true},
		{"bob", "shop", "", Read, false},
		{"bob", "ships", "", Write, true},
		{"bob", "logs", "", Read, false},
	} {
		require.Equal(t, tc.may, r.May(tc.user, tc.want, tc.table, tc.part), "%+v", tc)
	}
	g, ada := guardOf(&r), &Caller{name: "ada"}
	require.ErrorIs(t, g.May(ada, Read, "shop"), ErrRefused, "a part is not the table")
	parts, err := g.Parts(ada, Read, "shop")
	require.NoError(t, err)
	for _, p := range []Parts{parts, ReadableParts(parts.Readable())} {
		for prefix, want := range map[string][2]bool{"eu:d": {true, true}, "e": {false, true}, "own": {false, true}, "us": {}} {
			require.Equal(t, want, [2]bool{p.HasAll([]byte(prefix)), p.HasSome([]byte(prefix))}, prefix)
		}
	}
}

func TestAddressList(t *testing.T) {
	r := with(t, Change{Do: DoCreateRole, Role: "app", Rights: Write, From: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}},
		Change{Do: DoGrant, User: "ada", Role: "app", Tables: "*"})
	g, outside := guardOf(&r), &Caller{name: "ada", from: netip.MustParseAddr("192.0.2.1")}
	require.NoError(t, g.May(&Caller{name: "ada", from: netip.MustParseAddr("10.1.1.1")}, Write, "t"))
	require.True(t, g.Fenced(outside))
	changed(t, &r, Change{Do: DoGrant, User: "ada", Role: "reader", Tables: "*"})
	require.False(t, g.Fenced(outside))
	require.Error(t, g.May(outside, Write, "t"))
}

func TestRoleChanges(t *testing.T) {
	r := with(t, Change{Do: DoCreateRole, Role: "app", Privileges: []Privilege{{"read", "*", ""}}, Quota: QuotaChange{Reads: new(uint32(5))}},
		Change{Do: DoQuota, Role: "app", Quota: QuotaChange{Writes: new(uint32(7))}},
		Change{Do: DoGrant, User: "ada", Role: "app", Tables: "*", Part: "a*"})
	require.Equal(t, Quota{Reads: 5, Writes: 7}, r.QuotaOf("ada"))
	before := r.Text()
	require.Equal(t, before, with(t, Change{Do: DoAdd, Rules: r}).Text(), "a backup brings all of it back")
	for want, c := range map[error]Change{
		ErrRoleExists: {Do: DoCreateRole, Role: "read"},
		ErrBuiltIn:    {Do: DoQuota, Role: "reader"},
		ErrNoRole:     {Do: DoRoleFrom, Role: "nosuch"},
		ErrUserExists: {Do: DoCreateUser, User: "ada"},
		ErrNoUser: {Do: DoAll, Steps: []Change{
			{Do: DoDropPrivileges, Role: "app", Privileges: r.Roles["app"].Privileges}, {Do: DoDropRole, Role: "app", Force: true}, {Do: DoNeedUser, User: "bob"},
		}},
	} {
		_, err := r.With(c)
		require.ErrorIs(t, err, want)
		require.Equal(t, before, r.Text())
	}
	changed(t, &r, Change{Do: DoDropRole, Role: "app", Force: true})
	require.Empty(t, r.Users["ada"].Grants)
}
