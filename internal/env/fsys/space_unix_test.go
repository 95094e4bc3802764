//go:build linux || darwin || freebsd

package fsys

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// With the reserve in its capacity, this disk would seem too full to take a replica.
func TestReservedBlocksAreNoCapacity(t *testing.T) {
	capacity, available := spaceOf(&syscall.Statfs_t{Bsize: 4096, Blocks: 250, Bfree: 180, Bavail: 20})
	require.EqualValues(t, 90*4096, capacity)
	require.EqualValues(t, 20*4096, available)
}
