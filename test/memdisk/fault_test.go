package memdisk

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
)

func failing(failed string) Injector {
	return func(op, _ string) *Fault {
		if op != failed {
			return nil
		}
		return &Fault{Err: syscall.EDQUOT}
	}
}

func TestFailedWriteIsShort(t *testing.T) {
	d, dir := mounted(t, 1)
	d.Inject(failing("write"))
	require.ErrorIs(t, fsys.WriteFile(filepath.Join(dir, "a"), []byte("1234"), 0o600), syscall.EDQUOT)
	require.Equal(t, "a=12", contents(t, dir))
}

func TestPagesOfAFailedSyncAreDurableOnlyIfWrittenAgain(t *testing.T) {
	for rewritten, want := range map[string]string{"": "a=old", "new": "a=new"} {
		d, dir := mounted(t, 1)
		f, err := fsys.Create(filepath.Join(dir, "a"))
		require.NoError(t, err)
		write := func(text string) error {
			_, err := f.WriteAt([]byte(text), 0)
			require.NoError(t, err)
			return f.Sync()
		}
		require.NoError(t, write("old"))
		require.NoError(t, durable.SyncDir(dir))
		d.Inject(failing("sync"))
		require.ErrorIs(t, write("new"), syscall.EDQUOT)
		d.Inject(nil)
		require.NoError(t, write(rewritten))
		require.Equal(t, "a=new", contents(t, dir))
		d.PowerOff()
		d.Resume()
		require.Equal(t, want, contents(t, dir))
	}
}
