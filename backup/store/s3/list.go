package s3

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/arionkv/arion/backup/store"
)

// list yields the objects whose names start with prefix and sort after the given name. If deep is false, a
// subdirectory is yielded as one entry instead of its contents. Pages of the listing are requested lazily.
func (b *bucket) list(ctx context.Context, prefix, after string, deep bool) iter.Seq2[store.Object, error] {
	return store.Listing(func(yield func(store.Object) bool) error {
		options := minio.ListObjectsOptions{Prefix: b.prefix + prefix, Recursive: deep, FetchOwner: new(false)}
		if after != "" {
			options.StartAfter = b.prefix + after
		}
		return b.failed(prefix, b.do(func(c *minio.Client) error {
			begun := false
			for o := range c.ListObjectsIter(ctx, b.name, options) {
				if o.Err != nil && begun {
					//nolint:errorlint // b.do might retry if wrapped
					return cmp.Or(ctx.Err(), fmt.Errorf("the listing was interrupted: %v", o.Err))
				}
				begun = true
				if o.Err != nil || !yield(b.objectOf(&o)) {
					return o.Err
				}
			}
			return ctx.Err() // the library reports no error for a cancelled listing
		}))
	})
}

func (b *bucket) objectOf(o *minio.ObjectInfo) store.Object {
	return store.Object{
		Name: strings.TrimPrefix(o.Key, b.prefix), Size: o.Size, Modified: o.LastModified,
		MayBeCold: isArchiveClass(o.StorageClass) || o.StorageClass == intelligentTiering,
	}
}

func (b *bucket) List(ctx context.Context, prefix string) (all []store.Object, _ error) {
	for o, err := range b.list(ctx, prefix, "", true) {
		if err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	return all, nil
}

// Dirs implements store.Browser.
func (b *bucket) Dirs(ctx context.Context, dir string) (dirs []string, _ error) {
	for o, err := range b.list(ctx, dir, "", false) {
		if err != nil {
			return nil, err
		}
		if strings.HasSuffix(o.Name, "/") && o.Name != dir { // some tools create an empty object to represent a directory
			dirs = append(dirs, o.Name)
		}
	}
	return dirs, nil
}

// Objects implements store.Browser.
func (b *bucket) Objects(ctx context.Context, dir, after string) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		for o, err := range b.list(ctx, dir, after, false) {
			if !strings.HasSuffix(o.Name, "/") && !yield(o, err) {
				return
			}
		}
	}
}
