package sst

import (
	"os"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/zeebo/xxh3"
	"golang.org/x/sys/cpu"
	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/test/seed"
)

// guarded returns two pages of random bytes between two pages that cannot be read. Its capacity includes the last.
func guarded(t *testing.T) []byte {
	page := os.Getpagesize()
	all, err := unix.Mmap(-1, 0, 4*page, unix.PROT_NONE, unix.MAP_ANON|unix.MAP_PRIVATE)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, unix.Munmap(all)) })
	b, rnd := all[page:3*page], seed.Rand(t)
	require.NoError(t, unix.Mprotect(b, unix.PROT_READ|unix.PROT_WRITE))
	for i := range b {
		b[i] = byte(rnd.Uint32())
	}
	return b
}

func TestHashesOfAllLengthsAreRightAndReadOnlyTheirInput(t *testing.T) {
	b := guarded(t)
	for n := range len(b) + 1 {
		require.Equal(t, xxh3.Hash(b[:n]), hashBlock(b[:n]), "the first %d bytes", n)
		require.Equal(t, xxh3.Hash(b[n:]), hashBlock(b[n:]), "from byte %d on", n)
	}
}

// A block that runs into an unreadable page shows which function reads it.
func TestChecksumsUseNoAVX512(t *testing.T) {
	source, err := os.ReadFile("xxh3_amd64.s")
	require.NoError(t, err)
	require.NotRegexp(t, `\bZ\d+\b`, string(source))

	b := guarded(t)
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		require.NotNil(t, recover())
		stack := string(debug.Stack())
		require.Equal(t, cpu.X86.HasAVX2, strings.Contains(stack, "sst/xxh3_amd64.s"), stack)
	}()
	checksum(b[:cap(b)], plain)
}

func FuzzHashBlock(f *testing.F) {
	f.Add(make([]byte, longestShortInput+1))
	f.Add([]byte(strings.Repeat(records, 40)))
	f.Fuzz(func(t *testing.T, b []byte) { require.Equal(t, xxh3.Hash(b), hashBlock(b)) })
}
