// Package embedded keeps copies of tables of real clusters, in Go, C and Python.
package embedded

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/embedded"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

func table(t *testing.T, c *cluster.Cluster, name string) *client.Table {
	a := admin.New(c.Connect())
	_, err := a.CreateTable(t.Context(), name, admin.CreateOptions{Partitions: 16, Replicas: 3, Envs: map[string]string{setting.Shards: "2", setting.KeepChanges: "600"}})
	require.NoError(t, err)
	require.NoError(t, a.WaitReady(t.Context(), name))
	return a.Client().Table(name)
}

// equal waits until the copy has everything that was written, and compares it with the table.
func equal(t *testing.T, c *cluster.Cluster, table *client.Table, r *embedded.Reader) {
	now := time.Now().Add(time.Second) // clocks may be some milliseconds apart
	c.Eventually("a copy that has caught up", func() error {
		if behind := r.Behind(); time.Now().Add(-behind).Before(now) {
			return fmt.Errorf("%v behind", behind)
		}
		return nil
	})
	scanners, err := table.UnorderedScanners(t.Context(), 1, client.ScanOptions{})
	require.NoError(t, err)
	records := map[string]int{}
	for row, err := range scanners[0].Rows(t.Context()) {
		require.NoError(t, err)
		value, ok := r.Get(row.HashKey, row.SortKey)
		require.True(t, ok, "%s/%s", row.HashKey, row.SortKey)
		require.Equal(t, string(row.Value), string(value))
		records[string(row.HashKey)]++
	}
	require.NotEmpty(t, records)
	for hashKey, n := range records {
		require.Len(t, r.Scan([]byte(hashKey), nil), n, "nothing more than the table has")
	}
}

func TestCopy(t *testing.T) {
	random := seed.Rand(t)
	cluster.Virtual(t, cluster.Options{}, func(t *testing.T, c *cluster.Cluster) {
		users := table(t, c, "users")
		for i := range 300 {
			require.NoError(t, users.Set(t.Context(), fmt.Appendf(nil, "h%d", i%20), fmt.Append(nil, i), []byte("old")))
		}
		dir := t.TempDir()
		open := func() *embedded.Reader {
			r, err := embedded.Open(t.Context(), c.Metas(), "users", dir, embedded.Options{Client: c.ClientOptions(), NeverStale: true})
			require.NoError(t, err)
			return r
		}
		r := open()
		equal(t, c, users, r)

		ctx, stop := context.WithCancel(t.Context())
		written := make(chan struct{})
		go func() {
			defer close(written)
			for i := 0; ctx.Err() == nil; i++ {
				time.Sleep(5 * time.Millisecond)
				hashKey, sortKey := fmt.Appendf(nil, "h%d", random.IntN(20)), fmt.Append(nil, random.IntN(50))
				if random.IntN(3) == 0 {
					_ = users.Del(ctx, hashKey, sortKey)
				} else {
					_ = users.Set(ctx, hashKey, sortKey, fmt.Append(nil, i))
				}
			}
		}()
		for _, name := range c.Replicas()[:2] {
			c.Stop(name)
			c.Restart(name)
		}
		require.NoError(t, r.Close())

		// What somebody has to mend is said at once.
		table(t, c, "others")
		_, err := embedded.Open(t.Context(), c.Metas(), "others", dir, embedded.Options{Client: c.ClientOptions()})
		require.ErrorContains(t, err, `belongs to table "users"`)
		_, err = embedded.Open(t.Context(), c.Metas(), "nothing", t.TempDir(), embedded.Options{Client: c.ClientOptions()})
		require.ErrorIs(t, err, client.ErrTableNotFound)

		r = open()
		stop()
		<-written
		equal(t, c, users, r)
		require.NoError(t, r.Close())

		// Without servers it goes on with what it has.
		for _, name := range c.Names() {
			c.Stop(name)
		}
		r, err = embedded.Open(t.Context(), c.Metas(), "users", dir, embedded.Options{Client: c.ClientOptions(), StartTimeout: time.Second})
		require.NoError(t, err)
		require.NotEmpty(t, r.Scan([]byte("h1"), nil))
		require.Greater(t, r.Behind(), time.Second)
		require.NoError(t, r.Close())
		for _, name := range c.Names() {
			c.Restart(name)
		}
	})
}

