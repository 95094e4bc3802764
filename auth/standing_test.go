package auth

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHighestLimitOfSeveralRolesCounts(t *testing.T) {
	r := with(t,
		Change{Do: DoCreateRole, Role: "a", Rights: Read, Quota: QuotaChange{Reads: new(uint32(5)), Writes: new(uint32(9)), Bytes: new(uint32(7))}},
		Change{Do: DoCreateRole, Role: "b", Rights: Read, Quota: QuotaChange{Reads: new(uint32(6)), Writes: new(uint32(1)), Connections: new(uint32(2))}},
		grantOf("ada", "a", "x"), grantOf("ada", "b", "y"), grantOf("ada", "admin", "*"))
	g, ada := guardOf(&r), &Caller{name: "ada"}
	for _, step := range []struct {
		Change
		want string
	}{
		{Change{Do: DoSetRole, Role: "b", Rights: Write}, "6 reads/s, 9 writes/s, 7 bytes/s, 2 connections"},
		{Change{Do: DoRoleFrom, Role: "a", From: network("10.0.0.0/8")}, "6 reads/s, 9 writes/s, 7 bytes/s, 2 connections"}, // no way around it
		{Change{Do: DoQuota, Role: "a", Quota: QuotaChange{Writes: new(uint32(0))}}, "6 reads/s, 1 writes/s, 7 bytes/s, 2 connections"},
		{Change{Do: DoDropRole, Role: "b", Force: true}, "5 reads/s, 7 bytes/s"},
	} {
		changed(t, &r, step.Change)
		require.Equal(t, step.want, g.standingOf(ada).quota.String(), step.Do)
		require.Equal(t, step.want, r.QuotaOf("ada").String(), step.Do)
	}
	require.Nil(t, g.Meter(&Caller{name: "ada", node: true}), "a server of the same name")
}

func TestWhatEndsTheRightsOfAnOpenConnection(t *testing.T) {
	before := with(t, Change{Do: DoSetRole, Role: "app", Rights: Read}, grantOf("ada", "app", "t"), password("ada", "secret"),
		Change{Do: DoAddToken, User: "ada", Hash: HashToken("arion_1")}, Change{Do: DoFrom, User: "ada", From: network("10.0.0.0/8")})
	for _, c := range []struct {
		Change
		left []string // the proofs that still give the right
	}{
		{password("ada", "new"), []string{"password", "token", "address"}},
		{Change{Do: DoDropTokens, User: "ada"}, []string{"password", "address"}},
		{Change{Do: DoFrom, User: "ada"}, []string{"password", "token"}},
		{Change{Do: DoFrom, User: "bob", From: network("10.0.0.0/24")}, []string{"password", "token"}},
		{Change{Do: DoAll, Steps: []Change{{Do: DoDropUser, User: "ada"}, grantOf("ada", "app", "t")}}, []string{"password"}},
		{Change{Do: DoRevoke, User: "ada", Role: "app", Tables: "t"}, nil},
		{Change{Do: DoSetRole, Role: "app", Rights: List}, nil},
		{Change{Do: DoRoleFrom, Role: "app", From: network("192.0.2.0/24")}, nil},
		{Change{Do: DoDropUser, User: "ada"}, nil},
	} {
		r := before
		g := guardOf(&r)
		byToken, err := g.Token("arion_1", at("10.0.0.1"))
		require.NoError(t, err)
		callers := map[string]*Caller{"password": login(t, g, "ada", "secret"), "token": byToken, "address": g.Connected(conn{remote: at("10.0.0.1")})}
		for proof, who := range callers {
			r = before
			require.NoError(t, g.May(who, Read, "t"))
			changed(t, &r, c.Change)
			require.Equal(t, slices.Contains(c.left, proof), g.May(who, Read, "t") == nil, "%s after %s", proof, c.Redacted())
		}
	}
}

func TestMembersOfAGroupShareItsGrantsButNotItsQuota(t *testing.T) {
	g := guardOf(new(with(t, provider, Change{Do: DoCreateRole, Role: "few", Rights: Read, Quota: QuotaChange{Reads: new(uint32(1))}},
		grantOf("group:dev", "few", "t"), grantOf("oidc:ada", "write", "t"), grantOf("bob", "admin", "*"), grantOf("dev", "admin", "*"))))
	now := time.Now()
	g.Verify = func(_ Provider, token string) (Identity, error) {
		return Identity{User: token, Groups: []string{"dev"}, Expiry: now.Add(time.Hour)}, nil
	}
	for _, name := range []string{"ada", "bob"} {
		who, err := g.Token(name, nil)
		require.NoError(t, err)
		require.Equal(t, name == "ada", g.May(who, Read|Write, "t") == nil, "local users of the same names count for nothing")
		require.True(t, g.Meter(who).Take(false, 0, now))
		require.False(t, g.Meter(who).Take(false, 0, now))
	}
}
