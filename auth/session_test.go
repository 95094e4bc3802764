package auth

import (
	"bytes"
	"encoding/base64"
	"net"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/argon2"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/test/skip"
)

// cheapHash is a valid hash of a credential that takes no time to check.
func cheapHash(credential string) string {
	salt, b64 := []byte("sixteen of salt."), base64.RawStdEncoding.EncodeToString
	return "$argon2id$v=19$m=8,t=1,p=1$" + b64(salt) + "$" + b64(argon2.IDKey([]byte(credential), salt, 1, 8, 1, 32))
}

func password(user, credential string) acl.Change {
	return acl.Change{Do: acl.DoPassword, User: user, Hash: cheapHash(credential)}
}

func at(ip string) net.Addr { return &net.TCPAddr{IP: net.ParseIP(ip), Port: 4711} }

func login(t *testing.T, g *Guard, user, credential string) *Caller {
	c, err := g.Credential(user, credential, nil)
	require.NoError(t, err)
	return c
}

func opens(g *Guard, user string, session []byte) bool {
	_, err := g.Session(user, session, nil)
	return err == nil
}

func TestSessionIsForOneUserServerAndHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := with(t, password("ada", "same"), password("bob", "same"))
		g := guardOf(&r)
		session := g.NewSession(login(t, g, "ada", "same"))
		require.False(t, opens(g, "bob", session))
		require.False(t, opens(guardOf(&r), "ada", session), "another server")
		for i := range session {
			forged := bytes.Clone(session)
			forged[i] ^= 1
			require.False(t, opens(g, "ada", forged), "byte %d", i)
			require.False(t, opens(g, "ada", session[:i]), "%d bytes", i)
		}
		time.Sleep(SessionLife)
		require.True(t, opens(g, "ada", session))
		time.Sleep(time.Second)
		require.False(t, opens(g, "ada", session))
	})
}

func TestSessionsEndWithTheirPassword(t *testing.T) {
	for _, c := range []acl.Change{password("ada", "new"), {Do: acl.DoPassword, User: "ada"}, {Do: acl.DoDropUser, User: "ada"}} {
		r := with(t, password("ada", "stolen"))
		g := guardOf(&r)
		thief := login(t, g, "ada", "stolen")
		session := g.NewSession(thief)
		second, err := g.Session("ada", session, nil)
		require.NoError(t, err)

		changed(t, &r, c)
		require.False(t, opens(g, "ada", session))
		require.False(t, opens(g, "ada", g.NewSession(thief)))
		require.False(t, opens(g, "ada", g.NewSession(second)))
	}
}

func TestOwnChangeSparesOnlyTheClientsAerospikeLogins(t *testing.T) {
	skip.IfShort(t)
	old, err := secrets.Credential("old")
	require.NoError(t, err)
	r := with(t, password("ada", old), password("bob", old))
	g, here := guardOf(&r), at("10.0.0.1")
	must := func(c *Caller, err error) *Caller {
		require.NoError(t, err)
		return c
	}
	set := func(by *Caller, credential string) {
		changed(t, &r, acl.Change{Do: acl.DoPassword, User: "ada", Hash: g.HashCredential(by, "ada", credential)})
	}
	changer, bob := must(g.Credential("ada", old, here)), must(g.Credential("bob", old, here))
	session := g.NewSession(changer)
	pooled := must(g.Session("ada", session, here))
	elsewhere := must(g.Credential("ada", old, at("192.0.2.1")))
	otherProtocol := must(g.Password("ada", "old", here))
	set(bob, old)
	require.False(t, g.Lapsed(elsewhere) || g.Lapsed(otherProtocol), "the password is the same")
	for _, credential := range []string{"interim", "new"} {
		set(changer, credential)
		require.False(t, g.Lapsed(changer) || g.Lapsed(pooled))
		require.True(t, g.Lapsed(elsewhere) && g.Lapsed(otherProtocol))
	}
	require.False(t, opens(g, "ada", session) || opens(g, "ada", g.NewSession(pooled)))
	renewed := must(g.Credential("ada", "new", here))

	set(bob, "reset")
	require.True(t, g.Lapsed(changer) && g.Lapsed(pooled) && g.Lapsed(renewed), "another user has set it")
	require.False(t, g.Lapsed(bob) || g.Lapsed(&Caller{name: "ada"}))
}

// Or it could be renewed for ever, without the key and beyond the certificate's end.
func TestSessionDoesNotReplaceACertificate(t *testing.T) {
	r := with(t, password("ada", "secret"), acl.Change{Do: acl.DoCreateUser, User: "app"})
	g := guardOf(&r)
	for _, name := range []string{"app", "ada", "root", ""} {
		session := g.NewSession(&Caller{name: name})
		require.True(t, g.Own(&Caller{name: name}, session), name)
		require.False(t, g.Own(&Caller{name: "other"}, session), name)
		require.False(t, opens(g, name, session), name)
	}
}

func TestSessionKeepsToAddressLists(t *testing.T) {
	r := with(t, password("ada", "secret"),
		acl.Change{Do: acl.DoCreateRole, Role: "office", Rights: acl.Read, From: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}},
		acl.Change{Do: acl.DoGrant, User: "ada", Role: "office", Tables: "*"})
	g := guardOf(&r)
	inside, err := g.Credential("ada", "secret", at("10.0.0.1"))
	require.NoError(t, err)
	require.NoError(t, g.May(inside, acl.Read, "t"))
	outside, err := g.Session("ada", g.NewSession(inside), at("192.0.2.1"))
	require.NoError(t, err)
	require.ErrorIs(t, g.May(outside, acl.Read, "t"), acl.ErrRefused)
}

// Guesses that are sent all at once are in the quick queue before the first is found wrong.
func TestBurstOfGuessesKeepsNobodyOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const guesses, cost = 100, 80 * time.Millisecond
		r := with(t, password("ada", "secret"))
		g, began := guardOf(&r), time.Now()
		var all sync.WaitGroup
		defer all.Wait()
		for range guesses {
			all.Go(func() {
				_, _ = g.checkInTurn("ada", at("192.0.2.1"), func() string { time.Sleep(cost); return "guess" })
			})
		}
		synctest.Wait()
		_, err := g.Credential("ada", "secret", at("10.0.0.1"))
		require.NoError(t, err)
		require.LessOrEqual(t, time.Since(began), cost)
		all.Wait()
		require.GreaterOrEqual(t, time.Since(began), (guesses-1)*wrongPause)
	})
}
