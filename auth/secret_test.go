package auth

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// Hashes come from whoever may grant, or from a backup. None may panic a login or make it costly.
func TestHashesThatAreNotComputed(t *testing.T) {
	good := cheapHash("secret")
	require.True(t, matches(good, "secret"))
	for _, edit := range [][2]string{
		{"argon2id", "argon2i"}, {"v=19", "v=16"}, {"t=1", "t=0"}, {"t=1", "t=4000000000"}, {"m=8", "m=4000000000"},
		{"m=8", "m=-8"}, {"p=1", "p=0"}, {"p=1$", "p=1$!"}, {good[strings.LastIndex(good, "$"):], "$"}, {good, ""}, {good, "set"},
	} {
		require.False(t, matches(strings.Replace(good, edit[0], edit[1], 1), "secret"), edit[1])
	}
}

// bcrypt would ignore the rest, and take any password with the same beginning.
func TestOverlongPasswordIsRefused(t *testing.T) {
	_, err := HashPassword(strings.Repeat("p", maxPassword+1))
	require.ErrorContains(t, err, "1 to 72 bytes")
}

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
	token, hash, err := NewToken()
	require.NoError(t, err)
	r := with(t, Change{Do: DoAddToken, User: "ada", Hash: hash}, password("ada", "secret"))
	g := guardOf(&r)
	for _, header := range []string{Bearer(hash), Bearer(tokenMark + hash), Bearer(TokenID(hash)), token, "Digest " + token, ""} {
		_, err := g.Authorize(header, nil)
		require.ErrorIs(t, err, ErrUnproven, header)
	}
	_, err = g.Credential("ada", r.Users["ada"].Password, nil)
	require.ErrorIs(t, err, ErrUnproven)
	_, err = g.Authorize("bEARER "+token, nil)
	require.NoError(t, err, "HTTP's schemes have no case")
}

// The salt of a credential is fixed. Without a second one, a backup would show who shares a password.
func TestEqualPasswordsGetDifferentHashes(t *testing.T) {
	require.NotEqual(t, HashCredential("secret"), HashCredential("secret"))
}

// Whoever has an IPv6 network has more addresses than a server has memory.
func TestFailedLoginsTakeBoundedMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wrong failedLogins
		from := addressOf(at("fd00::1"))
		for range maxWrong + 1 {
			from = from.Next()
			wrong.note(from)
		}
		require.LessOrEqual(t, len(wrong.last), maxWrong)
		require.True(t, wrong.recent(from), "the one that made room is remembered")
	})
}
