package store

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/minio/sio"
)

// sealed encrypts what goes into a Store. An object is
//
//	┌──────────┬──────────────────────────────────────────┐
//	│ 32 bytes │ 0 and the content, as DARE 2.0 encrypts  │
//	└──────────┴──────────────────────────────────────────┘
//	 random      (it knows no empty content)
//
// with a key of its own, made of the store's, the random bytes and the name: an object
// that was changed, cut or put under another name does not open.
//
// Names are not encrypted, and List reports the sizes of the encrypted objects.
type sealed struct {
	Store
	key []byte
}

const (
	keyLen  = 32
	saltLen = 32
)

// ReadKey reads a key in hex from a file. An empty path gives a nil key, which means no encryption;
// a missing file is an error.
func ReadKey(path string) ([]byte, error) {
	if path == "" {
		return nil, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the backup encryption key: %w", err)
	}
	return ParseKey(text, path)
}

// ParseKey reads a key in hex. Errors name its source.
func ParseKey(text []byte, source string) ([]byte, error) {
	key, err := hex.DecodeString(strings.TrimSpace(string(text)))
	if err != nil || len(key) != keyLen {
		return nil, fmt.Errorf(
			"invalid backup encryption key: %s must contain %d bytes in hex; generate a key with `openssl rand -hex %d`",
			source, keyLen, keyLen)
	}
	return key, nil
}

func newSealed(s Store, key []byte) (Store, error) {
	if len(key) != keyLen {
		return nil, fmt.Errorf("the backup encryption key must be %[2]d bytes long (got %[1]d)", len(key), keyLen)
	}
	return &sealed{s, key}, nil
}

func (s *sealed) config(salt []byte, name string) sio.Config {
	h := hmac.New(sha256.New, s.key)
	h.Write(salt)
	h.Write([]byte(name))
	return sio.Config{MinVersion: sio.Version20, Key: h.Sum(nil)}
}

func (s *sealed) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	salt := make([]byte, saltLen)
	_, _ = rand.Read(salt) // never fails
	content, err := sio.EncryptReader(io.MultiReader(strings.NewReader("\x00"), r), s.config(salt, name))
	if err != nil {
		return err
	}
	return s.Store.Put(ctx, name, StoredSize(size, s.key), io.MultiReader(bytes.NewReader(salt), content))
}

// Get consumes the leading zero byte, so that a wrong key is detected when the object is opened.
func (s *sealed) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	r, err := s.Store.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	o := &opened{source: source{ReadCloser: r}, name: name}
	salt, err := io.ReadAll(io.LimitReader(r, saltLen)) // too short a one leaves nothing that would open
	if err == nil {
		o.plain, err = sio.DecryptReader(&o.source, s.config(salt, name))
	}
	if err == nil {
		_, err = io.CopyN(io.Discard, o, 1)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", name, err), r.Close())
	}
	return o, nil
}

// ErrSealed: an encrypted object fails its authentication.
var ErrSealed = errors.New("does not open with this key, or was changed")

// source remembers why an encrypted object could not be read. The decryption cannot tell a lost
// connection from an object that was cut short, and only the latter is damage.
type source struct {
	io.ReadCloser
	failure error
}

func (s *source) Read(b []byte) (int, error) {
	n, err := s.ReadCloser.Read(b)
	if err != nil && err != io.EOF {
		s.failure = err
	}
	return n, err
}

// opened reads the plaintext of an object.
type opened struct {
	source
	plain io.Reader
	name  string
}

func (o *opened) Read(b []byte) (int, error) {
	n, err := o.plain.Read(b)
	if o.failure != nil {
		err = fmt.Errorf("read %s: %w", o.name, o.failure)
	} else if errors.As(err, new(sio.Error)) {
		err = fmt.Errorf("%s %w: %w", o.name, ErrSealed, err)
	}
	return n, err
}

// unsealed returns the store that holds the objects of s, for questions that do not concern their content.
func unsealed(s Store) Store {
	if encrypted, ok := s.(*sealed); ok {
		return encrypted.Store
	}
	return s
}
