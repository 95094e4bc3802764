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

// Browser is a Store that can list a part of a directory at the cost of that part. Implementing it is
// optional; see Browse. The name of a directory ends with a slash, and all names are complete.
type Browser interface {
	// Dirs returns the directories directly in dir, in any order. Some may be empty.
	Dirs(ctx context.Context, dir string) ([]string, error)
	// Objects yields the objects directly in dir whose names are greater than after, sorted bytewise.
	// If the listing is cut short, its last item is an error.
	Objects(ctx context.Context, dir, after string) iter.Seq2[Object, error]
}

// Browse returns s as a Browser. If it is none, each call lists everything below its directory.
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

// Listing makes an iterator of list, which must return when yield returns false. Unless that has
// happened, an error of list is the last item.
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

// entriesAtOnce is how much of a directory is read between two looks at the context.
const entriesAtOnce = 1024

// names returns the complete names of the wanted entries of a directory, sorted.
// The names of directories end with a slash.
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
		if errors.Is(err, io.EOF) || errors.Is(err, os.ErrNotExist) { // or the directory has just been removed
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

// object describes a file for a listing, which ends with ctx.
func (d dir) object(ctx context.Context, name string) (Object, error) {
	info, err := d.stat(ctx, filepath.Join(d.root, name))
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return Object{}, err
	}
	return Object{Name: name, Size: info.Size(), Modified: info.ModTime()}, nil
}

// Objects has to read all names of the directory, but looks only at the files that it yields.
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
			case errors.Is(err, os.ErrNotExist): // removed a moment ago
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
