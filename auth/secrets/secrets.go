// Package secrets encodes, hashes and verifies passwords and tokens. It is used by both clients and servers.
package secrets

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/argon2"
	"golang.org/x/crypto/blowfish" //nolint:staticcheck // Aerospike's clients use bcrypt with a fixed salt
)

// A password is hashed twice. Credential applies bcrypt with a fixed salt, because Aerospike clients send
// only that hash, never the password. The credential is equivalent to the password and must be kept equally
// secret. HashCredential then applies argon2id with a random salt, and only that hash is stored.

// The argon2id parameters follow OWASP's recommendation: 19 MB and two passes. Each hash records its
// parameters, so they can be raised later.
const (
	argonMemoryKB = 19 << 10
	argonPasses   = 2
	argonKeyLen   = 32
	saltLen       = 16
)

// ErrUnproven is returned for every failed authentication, whether the password, the token or the user name
// was wrong.
var ErrUnproven = errors.New("wrong user, password or token")

const (
	// aerospikeSalt is the fixed salt that Aerospike clients use to hash a password with bcrypt before sending
	// it.
	aerospikeSalt = "7EqJtq98hPqEX7fNZaFWoO"
	bcryptCost    = 10
	maxPassword   = 72 // bcrypt ignores any further bytes
)

var bcryptBase64 = base64.NewEncoding("./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789").WithPadding(base64.NoPadding)

// Credential returns the 60-character hash that Aerospike clients send instead of a password. Stored hashes
// are derived from it, so that one password works for every protocol. The algorithm is bcrypt, which is
// reimplemented here because package bcrypt does not let the caller choose the salt.
func Credential(password string) (string, error) {
	if password == "" || len(password) > maxPassword {
		return "", fmt.Errorf("a password must be 1 to %d bytes long", maxPassword)
	}
	salt, _ := bcryptBase64.DecodeString(aerospikeSalt) // decoding this constant cannot fail
	key := append([]byte(password), 0)
	c, err := blowfish.NewSaltedCipher(key, salt)
	if err != nil {
		return "", err
	}
	for range 1 << bcryptCost {
		blowfish.ExpandKey(key, c)
		blowfish.ExpandKey(salt, c)
	}
	text := []byte("OrpheanBeholderScryDoubt") // bcrypt's fixed plaintext, which is encrypted 64 times
	for at := 0; at < len(text); at += blowfish.BlockSize {
		for range 64 {
			c.Encrypt(text[at:], text[at:])
		}
	}
	return fmt.Sprintf("$2a$%d$%s%s", bcryptCost, aerospikeSalt, bcryptBase64.EncodeToString(text[:23])), nil
}

// HashPassword returns the hash of a password in the form that the access rules store.
func HashPassword(password string) (string, error) {
	credential, err := Credential(password)
	if err != nil {
		return "", err
	}
	return HashCredential(credential), nil
}

// HashCredential is like HashPassword, but takes the result of Credential instead of the password.
func HashCredential(credential string) string {
	salt := make([]byte, saltLen)
	rand.Read(salt) // never fails
	return hashWith(salt, credential)
}

func hashWith(salt []byte, credential string) string {
	return encodeHash(salt, argon2.IDKey([]byte(credential), salt, argonPasses, argonMemoryKB, 1, argonKeyLen))
}

// HashSuccessor is like HashCredential, but derives the salt from the salt of the previous hash and a label, so that
// Succeeds can recognise the result.
func HashSuccessor(previous, label, credential string) string {
	return hashWith(nextSalt(saltOf(previous), label), credential)
}

// Succeeds reports whether hash results from previous by at most limit calls of HashSuccessor with the given label.
func Succeeds(hash, previous, label string, limit int) bool {
	salt, want := saltOf(previous), saltOf(hash)
	for range limit {
		salt = nextSalt(salt, label)
		if bytes.Equal(salt, want) {
			return true
		}
	}
	return false
}

func nextSalt(salt []byte, label string) []byte {
	sum := sha256.Sum256(slices.Concat(salt, []byte(label)))
	return sum[:saltLen]
}

// saltOf returns nil if the hash is malformed.
func saltOf(hash string) []byte {
	parts := strings.Split(hash, "$")
	if len(parts) != 6 {
		return nil
	}
	salt, err := base64.RawStdEncoding.DecodeString(parts[4])
	if err != nil {
		return nil
	}
	return salt
}

// encodeHash formats a hash in the PHC string format, which includes the hash parameters.
func encodeHash(salt, key []byte) string {
	b64 := base64.RawStdEncoding
	return fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=1$%s$%s", argon2.Version, argonMemoryKB, argonPasses, b64.EncodeToString(salt), b64.EncodeToString(key))
}

// Matches reports whether credential matches hash. The cost parameters are read from the hash. To limit the
// time and memory that a login can use, a hash is rejected without checking if one of its parameters is more
// than four times the current setting.
func Matches(hash, credential string) bool {
	var version, memory, passes uint32
	parts := strings.Split(hash, "$")
	if len(parts) != 6 || parts[1] != "argon2id" {
		return false
	}
	if _, err := fmt.Sscanf(parts[2]+" "+parts[3], "v=%d m=%d,t=%d,p=1", &version, &memory, &passes); err != nil {
		return false
	}
	salt := saltOf(hash)
	want, err := base64.RawStdEncoding.DecodeString(parts[5])
	if salt == nil || err != nil || version != argon2.Version || len(want) != argonKeyLen ||
		passes < 1 || passes > 4*argonPasses || memory > 4*argonMemoryKB {
		return false
	}
	got := argon2.IDKey([]byte(credential), salt, passes, memory, 1, argonKeyLen)
	return subtle.ConstantTimeCompare(got, want) == 1
}

// NobodysHash is checked in place of a missing password hash, so that the duration of a login does
// not reveal whether the user exists.
var NobodysHash = encodeHash(make([]byte, saltLen), make([]byte, argonKeyLen))

const (
	// TokenPrefix starts every token, so that secret scanners can detect tokens that were published by mistake.
	TokenPrefix = "arion_"
	tokenLen    = 32
)

// NewToken generates a random token, and returns it with the hash that the access rules store.
func NewToken() (token, hash string, err error) {
	secret := make([]byte, tokenLen)
	rand.Read(secret) // never fails
	token = TokenPrefix + base64.RawURLEncoding.EncodeToString(secret)
	return token, HashToken(token), nil
}

// HashToken returns the hash under which a token is stored. Tokens have 256 random bits, so unlike
// passwords they need neither a salt nor a slow hash.
func HashToken(token string) string {
	sum := sha256.Sum256([]byte(token))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// TokenID derives a short identifier from a token's hash. The identifier is used to list and to drop tokens.
func TokenID(hash string) string {
	sum := sha256.Sum256([]byte(hash))
	return fmt.Sprintf("%x", sum[:4])
}

// Bearer returns the Authorization header for a token.
func Bearer(token string) string { return "Bearer " + token }

// Basic returns the Authorization header for a user name and password.
func Basic(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}
