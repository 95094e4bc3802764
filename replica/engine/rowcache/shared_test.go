package rowcache

import (
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
)

var direct = engine.SnapshotOptions{Direct: true}

func take(t *testing.T, e engine.Engine, o engine.SnapshotOptions) *snapshot {
	s, err := e.NewSnapshot(o)
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s.(*snapshot)
}

// takeShared returns a snapshot that the next request would get too.
func takeShared(t *testing.T, e engine.Engine) *snapshot {
	take(t, e, direct).Close()
	return take(t, e, direct)
}

// valueOf reads the key k with an iterator, which bypasses the row cache.
func valueOf(t *testing.T, s engine.Snapshot) string {
	it, err := s.NewIter(engine.IterOptions{Lower: []byte("k"), Upper: []byte("l")})
	if !assert.NoError(t, err) {
		return ""
	}
	defer it.Close()
	var p engine.Page
	assert.NoError(t, it.Next(1, 1<<10, &p))
	return string(p.Value(0))
}

func TestSnapshotIsSharedUntilTheNextWrite(t *testing.T) {
	for name, change := range map[string]func(*testing.T, engine.Engine){
		"put": func(t *testing.T, e engine.Engine) { write(t, e, "k", "new") },
		"bulk load": func(t *testing.T, e engine.Engine) {
			var b engine.Batch
			b.Put([]byte("k"), []byte("new"))
			path := filepath.Join(t.TempDir(), "table")
			require.NoError(t, engine.WriteTable(e, path, &b))
			require.NoError(t, e.Ingest([]string{path}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := open(t, newOpener(t, mem.Opener{}, 1<<20))
				write(t, e, "k", "old")
				first, second := takeShared(t, e), take(t, e, direct)
				require.Same(t, first.shared, second.shared)
				require.NotSame(t, first.shared, take(t, e, engine.SnapshotOptions{Direct: true, MemoryOnly: true}).shared)

				first.Close()
				first.Close()
				_, err := first.NewIter(engine.IterOptions{})
				require.ErrorIs(t, err, engine.ErrClosed)
				_, _, err = first.Get([]byte("k"), nil)
				require.ErrorIs(t, err, engine.ErrClosed)
				require.ErrorIs(t, first.MultiGet([][]byte{[]byte("k")}, new(engine.Page)), engine.ErrClosed)

				change(t, e)
				require.Equal(t, "new", valueOf(t, take(t, e, direct)))
				time.Sleep(2 * shareFor)
				require.Equal(t, "old", valueOf(t, second), "a snapshot stays open for its last user")
			})
		})
	}
}

func TestSharedSnapshotIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := open(t, newOpener(t, mem.Opener{}, 1<<20))
		write(t, e, "k", "old")
		take(t, e, direct).Close()
		require.Zero(t, e.Stats().OpenIters, "the first snapshot after a write is not kept")

		take(t, e, direct).Close()
		require.Equal(t, 1, e.Stats().OpenIters)
		time.Sleep(2 * shareFor)
		require.Zero(t, e.Stats().OpenIters, "an idle engine keeps no snapshot")

		take(t, e, direct).Close()
		require.NoError(t, e.Close())
	})
}

func TestSharedSnapshotsSeeEveryAcknowledgedWrite(t *testing.T) {
	const writes, readsPerWrite = 500, 8
	e := open(t, newOpener(t, mem.Opener{}, 1<<20))
	write(t, e, "k", "0")
	var acknowledged atomic.Int64
	reads := make(chan struct{}, readsPerWrite)
	var readers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			for range reads {
				least := acknowledged.Load()
				s, err := e.NewSnapshot(direct)
				if assert.NoError(t, err) {
					seen, _ := strconv.ParseInt(valueOf(t, s), 10, 64)
					assert.GreaterOrEqual(t, seen, least)
					s.Close()
				}
			}
		})
	}
	for n := range int64(writes) {
		write(t, e, "k", strconv.FormatInt(n+1, 10))
		acknowledged.Store(n + 1)
		for range readsPerWrite {
			reads <- struct{}{}
		}
	}
	close(reads)
	readers.Wait()
}
