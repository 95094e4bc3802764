package auth

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

func TestProviderToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := with(t, acl.Change{Do: acl.DoProvider, OIDC: acl.Provider{Issuer: "https://id", Audience: "arion", UserClaim: "sub"}},
			acl.Change{Do: acl.DoGrant, User: "group:dev ops", Role: "reader", Tables: "*"})
		g := guardOf(&r)
		g.Verify = func(_ acl.Provider, token string) (Identity, error) {
			return Identity{User: token, Groups: []string{"dev ops"}, Expiry: time.Now().Add(time.Minute)}, nil
		}
		c, err := g.Authorize(secrets.Bearer("root"), nil)
		require.NoError(t, err)
		require.NoError(t, g.May(c, acl.Read, "t"))
		require.Error(t, g.May(c, acl.Write, "t"), "the provider's root is not ours")
		time.Sleep(time.Minute + 1)
		require.True(t, g.Lapsed(c))
		require.Error(t, g.May(c, acl.Read, "t"))

		c, err = g.Authorize(secrets.Bearer("ada"), nil)
		require.NoError(t, err)
		changed(t, &r, acl.Change{Do: acl.DoProvider})
		require.True(t, g.Lapsed(c))
	})
}

func TestDroppedToken(t *testing.T) {
	r := with(t, acl.Change{Do: acl.DoAddToken, User: "ada", Hash: secrets.HashToken("arion_1")}, acl.Change{Do: acl.DoAddToken, User: "ada", Hash: secrets.HashToken("arion_2")})
	g := guardOf(&r)
	first, err := g.Token("arion_1", nil)
	require.NoError(t, err)
	second, err := g.Token("arion_2", nil)
	require.NoError(t, err)
	_, err = g.Session("ada", g.NewSession(first), nil)
	require.ErrorIs(t, err, secrets.ErrUnproven, "a token buys no session")
	changed(t, &r, acl.Change{Do: acl.DoDropTokens, User: "ada", Token: r.Shown().Users["ada"].Tokens[0]})
	require.True(t, g.Lapsed(first))
	require.False(t, g.Lapsed(second))
}

func FuzzProofs(f *testing.F) {
	f.Add("Bearer arion_x", []byte("12345678"))
	f.Add(secrets.Basic("ada", "guess"), []byte{})
	r := with(f, acl.Change{Do: acl.DoCreateUser, User: "ada"})
	f.Fuzz(func(t *testing.T, header string, session []byte) {
		g := guardOf(&r)
		_, err := g.Authorize(header, nil)
		require.ErrorIs(t, err, secrets.ErrUnproven)
		_, err = g.Session("ada", session, nil)
		require.ErrorIs(t, err, secrets.ErrUnproven)
	})
}

func TestNobodyIsProvenBeforeTheRulesAreKnown(t *testing.T) {
	g := guardOf(new(*acl.Rules))
	require.True(t, g.Starting())
	for _, token := range []string{"arion_1", "a.b.c"} {
		_, err := g.Authorize(secrets.Bearer(token), nil)
		require.ErrorIs(t, err, secrets.ErrUnproven)
	}
	require.False(t, opens(g, "ada", g.NewSession(&Caller{name: "ada"})))
	require.NoError(t, g.May(Server, all, ""), "or the rules could never arrive")
}
