package fsys

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSpaceDoesNotDependOnTheSizeOfTransfers(t *testing.T) {
	for name, st := range map[string]syscall.Statfs_t{
		"a local disk":     {Bsize: 4096, Frsize: 4096},
		"a shared folder":  {Bsize: 1 << 20, Frsize: 4096},
		"no fragment size": {Bsize: 4096},
	} {
		st.Blocks = 250
		st.Bfree, st.Bavail = 20, 20
		capacity, available := spaceOf(&st)
		require.EqualValues(t, 250*4096, capacity, name)
		require.EqualValues(t, 20*4096, available, name)
	}
}
