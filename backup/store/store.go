// Package store keeps objects under names: in a directory that all servers share, or in an
// object store that speaks the protocol of Amazon S3.
package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/durable"
)

// ErrNotExist: there is no object of that name.
var ErrNotExist = errors.New("no such object")

// Object is one that List found.
type Object struct {
	Name     string
	Size     int64 // as it lies there
	Modified time.Time
	// MayBeCold says that reading an object of its storage class may fail with ErrCold.
	MayBeCold bool
}

// Store keeps objects. Names are paths with slashes. It is safe for concurrent use, also by several
// servers. There are no conditional writes: of two puts under one name, either may win.
//
// A failure must never look like absence. Garbage collection deletes the files of every manifest
// that it does not find.
type Store interface {
	// Put creates or replaces an object of size bytes. Readers see the old content or the new,
	// never a part. If r fails before size bytes, nothing changes; after other errors the outcome
	// is unknown.
	Put(ctx context.Context, name string, size int64, r io.Reader) error
	// Get opens an object. Errors wrap ErrNotExist if there is none.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// Has tells whether there is an object.
	Has(ctx context.Context, name string) (bool, error)
	// List returns all objects whose names begin with prefix, at any depth, sorted bytewise by
	// name.
	List(ctx context.Context, prefix string) ([]Object, error)
	// Remove deletes an object; one that does not exist is fine.
	Remove(ctx context.Context, name string) error
}

// Options say what may be opened, and how.
type Options struct {
	// Dir is the directory below which file: URLs must lie; empty forbids them. URLs come from
	// clients, who must not be able to read or write just anywhere on a server.
	Dir string
	// Key, if set, is 32 bytes with which everything is encrypted.
	Key []byte
}

// OpenS3 opens s3:// URLs. Importing package s3 sets it.
var OpenS3 = func(*url.URL) (Store, error) { return nil, errors.New("this program was built without S3 support") }

// Open opens what a URL names:
//
//	file:///srv/backups/arion   a directory
//	file:name                   the same below Options.Dir
//	s3://bucket/prefix          Amazon S3, or with ?endpoint=http://host:port another server.
//	                            ?region= tells the region. Keys are found as by Amazon's own
//	                            tools: AWS_ACCESS_KEY_ID, ~/.aws/credentials, the machine's role
func (o Options) Open(text string) (Store, error) {
	u, err := url.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%q is not a valid URL: %w", text, err)
	}
	var s Store
	switch u.Scheme {
	case "file":
		s, err = openDir(u, o.Dir)
	case "s3":
		s, err = OpenS3(u)
	default:
		err = fmt.Errorf("unsupported location %q: use file:NAME (under backup.dir), file:///DIR or s3://BUCKET/PREFIX", text)
	}
	if err != nil {
		return nil, err
	}
	if len(o.Key) > 0 {
		return newSealed(s, o.Key)
	}
	return s, nil
}

// Same reports whether two URLs name one place, as far as their text tells.
func (o Options) Same(a, b string) bool {
	o.Key = nil
	x, errX := o.Open(a)
	y, errY := o.Open(b)
	return errX == nil && errY == nil && location(x) == location(y)
}

// Located is a Store that is opened anew for each URL, and so cannot be compared itself.
type Located interface {
	// Location is equal for stores of the same place.
	Location() any
	// Path names the place on its server. It leaves out the server, which may have several addresses.
	Path() string
}

func location(s Store) any {
	if l, ok := s.(Located); ok {
		return l.Location()
	}
	return s
}

// Identities returns names for the place of s. Two stores of one place have a name in common, even if they reach it
// through different links, mounts or endpoints. Stores of different places rarely do. A directory must have its Mark.
func Identities(ctx context.Context, s Store) ([]string, error) {
	if l, ok := unsealed(s).(Located); ok {
		return []string{l.Path()}, nil
	}
	d := dir{Directory(s)}
	root, err := resultOf(ctx, d.access(d.root), func() (string, error) { return filepath.EvalSymlinks(d.root) })
	if err != nil {
		return nil, err
	}
	mark, err := d.stat(ctx, filepath.Join(root, Mark))
	if err != nil {
		return nil, err
	}
	return []string{root, mark.ModTime().UTC().String()}, nil // the time is the same in every mount
}

// dir is a Store of files.
type dir struct{ root string }

// openDir opens a file: URL, which must lie in or below allowed. The check is on the text of the
// path and does not resolve symbolic links.
func openDir(u *url.URL, allowed string) (Store, error) {
	root := u.Path
	switch {
	case allowed == "":
		return nil, errors.New("file: locations are disabled because backup.dir is not set; on every server, set " +
			"backup.dir to the directory that may contain backups, and restart the server")
	case u.Host != "":
		return nil, fmt.Errorf("%s: an absolute path needs three slashes, as in file:///%s%s", u, u.Host, u.Path)
	case u.Opaque == "" && u.Path == "":
		return nil, errors.New("the file: URL has no directory; use file:NAME or file:///DIR")
	case u.Opaque != "":
		root = filepath.Join(allowed, u.Opaque)
	}
	base, err := filepath.Abs(allowed)
	if err == nil {
		root, err = filepath.Abs(root)
	}
	if err != nil {
		return nil, err
	}
	if rel, err := filepath.Rel(base, root); err != nil || rel == ".." || strings.HasPrefix(rel, ".."+string(filepath.Separator)) {
		return nil,
			fmt.Errorf("%s is outside %s, the directory set by backup.dir; use file:NAME for a subdirectory of it", root, base)
	}
	return dir{root}, nil
}

