package auth

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

func TestGuessingIsSlowedByAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := guardOf(new(with(t, password("ada", "secret"))))
		took := func(credential, from string) time.Duration {
			began := time.Now()
			_, err := g.Credential("ada", credential, at(from))
			require.Equal(t, credential == "secret", err == nil)
			return time.Since(began)
		}
		require.Zero(t, took("typo", "10.0.0.1"))
		require.Equal(t, wrongPause, took("guess", "10.0.0.1"))
		require.Zero(t, took("typo", "10.0.0.2"))
		require.Zero(t, took("secret", "10.0.0.1"), "nobody is locked out")
		require.Equal(t, wrongPause, took("guess", "10.0.0.1"), "a login of one's own buys no guesses")
		time.Sleep(wrongLife)
		require.Zero(t, took("typo", "10.0.0.1"))
	})
}

func TestWhatTheRulesKeepProvesNothing(t *testing.T) {
	token, hash, err := secrets.NewToken()
	require.NoError(t, err)
	r := with(t, acl.Change{Do: acl.DoAddToken, User: "ada", Hash: hash}, password("ada", "secret"))
	g := guardOf(&r)
	for _, header := range []string{secrets.Bearer(hash), secrets.Bearer(secrets.TokenPrefix + hash), secrets.Bearer(secrets.TokenID(hash)), token, "Digest " + token, ""} {
		_, err := g.Authorize(header, nil)
		require.ErrorIs(t, err, secrets.ErrUnproven, header)
	}
	_, err = g.Credential("ada", r.Users["ada"].Password, nil)
	require.ErrorIs(t, err, secrets.ErrUnproven)
	_, err = g.Authorize("bEARER "+token, nil)
	require.NoError(t, err, "HTTP's schemes have no case")
}

// Whoever has an IPv6 network has more addresses than a server has memory.
func TestFailedLoginsTakeBoundedMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wrong cache[netip.Addr, time.Time]
		from := addressOf(at("fd00::1"))
		for range maxWrong + 1 {
			from = from.Next()
			wrong.put(from, time.Now(), maxWrong)
		}
		require.LessOrEqual(t, len(wrong.entries), maxWrong)
		require.NotZero(t, wrong.get(from), "the one that made room is remembered")
	})
}
