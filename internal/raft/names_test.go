package raft

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

func TestTargets(t *testing.T) {
	for _, id := range []int64{1, 0x7fffffffffffffff, 0x0123456789abcdef} {
		got, ok := NodeTarget(id).NodeID()
		require.True(t, ok)
		require.Equal(t, id, got)
	}
	require.EqualValues(t, "6e6f6465-0000-8000-0123-456789abcdef", NodeTarget(0x0123456789abcdef))
	_, ok := AddressTarget("127.0.0.1:1").NodeID()
	require.False(t, ok)
	require.NotEqual(t, AddressTarget("127.0.0.1:1"), AddressTarget("127.0.0.1:2"))

	for text, want := range map[string]Target{
		"n0123456789abcdef":        NodeTarget(0x0123456789abcdef),
		"127.0.0.1:24601":          AddressTarget("127.0.0.1:24601"),
		"node7.example:24601":      AddressTarget("node7.example:24601"),
		"[::1]:24601":              AddressTarget("[::1]:24601"),
		string(NodeTarget(3)):      NodeTarget(3),
		string(AddressTarget("x")): AddressTarget("x"),
		"":                         "",
		"n":                        "",
		"nothing":                  "",
		"127.0.0.1":                "",
		"127.0.0.1:0":              "",
		"127.0.0.1:99999":          "",
	} {
		got, err := proto.ParseTarget(text)
		require.Equal(t, want == "", err != nil, text)
		require.Equal(t, want, got, text)
	}
}

func TestBookOutlivesRestarts(t *testing.T) {
	dir := t.TempDir()
	b, err := OpenAddressBook(dir)
	require.NoError(t, err)
	require.Empty(t, b.Lookup(NodeTarget(1)))
	require.NoError(t, b.Set(map[Target]string{NodeTarget(1): "127.0.0.1:1", NodeTarget(2): "127.0.0.1:2"}))
	require.NoError(t, b.Set(map[Target]string{NodeTarget(1): "127.0.0.1:3"}))
	require.Error(t, b.Set(map[Target]string{NodeTarget(1): "nowhere"}))

	b, err = OpenAddressBook(dir)
	require.NoError(t, err)
	require.Equal(t, "127.0.0.1:3", b.Lookup(NodeTarget(1)))
	require.Equal(t, "127.0.0.1:2", b.Lookup(NodeTarget(2)))

	require.NoError(t, os.WriteFile(filepath.Join(dir, bookFile), []byte("{"), 0o644))
	b, err = OpenAddressBook(dir)
	require.NoError(t, err, "a damaged book is an empty one")
	require.Empty(t, b.Lookup(NodeTarget(1)))
}

// A full disk must not cut a node off from a peer that has moved.
func TestAddressIsUsedEvenIfItCannotBeStored(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	b, err := OpenAddressBook(dir)
	require.NoError(t, err)
	require.Error(t, b.Set(map[Target]string{NodeTarget(1): "a:1"}))
	require.Equal(t, "a:1", b.Lookup(NodeTarget(1)))

	require.NoError(t, os.Mkdir(dir, 0o755))
	require.NoError(t, b.Set(map[Target]string{NodeTarget(2): "b:1"}))
	b, err = OpenAddressBook(dir)
	require.NoError(t, err)
	require.Equal(t, "a:1", b.Lookup(NodeTarget(1)))
}

// Links look addresses up while groups are locked.
func TestLookupDoesNotWaitForTheDisk(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		held := n.holdFiles(bookFile)
		go func() { _ = n.SetAddresses(map[int64]string{2: "a:1"}) }()
		synctest.Wait()
		require.True(t, held.reached.Load())
		require.True(t, n.book.mu.TryRLock(), "waiting for a mutex would stop virtual time")
		n.book.mu.RUnlock()
		require.Equal(t, "a:1", n.book.Lookup(NodeTarget(2)))
		held.open()
		synctest.Wait()
	})
}