// TestManyWipes: a shard remembers them until the records are deleted, so that more than it has
// room for go through. A copy goes on.
func TestManyWipes(t *testing.T) {
	skip.IfShort(t)
	cluster.Virtual(t, cluster.Options{}, func(t *testing.T, c *cluster.Cluster) {
		users := table(t, c, "users")
		r, err := embedded.Open(t.Context(), c.Metas(), "users", t.TempDir(), embedded.Options{Client: c.ClientOptions()})
		require.NoError(t, err)
		for i := range 100 {
			require.NoError(t, users.Set(t.Context(), fmt.Append(nil, i), fmt.Append(nil, "field", i), nil))
			require.NoError(t, users.Set(t.Context(), fmt.Append(nil, i), []byte("stays"), nil))
		}
		limit, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		wipes, ctx := errgroup.WithContext(limit)
		wipes.SetLimit(50)
		for i := range 3000 {
			wipes.Go(func() error { return users.Wipe(ctx, client.Wipe{SortKey: fmt.Append(nil, "field", i)}) })
		}
		require.NoError(t, wipes.Wait())
		equal(t, c, users, r)
		require.Len(t, r.Scan([]byte("7"), nil), 1)
		require.NoError(t, r.Close())
	})
}

// TestWipeBefore: what was written before a time goes, from the table and from a copy that has it.
func TestWipeBefore(t *testing.T) {
	cluster.Virtual(t, cluster.Options{}, func(t *testing.T, c *cluster.Cluster) {
		users := table(t, c, "users")
		r, err := embedded.Open(t.Context(), c.Metas(), "users", t.TempDir(), embedded.Options{Client: c.ClientOptions()})
		require.NoError(t, err)
		var last time.Time
		write := func(value string) (written time.Time) {
			for i := range 100 {
				require.NoError(t, users.Set(t.Context(), fmt.Append(nil, i), []byte(value), []byte(value)))
				record, err := users.GetRecord(t.Context(), fmt.Append(nil, i), []byte(value))
				require.NoError(t, err)
				if i == 0 {
					written = record.Written
				}
				if record.Written.After(last) {
					last = record.Written
				}
			}
			return written
		}
		write("old")
		between := last
		for !write("new").After(between) { // shards have clocks of their own
		}
		between = between.Add(time.Millisecond)
		for range 2 { // the second finds nothing
			require.NoError(t, users.Wipe(t.Context(), client.Wipe{All: true, Before: between}))
		}
		equal(t, c, users, r)
		for i := range 100 {
			left := r.Scan(fmt.Append(nil, i), nil)
			require.Len(t, left, 1, i)
			require.Equal(t, "new", string(left[0].Value))
		}
		require.NoError(t, r.Close())
	})
}

// TestShared: who comes second has what was written before, and goes on when the first one ends.
func TestShared(t *testing.T) {
	cluster.Virtual(t, cluster.Options{}, func(t *testing.T, c *cluster.Cluster) {
		users := table(t, c, "users")
		dir := t.TempDir()
		open := func() *embedded.Reader {
			r, err := embedded.Open(t.Context(), c.Metas(), "users", dir, embedded.Options{Client: c.ClientOptions(), Shared: true, NeverStale: true})
			require.NoError(t, err)
			return r
		}
		first := open()
		for i := range 5 {
			require.NoError(t, users.Set(t.Context(), []byte("ada"), []byte("n"), fmt.Append(nil, i)))
			next := open()
			value, _ := next.Get([]byte("ada"), []byte("n"))
			require.Equal(t, fmt.Append(nil, i), value)
			if i%2 == 0 {
				require.NoError(t, next.Close())
				continue
			}
			require.NoError(t, first.Close())
			first = next
			equal(t, c, users, first)
		}
		require.NoError(t, first.Close())
	})
}
