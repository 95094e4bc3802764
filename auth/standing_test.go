package auth

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

func TestHighestLimitOfSeveralRolesCounts(t *testing.T) {
	r := with(t,
		acl.Change{Do: acl.DoCreateRole, Role: "a", Rights: acl.Read, Quota: acl.QuotaChange{Reads: new(uint32(5)), Writes: new(uint32(9)), Bytes: new(uint32(7))}},
		acl.Change{Do: acl.DoCreateRole, Role: "b", Rights: acl.Read, Quota: acl.QuotaChange{Reads: new(uint32(6)), Writes: new(uint32(1)), Connections: new(uint32(2))}},
		grantOf("ada", "a", "x"), grantOf("ada", "b", "y"), grantOf("ada", "admin", "*"))
	g, ada := guardOf(&r), &Caller{name: "ada"}
	for _, step := range []struct {
		acl.Change
		want string
	}{
		{acl.Change{Do: acl.DoSetRole, Role: "b", Rights: acl.Write}, "6 reads/s, 9 writes/s, 7 bytes/s, 2 connections"},
		{acl.Change{Do: acl.DoRoleFrom, Role: "a", From: network("10.0.0.0/8")}, "6 reads/s, 9 writes/s, 7 bytes/s, 2 connections"}, // no way around it
		{acl.Change{Do: acl.DoQuota, Role: "a", Quota: acl.QuotaChange{Writes: new(uint32(0))}}, "6 reads/s, 1 writes/s, 7 bytes/s, 2 connections"},
		{acl.Change{Do: acl.DoDropRole, Role: "b", Force: true}, "5 reads/s, 7 bytes/s"},
	} {
		changed(t, &r, step.Change)
		require.Equal(t, step.want, g.standingOf(ada).Quota.String(), step.Do)
		require.Equal(t, step.want, r.QuotaOf("ada").String(), step.Do)
	}
	require.Nil(t, g.Meter(&Caller{name: "ada", node: true}), "a server of the same name")
}

func TestWhatEndsTheRightsOfAnOpenConnection(t *testing.T) {
	before := with(t, acl.Change{Do: acl.DoSetRole, Role: "app", Rights: acl.Read}, grantOf("ada", "app", "t"), password("ada", "secret"),
		acl.Change{Do: acl.DoAddToken, User: "ada", Hash: secrets.HashToken("arion_1")}, acl.Change{Do: acl.DoFrom, User: "ada", From: network("10.0.0.0/8")})
	for _, c := range []struct {
		acl.Change
		left []string // the proofs that still give the right
	}{
		{password("ada", "new"), []string{"token", "address"}},
		{acl.Change{Do: acl.DoPassword, User: "ada"}, []string{"token", "address"}},
		{password("bob", "new"), []string{"password", "token", "address"}},
		{acl.Change{Do: acl.DoDropTokens, User: "ada"}, []string{"password", "address"}},
		{acl.Change{Do: acl.DoFrom, User: "ada"}, []string{"password", "token"}},
		{acl.Change{Do: acl.DoFrom, User: "bob", From: network("10.0.0.0/24")}, []string{"password", "token"}},
		{acl.Change{Do: acl.DoAll, Steps: []acl.Change{{Do: acl.DoDropUser, User: "ada"}, grantOf("ada", "app", "t")}}, nil},
		{acl.Change{Do: acl.DoRevoke, User: "ada", Role: "app", Tables: "t"}, nil},
		{acl.Change{Do: acl.DoSetRole, Role: "app", Rights: acl.List}, nil},
		{acl.Change{Do: acl.DoRoleFrom, Role: "app", From: network("192.0.2.0/24")}, nil},
		{acl.Change{Do: acl.DoDropUser, User: "ada"}, nil},
	} {
		r := before
		g := guardOf(&r)
		byToken, err := g.Token("arion_1", at("10.0.0.1"))
		require.NoError(t, err)
		callers := map[string]*Caller{"password": login(t, g, "ada", "secret"), "token": byToken, "address": g.Connected(conn{remote: at("10.0.0.1")})}
		for proof, who := range callers {
			r = before
			require.NoError(t, g.May(who, acl.Read, "t"))
			changed(t, &r, c.Change)
			require.Equal(t, slices.Contains(c.left, proof), g.May(who, acl.Read, "t") == nil, "%s after %s", proof, c.Redacted())
		}
	}
}

func TestMembersOfAGroupShareItsGrantsButNotItsQuota(t *testing.T) {
	g := guardOf(new(with(t, provider, acl.Change{Do: acl.DoCreateRole, Role: "few", Rights: acl.Read, Quota: acl.QuotaChange{Reads: new(uint32(1))}},
		grantOf("group:dev", "few", "t"), grantOf("oidc:ada", "write", "t"), grantOf("bob", "admin", "*"), grantOf("dev", "admin", "*"))))
	now := time.Now()
	g.Verify = func(_ acl.Provider, token string) (Identity, error) {
		return Identity{User: token, Groups: []string{"dev"}, Expiry: now.Add(time.Hour)}, nil
	}
	for _, name := range []string{"ada", "bob"} {
		who, err := g.Token(name, nil)
		require.NoError(t, err)
		require.Equal(t, name == "ada", g.May(who, acl.Read|acl.Write, "t") == nil, "local users of the same names count for nothing")
		require.True(t, g.Meter(who).Take(false, 0, now))
		require.False(t, g.Meter(who).Take(false, 0, now))
	}
}

func TestLoginEndsWithItsUser(t *testing.T) {
	create := []acl.Change{grantOf("ada", "reader", "t"), password("ada", "secret")}
	for _, number := range []uint64{0, 1} { // 0 is a user of an earlier release
		var rules *acl.Rules
		change := func(steps ...acl.Change) {
			next, err := acl.WithNumbered(rules, acl.Change{Do: acl.DoAll, Steps: steps}, number)
			require.NoError(t, err)
			rules, err = acl.ParseRules(next.Text())
			require.NoError(t, err)
			number++
		}
		g := guardOf(&rules)
		logIn := func() []*Caller {
			direct, err := g.Credential("ada", "secret", nil)
			require.NoError(t, err)
			resumed, err := g.Session("ada", g.NewSession(direct), nil)
			require.NoError(t, err)
			forwarded, err := new(Delegates).Caller(direct.AppendIdentity(nil))
			require.NoError(t, err)
			return []*Caller{direct, resumed, forwarded}
		}
		change(create...)
		earlier := logIn()
		change(grantOf("bob", "reader", "t"))
		for _, c := range earlier {
			require.NoError(t, g.May(c, acl.Read, "t"))
		}
		change(slices.Concat([]acl.Change{{Do: acl.DoDropUser, User: "ada"}}, create)...)
		for _, c := range earlier {
			require.ErrorIs(t, g.May(c, acl.Read, "t"), acl.ErrRefused)
			require.True(t, g.Lapsed(c))
		}
		byCertificate := &Caller{name: "ada"}
		for _, c := range append(logIn(), byCertificate) {
			require.NoError(t, g.May(c, acl.Read, "t"))
		}
	}
}