// path refuses names that would lead out of the directory.
func (d dir) path(name string) (string, error) {
	if !filepath.IsLocal(name) {
		return "", fmt.Errorf("invalid object name %q", name)
	}
	return filepath.Join(d.root, filepath.FromSlash(name)), nil
}

const partSuffix = ".part"

// Put writes and syncs a temporary file and renames it into place. List hides temporary files,
// including those that a crash has left behind.
func (d dir) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	path, err := d.path(name)
	if err != nil {
		return err
	}
	f, err := d.open(ctx, path, createPart)
	if err != nil {
		return durable.ExplainReadOnly(err)
	}
	n, err := io.Copy(Steady(f), Stoppable(ctx, r))
	if err == nil && n != size {
		err = fmt.Errorf("put %s: wrote %d bytes, expected %d", name, n, size)
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = d.change(path).run(ctx, func() error { return os.Rename(f.raw.Name(), path) })
	}
	if err != nil {
		return errors.Join(err, d.remove(ctx, f.raw.Name()))
	}
	return d.syncParents(ctx, name)
}

// createPart creates the temporary file for the object at path.
func createPart(path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	return os.CreateTemp(filepath.Dir(path), filepath.Base(path)+"-*"+partSuffix)
}

func (d dir) remove(ctx context.Context, path string) error {
	return d.change(path).run(ctx, func() error { return os.Remove(path) })
}

// syncParents makes the whole path of an object durable: any directory on it may be new.
func (d dir) syncParents(ctx context.Context, name string) error {
	for name != "." {
		name = filepath.Dir(name)
		path := filepath.Join(d.root, name)
		if err := d.access(path).run(ctx, func() error { return durable.SyncDir(path) }); err != nil {
			return err
		}
	}
	return nil
}

// Stoppable returns a reader that fails once ctx has ended, so that a long copy ends with it.
func Stoppable(ctx context.Context, r io.Reader) io.Reader { return &stoppable{ctx, r} }

type stoppable struct {
	ctx context.Context
	r   io.Reader
}

func (s *stoppable) Read(b []byte) (int, error) {
	if err := s.ctx.Err(); err != nil {
		return 0, err
	}
	return s.r.Read(b)
}

// Steady returns a writer that syncs f every steadyBytes. Syncing hundreds of megabytes at once
// would stall the raft log on the same disk. The caller must still sync at the end.
func Steady(f SyncWriter) io.Writer { return &steady{f: f} }

// SyncWriter is a file that can be written and synced.
type SyncWriter interface {
	io.Writer
	Sync() error
}

type steady struct {
	f     SyncWriter
	dirty int
}

// steadyBytes takes a disk some milliseconds.
const steadyBytes = 2 << 20

func (s *steady) Write(b []byte) (int, error) {
	n, err := s.f.Write(b)
	if s.dirty += n; err == nil && s.dirty >= steadyBytes {
		s.dirty, err = 0, s.f.Sync()
	}
	return n, err
}

func (d dir) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	path, err := d.path(name)
	if err != nil {
		return nil, err
	}
	f, err := d.open(ctx, path, os.Open)
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s", ErrNotExist, path)
	}
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (d dir) Has(ctx context.Context, name string) (bool, error) {
	path, err := d.path(name)
	if err != nil {
		return false, err
	}
	_, err = d.stat(ctx, path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func (d dir) List(ctx context.Context, prefix string) (all []Object, err error) {
	if _, err := d.path(prefix + "x"); err != nil { // any name that begins so
		return nil, err
	}
	parent := prefix[:strings.LastIndexByte(prefix, '/')+1]
	names, err := d.names(ctx, parent, func(e os.DirEntry) bool {
		return (e.IsDir() || isObject(e)) && strings.HasPrefix(parent+e.Name(), prefix)
	})
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if strings.HasSuffix(name, "/") {
			below, err := d.List(ctx, name)
			if err != nil {
				return nil, err
			}
			all = append(all, below...)
			continue
		}
		o, err := d.object(ctx, name)
		if err == nil {
			all = append(all, o)
		} else if !errors.Is(err, os.ErrNotExist) {
			return nil, err // the files of a manifest that was left out would count as garbage
		}
	}
	return all, nil
}

func (d dir) Remove(ctx context.Context, name string) error {
	path, err := d.path(name)
	if err != nil {
		return err
	}
	if err := d.remove(ctx, path); !errors.Is(err, os.ErrNotExist) {
		return durable.ExplainReadOnly(err)
	}
	return nil
}
