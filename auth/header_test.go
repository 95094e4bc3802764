package auth

import (
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

var provider = acl.Change{Do: acl.DoProvider, OIDC: acl.Provider{Issuer: "https://id", Audience: "arion", UserClaim: "sub"}}

func TestWhenALoginIsCheckedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, life, meanwhile := with(t, provider), time.Hour, func() {}
		g := guardOf(&r)
		checked := func(token, from string) (asked bool) {
			g.Verify = func(acl.Provider, string) (Identity, error) {
				asked = true
				meanwhile()
				return Identity{User: token, Expiry: time.Now().Add(life)}, nil
			}
			who, err := g.Authorize(secrets.Bearer(token), at(from))
			require.NoError(t, err)
			require.Equal(t, []string{acl.ExternalUser + token, from}, []string{who.name, who.from.String()})
			return asked
		}
		require.True(t, checked("ada", "10.0.0.1"))
		require.False(t, checked("ada", "10.0.0.1"))
		require.True(t, checked("ada", "10.0.0.2"), "address lists must see the other address")
		time.Sleep(loginCacheLife)
		require.True(t, checked("ada", "10.0.0.1"))
		changed(t, &r, provider)
		require.True(t, checked("ada", "10.0.0.1"), "other rules")

		life = time.Second
		checked("brief", "10.0.0.1")
		time.Sleep(2 * life)
		require.True(t, checked("brief", "10.0.0.1"), "the token has expired")

		meanwhile = func() { changed(t, &r, provider) }
		checked("bob", "10.0.0.1")
		require.True(t, checked("bob", "10.0.0.1"), "the rules have changed during the check")
	})
}

func TestManyAddressesTakeBoundedMemory(t *testing.T) {
	g := guardOf(new(with(t, acl.Change{Do: acl.DoAddToken, User: "ada", Hash: secrets.HashToken("arion_1")}, grantOf(acl.Anonymous, "reader", "*"))))
	for i := range maxWrong + 1 {
		from := &net.TCPAddr{IP: net.IP{10, 0, byte(i >> 8), byte(i)}}
		_, err := g.Authorize(secrets.Bearer("arion_1"), from)
		require.NoError(t, errors.Join(err, g.Occupy(new(Slot), g.Connected(conn{remote: from}))))
		g.wrong.put(addressOf(from), time.Now(), maxWrong)
	}
	require.LessOrEqual(t, len(g.logins.entries), maxCachedLogins)
	require.LessOrEqual(t, len(g.wrong.entries), maxWrong)
	require.Len(t, g.Unproven(), maxUnproven)
}

// They end up in logs and terminals.
func TestNamesOfAProviderAreChecked(t *testing.T) {
	g := guardOf(new(with(t, provider)))
	g.Verify = func(_ acl.Provider, token string) (Identity, error) { return Identity{User: token}, nil }
	for _, name := range []string{"", "ada\n", "ada\x1b[2J", "a\u202eda", strings.Repeat("a", 201)} {
		_, err := g.Token(name, nil)
		require.ErrorIs(t, err, secrets.ErrUnproven, "%q", name)
	}
}
