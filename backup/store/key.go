package store

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/minio/sio"
)

// ErrOtherKey means that an object was written with another encryption key than this server's, or that only one of
// the two has a key.
var ErrOtherKey = errors.New("all servers that use a location need the same backup.key_file")

// CheckKey returns ErrOtherKey unless the named object, which holds text, was written with the key of s. A missing
// object passes. s must not be guarded.
func CheckKey(ctx context.Context, s Store, name string) error {
	encrypted, err := isEncrypted(ctx, unsealed(s), name)
	_, hasKey := s.(*sealed)
	switch {
	case errors.Is(err, ErrNotExist):
		return nil
	case err != nil:
		return err
	case encrypted && !hasKey:
		return fmt.Errorf("the object %q is encrypted, but this server has no key: %w", name, ErrOtherKey)
	case !encrypted && hasKey:
		return fmt.Errorf("the object %q is not encrypted, but this server has a key: %w", name, ErrOtherKey)
	case !encrypted:
		return nil
	}
	r, err := s.Get(ctx, name)
	if errors.Is(err, ErrSealed) {
		return fmt.Errorf("%w: %w", err, ErrOtherKey)
	}
	if err != nil {
		return err
	}
	return r.Close()
}

// isEncrypted recognises the DARE header after the salt. Its second byte names the cipher, and never occurs in text.
func isEncrypted(ctx context.Context, raw Store, name string) (bool, error) {
	r, err := raw.Get(ctx, name)
	if err != nil {
		return false, err
	}
	head, err := io.ReadAll(io.LimitReader(r, saltLen+2))
	encrypted := len(head) == saltLen+2 && head[saltLen] == sio.Version20 && head[saltLen+1] <= sio.CHACHA20_POLY1305
	return encrypted, errors.Join(err, r.Close())
}

// StoredSize returns the size of the object that holds size bytes, encrypted with key if that is not empty.
func StoredSize(size int64, key []byte) int64 {
	if len(key) == 0 {
		return size
	}
	n, _ := sio.EncryptedSize(uint64(size) + 1) // fails only above 256 TB
	return saltLen + int64(n)
}
