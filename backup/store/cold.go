package store

import (
	"context"
	"errors"
)

// ErrCold means that an object exists but is in cold storage. It cannot be read until it has been restored
// through the storage provider.
var ErrCold = errors.New("the object is in an archive storage class")

// Tiered is a Store whose provider can move objects to an archive storage class, such as Amazon's Glacier.
type Tiered interface {
	// Reusable is like Has, but returns false for an object in an archive storage class, even while a temporary
	// restored copy is readable.
	Reusable(ctx context.Context, name string) (bool, error)
}

// Reusable reports whether s contains the named object in a state in which a new backup can refer to it. If
// not, the caller must upload the object with Put.
func Reusable(ctx context.Context, s Store, name string) (bool, error) {
	if tiered, ok := unsealed(s).(Tiered); ok {
		return tiered.Reusable(ctx, name)
	}
	return s.Has(ctx, name)
}
