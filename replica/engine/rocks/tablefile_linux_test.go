package rocks

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/replica/engine"
)

// evict takes the tables of a database out of the page cache.
func evict(t *testing.T, dir string) {
	var fs unix.Statfs_t
	require.NoError(t, unix.Statfs(dir, &fs))
	if fs.Type == unix.TMPFS_MAGIC {
		t.Skip("files in tmpfs never leave memory")
	}
	for _, path := range tablesIn(dir) {
		f, err := os.Open(path)
		require.NoError(t, err)
		require.NoError(t, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
		require.NoError(t, f.Close())
	}
}

func TestReadsFromMemoryAreRightOrRefused(t *testing.T) {
	l := newLayered(t)
	checkPage := func(keys [][]byte, p *engine.Page) {
		for i, k := range keys {
			want, there := l.rows[string(k)]
			require.Equal(t, there, p.Found(i))
			require.Equal(t, want, string(p.Value(i)))
		}
	}
	multiGet := func(keys [][]byte) func(*store) error {
		return func(s *store) error {
			var p engine.Page
			err := s.MultiGetFromMemory(keys, &p)
			if err == nil {
				checkPage(keys, &p)
			}
			return err
		}
	}
	few := [][]byte{l.keys[1], l.keys[50], l.keys[60], l.keys[98]}
	for name, read := range map[string]func(*store) error{
		"get": func(s *store) error {
			for _, k := range l.keys {
				value, found, err := s.GetFromMemory(k, nil)
				if err != nil {
					return err
				}
				want, there := l.rows[string(k)]
				require.Equal(t, there, found)
				require.Equal(t, want, string(value))
			}
			return nil
		},
		"multi-get of few keys": multiGet(few),
		"multi-get by a walk":   multiGet(l.keys),
		"scan":                  func(s *store) error { return l.scan(t, s, engine.IterOptions{MemoryOnly: true}, "scan") },
		"reverse scan": func(s *store) error {
			return l.scan(t, s, engine.IterOptions{MemoryOnly: true, Reverse: true}, "reverse scan")
		},
	} {
		t.Run(name, func(t *testing.T) {
			// A refused read may start the transfer, and a fast disk may then be ahead of the next one.
			var err error
			for try := 0; err == nil && try < 100; try++ {
				s := open(t, newOpener(t, l.opener.cfg), l.dir) // with an empty cache
				evict(t, l.dir)
				err = read(s)
				require.NoError(t, l.scan(t, s, engine.IterOptions{}, "after a refusal"))
				require.Empty(t, l.read(t, s, "after a refusal"))
				require.NoError(t, s.MultiGet(few, new(engine.Page))) // it reads below the range deletion, too
				evict(t, l.dir)
				require.NoError(t, read(s), "from the block cache")
				require.NoError(t, s.Close())
			}
			require.ErrorIs(t, err, engine.ErrNotInMemory)
		})
	}
}

func TestGetFromMemorySucceedsOnceItsFetchesHaveArrived(t *testing.T) {
	l := newLayered(t)
	var last engine.Fetch
	for try := 0; last == nil && try < 100; try++ { // a fast disk may be ahead of every refusal
		s := open(t, newOpener(t, l.opener.cfg), l.dir)
		require.NoError(t, l.scan(t, s, engine.IterOptions{Bulk: true}, "opening the tables"))
		evict(t, l.dir)
		for _, k := range l.keys {
			awaited := map[engine.Fetch]bool{}
			value, found, err := s.GetFromMemory(k, nil)
			for ; err != nil; value, found, err = s.GetFromMemory(k, nil) {
				if err == engine.ErrNotInMemory { //nolint:errorlint // a Fetch wraps it
					t.Skip("this file system cannot tell what is in the page cache")
				}
				require.ErrorAs(t, err, &last)
				require.False(t, awaited[last], "a block is fetched once")
				awaited[last] = true
				last.Await()
				require.True(t, last.Arrived())
			}
			want, there := l.rows[string(k)]
			require.Equal(t, there, found)
			require.Equal(t, want, string(value))
		}
		require.NoError(t, s.Close())
	}
	require.ErrorIs(t, last, engine.ErrNotInMemory)
	last.Await() // its table is closed
}
