package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
)

// If a mount is missing, its path leads to the machine's own disk, which would take backups where no
// restore finds them. The shared directory is recognised by the mark that its first backup has left.

// Mark is the object that a cluster writes when it claims a store.
const Mark = "cluster"

// ErrNotMounted means that a directory has no Mark.
var ErrNotMounted = errors.New("no backup was made there yet, or backup.dir is not mounted")

// Directory returns the absolute path of a store that is a directory, and "" for any other.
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

// DirectoryOf is Directory for a URL. It is also "" if the URL cannot be opened.
func (o Options) DirectoryOf(text string) string {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "file" {
		return ""
	}
	s, _ := openDir(u, o.Dir) // nil after an error
	return Directory(s)
}

// CheckMount returns ErrNotMounted if s is a directory without a Mark. Other stores need no mount.
func CheckMount(ctx context.Context, s Store) error {
	if Directory(s) == "" {
		return nil
	}
	if marked, err := s.Has(ctx, Mark); marked || err != nil {
		return err
	}
	return ErrNotMounted
}

// Guard returns s as a store that fails with ErrNotMounted while CheckMount does. It then writes
// nothing, and reports no object as missing.
func Guard(s Store) Store {
	if Directory(s) == "" {
		return s
	}
	return guarded{s}
}

// OpenGuarded is Open followed by Guard. It is for whoever writes to a store that has been claimed.
func (o Options) OpenGuarded(text string) (Store, error) {
	s, err := o.Open(text)
	if err != nil {
		return nil, err
	}
	return Guard(s), nil
}

type guarded struct{ store Store }

// do checks the mount before f, and again after it, since the mount may have gone in between.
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
