package secrets

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/argon2"
)

// Hashes come from whoever may grant, or from a backup. None may panic a login or make it costly.
func TestHashesThatAreNotComputed(t *testing.T) {
	good := cheapHash("secret")
	require.True(t, Matches(good, "secret"))
	for _, edit := range [][2]string{
		{"argon2id", "argon2i"}, {"v=19", "v=16"}, {"t=1", "t=0"}, {"t=1", "t=4000000000"}, {"m=8", "m=4000000000"},
		{"m=8", "m=-8"}, {"p=1", "p=0"}, {"p=1$", "p=1$!"}, {good[strings.LastIndex(good, "$"):], "$"}, {good, ""}, {good, "set"},
	} {
		require.False(t, Matches(strings.Replace(good, edit[0], edit[1], 1), "secret"), edit[1])
	}
}

// bcrypt would ignore the rest, and take any password with the same beginning.
func TestOverlongPasswordIsRefused(t *testing.T) {
	_, err := HashPassword(strings.Repeat("p", maxPassword+1))
	require.ErrorContains(t, err, "1 to 72 bytes")
}

// The salt of a credential is fixed. Without a second one, a backup would show who shares a password.
func TestEqualPasswordsGetDifferentHashes(t *testing.T) {
	require.NotEqual(t, HashCredential("secret"), HashCredential("secret"))
}

func cheapHash(credential string) string {
	salt, b64 := []byte("sixteen of salt."), base64.RawStdEncoding.EncodeToString
	return "$argon2id$v=19$m=8,t=1,p=1$" + b64(salt) + "$" + b64(argon2.IDKey([]byte(credential), salt, 1, 8, 1, argonKeyLen))
}
