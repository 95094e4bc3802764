// Package secrets encodes, hashes and checks passwords and tokens, for clients and servers alike.
package secrets

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/crypto/argon2"
	"golang.org/x/crypto/blowfish"
)

// A password is hashed twice. Credential applies bcrypt with a fixed salt, because that result is
// all the server ever sees from an Aerospike client. It is as good as the password and must be kept
// as secret. HashCredential then applies argon2id with a random salt, and only that hash is stored.

// The cost of argon2id, of OWASP's recommendations: 19 MB, two passes. The hash says it, so
// it can be raised.
const (
	argonMemoryKB = 19 << 10
	argonPasses   = 2
	argonKeyLen   = 32
	saltLen       = 16
)

// ErrUnproven is the one answer to a wrong password, token or name.
var ErrUnproven = errors.New("wrong user, password or token")

const (
	// Aerospike's clients send a password as its bcrypt hash with this salt, always the same.
	aerospikeSalt = "7EqJtq98hPqEX7fNZaFWoO"
	bcryptCost    = 10
	maxPassword   = 72 // bytes that bcrypt looks at
)

var bcryptBase64 = base64.NewEncoding("./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789").WithPadding(base64.NoPadding)

// Credential returns the 60 characters that Aerospike's clients send in place of a password. Stored
// hashes are made from these, so that one password serves every protocol. The algorithm is bcrypt,
// written out here because package bcrypt does not let its caller choose the salt.
func Credential(password string) (string, error) {
	if password == "" || len(password) > maxPassword {
		return "", fmt.Errorf("a password must be 1 to %d bytes long", maxPassword)
	}
	salt, _ := bcryptBase64.DecodeString(aerospikeSalt) // a constant
	key := append([]byte(password), 0)
	c, err := blowfish.NewSaltedCipher(key, salt)
	if err != nil {
		return "", err
	}
	for range 1 << bcryptCost {
		blowfish.ExpandKey(key, c)
		blowfish.ExpandKey(salt, c)
	}
	text := []byte("OrpheanBeholderScryDoubt") // bcrypt's, encrypted 64 times
	for at := 0; at < len(text); at += blowfish.BlockSize {
		for range 64 {
			c.Encrypt(text[at:], text[at:])
		}
	}
	return fmt.Sprintf("$2a$%d$%s%s", bcryptCost, aerospikeSalt, bcryptBase64.EncodeToString(text[:23])), nil
}

// HashPassword gives what the rules keep of a password.
func HashPassword(password string) (string, error) {
	credential, err := Credential(password)
	if err != nil {
		return "", err
	}
	return HashCredential(credential), nil
}

// HashCredential is HashPassword for what Credential makes of a password.
func HashCredential(credential string) string {
	salt := make([]byte, saltLen)
	rand.Read(salt) // never fails
	return encodeHash(salt, argon2.IDKey([]byte(credential), salt, argonPasses, argonMemoryKB, 1, argonKeyLen))
}

// encodeHash writes a hash in the PHC string format, which names its parameters.
func encodeHash(salt, key []byte) string {
	b64 := base64.RawStdEncoding
	return fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=1$%s$%s", argon2.Version, argonMemoryKB, argonPasses, b64.EncodeToString(salt), b64.EncodeToString(key))
}

// Matches reports whether hash is that of the credential. The cost parameters come from the hash.
// If one is more than four times the current setting the hash is rejected unchecked, which bounds
// the time and memory of a login.
func Matches(hash, credential string) bool {
	var version, memory, passes uint32
	parts := strings.Split(hash, "$")
	if len(parts) != 6 || parts[1] != "argon2id" {
		return false
	}
	if _, err := fmt.Sscanf(parts[2]+" "+parts[3], "v=%d m=%d,t=%d,p=1", &version, &memory, &passes); err != nil {
		return false
	}
	salt, err := base64.RawStdEncoding.DecodeString(parts[4])
	want, err2 := base64.RawStdEncoding.DecodeString(parts[5])
	if err != nil || err2 != nil || version != argon2.Version || len(want) != argonKeyLen ||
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
	// TokenPrefix lets scanners find tokens that were published by mistake.
	TokenPrefix = "arion_"
	tokenLen    = 32
)

// NewToken draws a token, and gives what the rules keep of it.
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

// TokenID names a token by its hash, in lists and to drop it.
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
