package system

import (
	"crypto/md5"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// Queries share a shard's snapshot, which must not hide an acknowledged write.
func TestIndexQueriesSeeEveryAcknowledgedWrite(t *testing.T) {
	skip.IfShort(t)
	const records = 3000
	c := cluster.Start(t, cluster.Options{Replicas: 1, Log: quiet()}) // RocksDB behind the row cache
	s, ctx := scene{Cluster: c, t: t, admin: admin.New(c.Connect())}, t.Context()
	s.shell("table create users -r 1 --partitions 4 --shards 1")
	require.NoError(t, s.admin.CreateIndex(ctx, "users", admin.Index{Name: "by_n", Paths: []string{"n"}}))
	users, entries := c.Connect().Table("users"), make([]client.Entry, records)
	document := func(n int) []byte { return fmt.Appendf(nil, `{"n":%d}`, n) }
	for i := range entries {
		entries[i] = client.Entry{HashKey: fmt.Append(nil, i), Value: document(i)}
	}
	_, err := users.BatchSet(ctx, entries)
	require.NoError(t, err)
	// expect checks that exactly the given keys have the value n. It repeats only queries that a rebuild refuses.
	expect := func(n int, keys ...[]byte) {
		var want, got []string
		q := client.Query{Index: "by_n", Where: "n = ?", Args: []any{n}}
		page, err := users.Query(ctx, q)
		for errors.Is(err, client.ErrIndexNotReady) && !t.Failed() {
			page, err = users.Query(ctx, q)
		}
		for _, k := range keys {
			want = append(want, nameOf(k, document(n)))
		}
		for _, r := range page.Records {
			got = append(got, nameOf(r.HashKey, r.Value))
		}
		assert.NoError(t, err)
		assert.ElementsMatch(t, want, got, "n = %d", n)
	}
	// Record 0 belongs to the bulk load, record 1 to the writer, and the others to the readers.
	n := records
	write := func() {
		n++
		assert.NoError(t, users.Set(ctx, entries[1].HashKey, nil, document(n)))
		expect(n, entries[1].HashKey)
		expect(n - 1) // the second query after a write offers its snapshot, which the next write must invalidate
		if n%3 == 0 {
			assert.NoError(t, users.Del(ctx, entries[1].HashKey, nil))
			expect(n)
			expect(n - 1)
		}
	}
	during := func(event func()) {
		c.Eventually("the index is ready", func() error {
			_, err := users.Query(ctx, client.Query{Index: "by_n", Limit: records})
			return err
		})
		var load sync.WaitGroup
		var ended atomic.Bool
		defer load.Wait()
		defer ended.Store(true)
		for first := range 2 {
			load.Go(func() {
				for i := first; !ended.Load() && !t.Failed(); i = (i + 7) % (records - 2) {
					expect(i+2, entries[i+2].HashKey)
				}
			})
		}
		load.Go(func() {
			for after := 0; after < 20 && !t.Failed(); write() { // continues for 20 writes after the event
				if ended.Load() {
					after++
				}
			}
		})
		event()
	}
	during(func() { s.shell("compact start users --wait") }) // begins with a flush
	during(func() { s.splitAll("users") })
	writeBulkLoad(t, filepath.Join(c.BackupDir(), "load"), entries[0].HashKey, document(-1))
	during(func() {
		expect(0, entries[0].HashKey)
		s.shell("bulk_load start users file:load --wait")
		expect(-1, entries[0].HashKey)
		expect(0)
	})
}

// writeBulkLoad writes a directory as pegasus-spark does, with one record.
func writeBulkLoad(t *testing.T, dir string, hashKey, value []byte) {
	opener, err := rocks.NewOpener(rocks.DefaultConfig())
	require.NoError(t, err)
	e, err := opener.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	var b engine.Batch
	b.Put(key.Append(nil, hashKey, nil), append(make([]byte, 12), value...)) // the header has no expiry and no time
	path := filepath.Join(dir, "0", "1.sst")
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, errors.Join(engine.WriteTable(e, path, &b), e.Close(), opener.Close()))
	file, err := os.ReadFile(path)
	list := fmt.Appendf(nil, `{"files":[{"name":"1.sst","size":%d,"md5":"%x"}],"file_total_size":%[1]d}`,
		len(file), md5.Sum(file))
	require.NoError(t, errors.Join(err, os.WriteFile(dir+"/0/bulk_load_metadata", list, 0o600),
		os.WriteFile(dir+"/bulk_load_info", []byte(`{"partition_count":1}`), 0o600)))
}
