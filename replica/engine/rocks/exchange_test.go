package rocks

import (
	"bytes"
	goflag "flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/skip"
)

var exchangeDir = goflag.String("rocks.exchange", "", "directory in which builds with different versions of RocksDB take turns")

// TestExchange takes one turn on a database that the turns before it have written, with whichever
// RocksDB they were built. It reads all, then changes the database in every way, and hands on a
// checkpoint, which is what snapshots and backups consist of. scripts/release/test-rocksdb.sh has old and new
// builds alternate; without the flag this build takes three turns.
func TestExchange(t *testing.T) {
	skip.IfShort(t)
	if *exchangeDir != "" {
		takeTurn(t, *exchangeDir)
		return
	}
	dir := t.TempDir()
	for range 3 {
		takeTurn(t, dir)
	}
}

func takeTurn(t *testing.T, dir string) {
	turn := len(durable.Glob(dir, "turn-*"))
	t.Logf("turn %d with RocksDB %s", turn, Version())
	want := &layered{rows: map[string]string{}}
	for earlier := range turn {
		changesOfTurn(earlier, want.rows)
	}
	for i := range 2 * exchangeKeys {
		want.keys = append(want.keys, fillKey(i))
	}
	o, live := newOpener(t, tiny()), filepath.Join(dir, "live")
	if turn > 0 {
		checkpoint := filepath.Join(dir, fmt.Sprint("turn-", turn-1))
		for _, path := range durable.Glob(checkpoint, "*") {
			require.NoError(t, VerifyFile(path))
		}
		r, err := OpenReadOnly(checkpoint)
		require.NoError(t, err)
		require.NoError(t, r.Verify())
		r.Close()
		require.Empty(t, want.read(t, open(t, o, checkpoint), "checkpoint"))
	}
	s := open(t, o, live)
	require.Empty(t, want.read(t, s, "directory"))
	if staged := filepath.Join(dir, "staged.sst"); turn > 0 {
		require.NoError(t, s.Ingest([]string{staged})) // repeats rows that are there
	}

	for i, b := range changesOfTurn(turn, want.rows) {
		require.NoError(t, s.Apply(b))
		require.NoError(t, s.Flush())
		if i == 1 {
			require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{To: fillKey(50)}))
		}
	}
	require.Empty(t, want.read(t, s, "changed"))
	var staged engine.Batch
	for _, k := range slices.Sorted(maps.Keys(want.rows))[:100] {
		staged.Put([]byte(k), []byte(want.rows[k]))
	}
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "staged.sst")))
	require.NoError(t, engine.WriteTable(s, filepath.Join(dir, "staged.sst"), &staged))
	require.NoError(t, s.Checkpoint(filepath.Join(dir, fmt.Sprint("turn-", turn))))
	require.NoError(t, s.Close())
}

const exchangeKeys = 3000

// changesOfTurn returns batches of puts, deletes and range deletions, and applies them to rows.
func changesOfTurn(turn int, rows map[string]string) (batches []*engine.Batch) {
	for round := range 5 {
		b := new(engine.Batch)
		for i := (turn + round) % 3; i < exchangeKeys; i += 3 {
			k := fillKey(i)
			if (i+turn+round)%7 == 0 {
				b.Delete(k)
				delete(rows, string(k))
				continue
			}
			value := bytes.Repeat(fmt.Appendf(nil, "%d of turn %d, ", i, turn), 1+i%9)
			b.Put(k, value)
			rows[string(k)] = string(value)
		}
		from, to := fillKey(17*round+turn), fillKey(17*round+turn+4)
		b.DeleteRange(from, to)
		maps.DeleteFunc(rows, func(k, _ string) bool { return string(from) <= k && k < string(to) })
		batches = append(batches, b)
	}
	return batches
}
