package backup_test

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
)

// bucket is a store in memory, which servers in virtual time can use.
type bucket struct {
	objects *sync.Map // []byte by name
	// step is called at each step of a request, and fails it by returning an error.
	step func(ctx context.Context, step, name string) error
}

// The steps that follow the arrival of a request.
const (
	stepBody  = "body"  // the second half of a download
	stepReply = "reply" // the answer to a put that has taken effect
)

func newBucket() bucket {
	return bucket{new(sync.Map), func(ctx context.Context, _, _ string) error { return ctx.Err() }}
}

// serveBuckets makes s3://NAME open the store of that name. The test must not be parallel.
func serveBuckets(t *testing.T, stores map[string]store.Store) {
	before := store.OpenS3
	t.Cleanup(func() { store.OpenS3 = before })
	store.OpenS3 = func(u *url.URL) (store.Store, error) { return stores[u.Host], nil }
}

func (b bucket) Location() any { return b.objects }

func (bucket) Path() string { return "bucket" }

func (b bucket) Put(ctx context.Context, name string, _ int64, r io.Reader) error {
	if err := b.step(ctx, "put", name); err != nil {
		return err
	}
	content, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	b.objects.Store(name, content)
	return b.step(ctx, stepReply, name)
}

func (b bucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := b.step(ctx, "get", name); err != nil {
		return nil, err
	}
	found, ok := b.objects.Load(name)
	if !ok {
		return nil, store.ErrNotExist
	}
	content := found.([]byte)
	body := io.Reader(bytes.NewReader(content))
	if err := b.step(ctx, stepBody, name); err != nil {
		body = io.MultiReader(io.LimitReader(body, int64(len(content)/2)), iotest.ErrReader(err))
	}
	return io.NopCloser(body), nil
}

func (b bucket) Has(ctx context.Context, name string) (bool, error) {
	if err := b.step(ctx, "has", name); err != nil {
		return false, err
	}
	_, ok := b.objects.Load(name)
	return ok, nil
}

func (b bucket) List(ctx context.Context, prefix string) ([]store.Object, error) {
	if err := b.step(ctx, "list", prefix); err != nil {
		return nil, err
	}
	return b.below(prefix), nil
}

func (b bucket) below(prefix string) (all []store.Object) {
	sizes := map[string]int{}
	for name, content := range b.objects.Range {
		if strings.HasPrefix(name.(string), prefix) {
			sizes[name.(string)] = len(content.([]byte))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sizes)) {
		all = append(all, store.Object{Name: name, Size: int64(sizes[name]), Modified: time.Now()})
	}
	return all
}

func (b bucket) Remove(ctx context.Context, name string) error {
	if err := b.step(ctx, "remove", name); err != nil {
		return err
	}
	b.objects.Delete(name)
	return nil
}

func fixtureOf(t *testing.T, c *cluster.Cluster) *fixture {
	return &fixture{T: t, ctx: t.Context(), c: c, admin: admin.New(c.Connect())}
}

// try runs one command with the shell's default timeout.
func (f *fixture) try(line string) (output string, ok bool) {
	out, remarks, status := f.c.Shell(f.ctx, strings.Fields(line)...)
	return out + remarks, status == 0
}

// must is try for a command that has to succeed.
func (f *fixture) must(line string) string {
	f.Helper()
	out, ok := f.try(line)
	require.True(f, ok, "%s: %s", line, out)
	return out
}
