package store

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// afterRead calls a function when its text has been read.
type afterRead struct {
	io.Reader
	then func()
}

func (r afterRead) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err != nil {
		r.then()
	}
	return n, err
}

func TestGuardedDirectoryNeedsItsMark(t *testing.T) {
	for name, key := range map[string][]byte{"plain": nil, "encrypted": make([]byte, keyLen)} {
		t.Run(name, func(t *testing.T) {
			ctx, o := t.Context(), Options{Dir: t.TempDir(), Key: key}
			s, err := o.OpenGuarded("FILE:x")
			require.NoError(t, err)
			require.Equal(t, filepath.Join(o.Dir, "x"), Directory(s))

			require.ErrorIs(t, s.Put(ctx, "a", 1, strings.NewReader("a")), ErrNotMounted)
			require.NoDirExists(t, Directory(s))
			require.ErrorIs(t, s.Remove(ctx, "a"), ErrNotMounted)
			_, err = s.Has(ctx, "a")
			require.ErrorIs(t, err, ErrNotMounted)
			_, err = s.List(ctx, "")
			require.ErrorIs(t, err, ErrNotMounted)
			_, err = s.Get(ctx, "a")
			require.ErrorIs(t, err, ErrNotMounted)
			require.NotErrorIs(t, err, ErrNotExist)

			unguarded, err := o.Open("file:x")
			require.NoError(t, err)
			require.NoError(t, unguarded.Put(ctx, Mark, 1, strings.NewReader("c")))
			require.NoError(t, s.Put(ctx, "a", 1, strings.NewReader("a")))
			_, err = s.Get(ctx, "b")
			require.ErrorIs(t, err, ErrNotExist)

			unmount := func() { require.NoError(t, os.RemoveAll(filepath.Join(Directory(s), Mark))) }
			require.ErrorIs(t, s.Put(ctx, "b", 1, afterRead{strings.NewReader("b"), unmount}), ErrNotMounted, "the mount has gone meanwhile")
		})
	}
}
