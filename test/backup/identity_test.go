package backup_test

import (
	"context"
	"io"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/test/cluster"
)

// No request can reach Amazon: serveBuckets replaces the S3 client.
func TestRefusedLocationGetsNoRequest(t *testing.T) {
	t.Setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:9")
	var requests atomic.Int32
	a := newBucket()
	a.step = func(context.Context, string, string) error {
		requests.Add(1)
		return nil
	}
	serveBuckets(t, map[string]store.Store{"a": a})
	cluster.Virtual(t, cluster.Options{Replicas: 1, Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		f := fixtureOf(t, c)
		f.must("create users -r 1 -e storage.shards=1")
		for _, line := range []string{
			"backup create s3://a users", "envs set changes.archive s3://a --table users",
			"create notes -r 1 -e changes.archive=s3://a",
		} {
			f.refuses(line, "AWS_ENDPOINT_URL is set")
		}
		require.Zero(t, requests.Load())
		f.must("backup create s3://a?endpoint=http://127.0.0.1:9 users --wait")
		require.Positive(t, requests.Load())
	})
}

func TestDamagedBackupReplacesNoIntactOne(t *testing.T) {
	withBuckets(t, nil, func(f *fixture, a bucket) {
		f.must("backup create s3://a users --wait")
		first := a.below("files/")
		f.must("set later sort value --table users")
		f.must("backup create s3://a users --wait")
		for _, o := range a.below("files/") {
			if !slices.ContainsFunc(first, func(old store.Object) bool { return old.Name == o.Name }) {
				a.objects.Delete(o.Name)
			}
		}
		f.must("backup create s3://a orders --keep 1 --wait")
		require.Equal(f, []string{"users", "users", "orders"}, f.contents())
		f.must("backup create s3://a users --keep 1 --wait")
		require.Equal(f, []string{"orders", "users"}, f.contents())
	})
}

func TestLastBackupBelongsToTheTableAndNotToItsName(t *testing.T) {
	withBuckets(t, nil, func(f *fixture, a bucket) {
		const saved, none = `"last_backup":[{"error":null,"plan":"once","time":"2030-`, `"last_backup":[]`
		shows := func(table, want string) { require.Contains(f, f.must("table show -o json "+table), want, table) }
		f.must("backup create s3://a users --wait")
		shows("users", saved)
		shows("users", `"to":"s3://a"`)
		shows("orders", none)

		f.must("table swap users orders")
		shows("users", none)
		shows("orders", saved)
		f.must("table rename orders people")
		f.must("backup cancel once")
		shows("people", saved)

		for _, o := range a.below("files/") {
			a.objects.Delete(o.Name)
		}
		shows("people", none)
	})
}
