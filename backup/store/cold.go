package store

import (
	"context"
	"errors"
	"os"
)

// ErrCold means that an object exists but is in cold storage. It cannot be read until it has been restored
// through the storage provider.
var ErrCold = errors.New("the object is in an archive storage class")

// Tiered is a Store whose provider can move objects to an archive storage class, such as Amazon's Glacier.
type Tiered interface {
	// Reusable is like Has, but returns false for an object of another size, and for one in an archive storage
	// class, even while a temporary restored copy is readable.
	Reusable(ctx context.Context, name string, size int64) (bool, error)
}

// Reusable reports whether s contains the named object in a state in which a new backup can refer to it. If
// not, the caller must upload the object with Put. size is the StoredSize that the object must have.
func Reusable(ctx context.Context, s Store, name string, size int64) (bool, error) {
	switch s := unsealed(s).(type) {
	case Tiered:
		return s.Reusable(ctx, name, size)
	case dir: // a listing would read the whole directory
		o, err := s.object(ctx, name)
		if errors.Is(err, os.ErrNotExist) {
			return false, nil
		}
		return err == nil && o.Size == size, err
	}
	objects, err := s.List(ctx, name)
	return len(objects) > 0 && objects[0].Name == name && objects[0].Size == size, err
}
