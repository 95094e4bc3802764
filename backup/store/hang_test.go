package store

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// A named pipe blocks like a mount whose server is away.
func TestHangingFileEndsWithItsContext(t *testing.T) {
	d := dir{t.TempDir()}
	path := filepath.Join(d.root, "pipe")
	require.NoError(t, syscall.Mkfifo(path, 0o600))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := d.Get(ended, "pipe")
	require.ErrorIs(t, err, errHangs)
	require.ErrorContains(t, err, path)

	writer, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	defer writer.Close()
	ctx, cancel := context.WithCancel(t.Context())
	r, err := d.Get(ctx, "pipe")
	cancel()
	require.NoError(t, err)
	_, err = r.Read(make([]byte, 1))
	require.ErrorIs(t, err, errHangs)
	_, err = writer.WriteString("ab")
	require.NoError(t, err)
	_, err = r.Read(make([]byte, 1))
	require.ErrorIs(t, err, errHangs, "the abandoned read takes a byte, which must not be skipped")
}

// abandon makes a call that hangs until resume is closed.
func abandon(t *testing.T, c fileCall, resume <-chan struct{}) {
	t.Helper()
	err := c.run(t.Context(), func() error {
		<-resume
		return nil
	})
	require.ErrorIs(t, err, errHangs)
}

func TestNothingOvertakesAnAbandonedChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, resume := dir{t.TempDir()}, make(chan struct{})
		put := func(name string) error { return d.Put(t.Context(), name, 1, strings.NewReader("x")) }
		require.NoError(t, put("a"))
		abandon(t, d.change(filepath.Join(d.root, "a")), resume)
		_, err := Reusable(t.Context(), d, "a", 1)
		require.ErrorIs(t, err, errHangs)
		_, err = d.List(t.Context(), "")
		require.ErrorIs(t, err, errHangs)
		require.ErrorIs(t, put("a"), errHangs)
		require.NoError(t, put("b"))
		close(resume)
		synctest.Wait()
		require.NoError(t, put("a"))
	})
}

func TestAbandonedCallsAreBoundedForEachStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, other := dir{t.TempDir()}, dir{t.TempDir()}
		resume := make(chan struct{})
		for range maxAbandoned {
			abandon(t, d.access(d.root), resume)
		}
		require.ErrorIs(t, d.Remove(t.Context(), "a"), errHangs)
		require.NoError(t, other.Remove(t.Context(), "a"))
		close(resume)
		synctest.Wait()
		require.NoError(t, d.Remove(t.Context(), "a"))
	})
}
