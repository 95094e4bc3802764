package store

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Browser is an optional interface for a Store that can list part of a directory without the cost of listing
// all of it. See Browse. Directory names end with a slash, and all names are full paths within the store.
type Browser interface {
	// Dirs returns the immediate subdirectories of dir, in no particular order. The result may include empty
	// directories.
	Dirs(ctx context.Context, dir string) ([]string, error)
	// Objects yields the objects directly in dir whose names sort after the given name, in byte order. If the
	// listing fails partway, the last item is an error.
	Objects(ctx context.Context, dir, after string) iter.Seq2[Object, error]
}

// Browse returns a Browser for s. If s does not implement Browser, the result falls back to listing
// everything under the directory on each call.
func Browse(s Store) Browser {
	switch s := s.(type) {
	case Browser:
		return s
	case *sealed:
		return Browse(s.Store)
	}
	return fullListing{s}
}

type fullListing struct{ Store }

func (l fullListing) Dirs(ctx context.Context, dir string) (dirs []string, err error) {
	all, err := l.List(ctx, dir)
	for _, o := range all {
		if name, _, deeper := strings.Cut(o.Name[len(dir):], "/"); deeper {
			dirs = append(dirs, dir+name+"/")
		}
	}
	return slices.Compact(dirs), err
}

func (l fullListing) Objects(ctx context.Context, dir, after string) iter.Seq2[Object, error] {
	return Listing(func(yield func(Object) bool) error {
		all, err := l.List(ctx, dir)
		if err != nil {
			return err
		}
		for _, o := range all {
			if o.Name > after && !strings.Contains(o.Name[len(dir):], "/") && !yield(o) {
				break
			}
		}
		return nil
	})
}

// Listing converts the function list into an iterator. list must return as soon as yield returns false. If
// list returns an error, the iterator yields the error as its last item, unless the consumer has already
// stopped.
func Listing[T any](list func(yield func(T) bool) error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		more := true
		err := list(func(item T) bool {
			more = yield(item, nil)
			return more
		})
		if err != nil && more {
			var none T
			yield(none, err)
		}
	}
}

// entriesAtOnce is the number of directory entries that are read between checks for context cancellation.
const entriesAtOnce = 1024

// names returns the sorted full names of the entries in dir for which wanted returns true. Directory names
// end with a slash.
func (d dir) names(ctx context.Context, dir string, wanted func(os.DirEntry) bool) (names []string, err error) {
	path, err := d.path(cmp.Or(dir, "."))
	if err != nil {
		return nil, err
	}
	f, err := d.open(ctx, path, os.Open)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	for ctx.Err() == nil {
		entries, err := f.ReadDir(entriesAtOnce)
		if errors.Is(err, io.EOF) || errors.Is(err, os.ErrNotExist) { // ErrNotExist: the directory was removed concurrently
			slices.Sort(names)
			return names, nil
		}
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			switch {
			case !wanted(e):
			case e.IsDir():
				names = append(names, dir+e.Name()+"/")
			default:
				names = append(names, dir+e.Name())
			}
		}
	}
	return nil, ctx.Err()
}

func (d dir) Dirs(ctx context.Context, dir string) ([]string, error) {
	return d.names(ctx, dir, os.DirEntry.IsDir)
}

func isObject(e os.DirEntry) bool {
	return e.Type().IsRegular() && !strings.HasSuffix(e.Name(), partSuffix)
}

// object returns the listing entry for a file. It fails once ctx is done, which stops the listing.
func (d dir) object(ctx context.Context, name string) (Object, error) {
	info, err := d.stat(ctx, filepath.Join(d.root, name))
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return Object{}, err
	}
	return Object{Name: name, Size: info.Size(), Modified: info.ModTime()}, nil
}

// Objects implements Browser. It has to read every name in the directory, but calls stat only on the files that
// it yields.
func (d dir) Objects(ctx context.Context, dir, after string) iter.Seq2[Object, error] {
	return Listing(func(yield func(Object) bool) error {
		names, err := d.names(ctx, dir, func(e os.DirEntry) bool {
			return isObject(e) && dir+e.Name() > after
		})
		if err != nil {
			return err
		}
		for _, name := range names {
			switch o, err := d.object(ctx, name); {
			case errors.Is(err, os.ErrNotExist): // removed concurrently
			case err != nil:
				return err
			case !yield(o):
				return ctx.Err()
			}
		}
		return nil
	})
}

func (g guarded) Dirs(ctx context.Context, dir string) (dirs []string, err error) {
	err = g.do(ctx, dir, func() (err error) {
		dirs, err = Browse(g.store).Dirs(ctx, dir)
		return err
	})
	return dirs, err
}

func (g guarded) Objects(ctx context.Context, dir, after string) iter.Seq2[Object, error] {
	return Listing(func(yield func(Object) bool) error {
		return g.do(ctx, dir, func() error {
			for o, err := range Browse(g.store).Objects(ctx, dir, after) {
				if err != nil || !yield(o) {
					return err
				}
			}
			return nil
		})
	})
}
