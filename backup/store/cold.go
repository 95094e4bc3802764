package store

import (
	"context"
	"errors"
)

// ErrCold means that an object exists, but cannot be read until its provider has been asked to restore it.
var ErrCold = errors.New("the object is in an archive storage class")

// Tiered is a Store whose provider can move objects to an archive storage class, such as Amazon's Glacier.
type Tiered interface {
	// Reusable is Has, but false for an archived object, even while a temporary copy of it can be read.
	Reusable(ctx context.Context, name string) (bool, error)
}

// Reusable reports whether s has an object on which a new backup may depend. If not, a Put makes it so.
func Reusable(ctx context.Context, s Store, name string) (bool, error) {
	if tiered, ok := unsealed(s).(Tiered); ok {
		return tiered.Reusable(ctx, name)
	}
	return s.Has(ctx, name)
}
