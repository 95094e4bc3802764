package auth

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestProviderToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := with(t, Change{Do: DoProvider, OIDC: Provider{Issuer: "https://id", Audience: "arion", UserClaim: "sub"}},
			Change{Do: DoGrant, User: "group:dev ops", Role: "reader", Tables: "*"})
		g := guardOf(&r)
		g.Verify = func(_ Provider, token string) (Identity, error) {
			return Identity{User: token, Groups: []string{"dev ops"}, Expiry: time.Now().Add(time.Minute)}, nil
		}
		c, err := g.Authorize(Bearer("root"), nil)
		require.NoError(t, err)
		require.NoError(t, g.May(c, Read, "t"))
		require.Error(t, g.May(c, Write, "t"), "the provider's root is not ours")
		time.Sleep(time.Minute + 1)
		require.True(t, g.Lapsed(c))
		require.Error(t, g.May(c, Read, "t"))

		c, err = g.Authorize(Bearer("ada"), nil)
		require.NoError(t, err)
		changed(t, &r, Change{Do: DoProvider})
		require.True(t, g.Lapsed(c))
	})
}

func TestDroppedToken(t *testing.T) {
	r := with(t, Change{Do: DoAddToken, User: "ada", Hash: HashToken("arion_1")}, Change{Do: DoAddToken, User: "ada", Hash: HashToken("arion_2")})
	g := guardOf(&r)
	first, err := g.Token("arion_1", nil)
	require.NoError(t, err)
	second, err := g.Token("arion_2", nil)
	require.NoError(t, err)
	_, err = g.Session("ada", g.NewSession(first), nil)
	require.ErrorIs(t, err, ErrUnproven, "a token buys no session")
	changed(t, &r, Change{Do: DoDropTokens, User: "ada", Token: r.Shown().Users["ada"].Tokens[0]})
	require.True(t, g.Lapsed(first))
	require.False(t, g.Lapsed(second))
}

func FuzzProofs(f *testing.F) {
	f.Add("Bearer arion_x", []byte("12345678"))
	f.Add(Basic("ada", "guess"), []byte{})
	r := with(f, Change{Do: DoCreateUser, User: "ada"})
	f.Fuzz(func(t *testing.T, header string, session []byte) {
		g := guardOf(&r)
		_, err := g.Authorize(header, nil)
		require.ErrorIs(t, err, ErrUnproven)
		_, err = g.Session("ada", session, nil)
		require.ErrorIs(t, err, ErrUnproven)
	})
}

func TestNobodyIsProvenBeforeTheRulesAreKnown(t *testing.T) {
	g := guardOf(new(*Rules))
	require.True(t, g.Starting())
	for _, token := range []string{"arion_1", "a.b.c"} {
		_, err := g.Authorize(Bearer(token), nil)
		require.ErrorIs(t, err, ErrUnproven)
	}
	require.False(t, opens(g, "ada", g.NewSession(&Caller{name: "ada"})))
	require.NoError(t, g.May(Server, all, ""), "or the rules could never arrive")
}

func TestSettingsOfAProviderAreBounded(t *testing.T) {
	c := provider
	for size, fits := range map[int]bool{maxProvider - 200: true, maxProvider: false} {
		c.OIDC.Authority = strings.Repeat("x", size)
		_, err := new(Rules).With(c)
		require.Equal(t, fits, err == nil, size)
	}
}
