package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
)

// If a shared directory is not mounted, its path refers to the local disk, and backups would be written where
// no restore can find them. To detect this, the code checks for the marker object that the first backup wrote
// to the shared directory.

// Mark is the name of the marker object that a cluster writes when it claims a store.
const Mark = "cluster"

// ErrNotMounted means that a directory does not contain the Mark object.
var ErrNotMounted = errors.New("no backup has been made in this location yet, or backup.dir is not mounted")

// Directory returns the absolute path of a directory store, or "" for any other kind of store.
func Directory(s Store) string {
	switch s := s.(type) {
	case dir:
		return s.root
	case *sealed:
		return Directory(s.Store)
	case guarded:
		return Directory(s.store)
	}
	return ""
}

// DirectoryOf is like Directory, but takes a URL. It also returns "" if the URL cannot be opened.
func (o Options) DirectoryOf(text string) string {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "file" {
		return ""
	}
	s, _ := openDir(u, o.Dir) // s is nil on error
	return Directory(s)
}

// CheckMount returns ErrNotMounted if s is a directory that does not contain the Mark object. It returns nil
// for stores that are not directories.
func CheckMount(ctx context.Context, s Store) error {
	if Directory(s) == "" {
		return nil
	}
	if marked, err := s.Has(ctx, Mark); marked || err != nil {
		return err
	}
	return ErrNotMounted
}

// Guard wraps s so that every operation fails with ErrNotMounted if CheckMount finds that the directory is not
// mounted. In that state, the wrapper writes nothing and never reports an object as missing.
func Guard(s Store) Store {
	if Directory(s) == "" {
		return s
	}
	return guarded{s}
}

// OpenGuarded calls Open and then Guard. Use it to write to a store that has already been claimed.
func (o Options) OpenGuarded(text string) (Store, error) {
	s, err := o.Open(text)
	if err != nil {
		return nil, err
	}
	return Guard(s), nil
}

type guarded struct{ store Store }

// do runs f, and checks the mount both before and after, because the directory may be unmounted while f runs.
func (g guarded) do(ctx context.Context, name string, f func() error) error {
	err := CheckMount(ctx, g.store)
	if err == nil {
		failed := f()
		if err = CheckMount(ctx, g.store); err == nil {
			return failed
		}
	}
	return fmt.Errorf("%s in %s: %w", cmp.Or(name, "objects"), Directory(g.store), err)
}

func (g guarded) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	return g.do(ctx, name, func() error { return g.store.Put(ctx, name, size, r) })
}

func (g guarded) Get(ctx context.Context, name string) (r io.ReadCloser, err error) {
	err = g.do(ctx, name, func() (err error) {
		r, err = g.store.Get(ctx, name)
		return err
	})
	if err != nil && r != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, err
}

func (g guarded) Has(ctx context.Context, name string) (has bool, err error) {
	err = g.do(ctx, name, func() (err error) {
		has, err = g.store.Has(ctx, name)
		return err
	})
	return has && err == nil, err
}

func (g guarded) List(ctx context.Context, prefix string) (all []Object, err error) {
	err = g.do(ctx, prefix, func() (err error) {
		all, err = g.store.List(ctx, prefix)
		return err
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

func (g guarded) Remove(ctx context.Context, name string) error {
	return g.do(ctx, name, func() error { return g.store.Remove(ctx, name) })
}
