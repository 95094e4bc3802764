package host

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/replica/shard"
)

func TestCopyOfTheCatalog(t *testing.T) {
	h := &Host{o: Options{Dir: t.TempDir()}, log: obs.Discard()}
	none := func(index int64) {
		text, at, err := readCopy(h.o.Dir)
		require.NoError(t, err)
		require.Empty(t, text)
		require.Equal(t, index, at)
	}
	none(0)
	h.keepCopy(&arion.SyncResponse{CatalogIndex: 5})
	none(0)
	for _, text := range []string{"the first", "another"} {
		h.keepCopy(&arion.SyncResponse{Catalog: []byte(text), CatalogIndex: int64(len(text))})
		got, index, err := readCopy(h.o.Dir)
		require.NoError(t, err)
		require.Equal(t, text, string(got))
		require.EqualValues(t, len(text), index)
		require.Equal(t, index, h.copied)
	}
	path := filepath.Join(h.o.Dir, copyFile)
	good, err := os.ReadFile(path)
	require.NoError(t, err)
	for i := range good {
		bad := append([]byte{}, good...)
		bad[i] ^= 4
		require.NoError(t, os.WriteFile(path, bad, 0o644))
		_, _, err := readCopy(h.o.Dir)
		require.ErrorContains(t, err, "is damaged", "byte %d", i)
	}
	require.NoError(t, os.WriteFile(path, good[:3], 0o644))
	_, _, err = readCopy(h.o.Dir)
	require.Error(t, err)
}

// TestHoldings: what a node tells while there are no metas is on its disk alone.
func TestHoldings(t *testing.T) {
	dir := t.TempDir()
	held := shard.DirOf(filepath.Join(dir, identity.ShardsDir), 1, 2, 3, 4)
	require.NoError(t, os.MkdirAll(held, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(held, "replica.json"),
		[]byte(`{"format":1,"table_id":1,"table_number":9,"shard":2,"group":4,"replica_id":3}`), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(held, "CURRENT"), []byte("db-000001\n"), 0o644))
	require.NoError(t, os.MkdirAll(filepath.Join(dir, identity.ShardsDir, "left over"), 0o755))
	told := Obeyed{ClusterName: "c", Position: arion.CatalogPosition{ClusterID: 5, Era: 6, Version: 7}, Tables: []*arion.TableConfig{{TableID: 1, Name: "t"}}}
	require.NoError(t, told.write(dir))

	h := &Host{o: Options{Dir: dir, Cluster: "c", Endpoint: &arion.NodeEndpoint{NodeID: 8}}, log: obs.Discard()}
	onOneDisk(h)
	h.o.Members = func(group, replicaID uint64) (raft.Members, error) {
		require.EqualValues(t, 4, group)
		require.EqualValues(t, 3, replicaID)
		return raft.Members{Index: 11, Voting: map[uint64]raft.Target{3: raft.NodeTarget(8)}, Removed: map[uint64]bool{1: true}}, nil
	}
	h.keepCopy(&arion.SyncResponse{Catalog: []byte("all"), CatalogIndex: 1})
	r, err := h.Holdings()
	require.NoError(t, err)
	require.Equal(t, told.Position, *r.Obeyed)
	require.Equal(t, "t", r.Tables[0].Name)
	require.Equal(t, "all", string(r.Catalog))
	require.Equal(t, []*arion.HeldReplica{{TableID: 1, TableNumber: 9, Shard: 2, Group: 4, ReplicaID: 3, Sound: true, ConfigIndex: 11,
		Members: []*arion.ReplicaMember{{ReplicaID: 3, NodeID: 8, Voting: true}}, Removed: []int64{1}}}, r.Held)

	h.o.Members = func(uint64, uint64) (raft.Members, error) { return raft.Members{}, os.ErrNotExist }
	r, err = h.Holdings()
	require.NoError(t, err)
	require.False(t, r.Held[0].Sound, "its log is gone")
}

// The metas count on the copies that nodes report, and send one until it is reported.
func TestCopyThatWasNotWrittenIsNotReported(t *testing.T) {
	h := &Host{o: Options{Dir: t.TempDir()}, log: obs.Discard()}
	h.keepCopy(&arion.SyncResponse{Catalog: []byte("old"), CatalogIndex: 1})
	require.NoError(t, os.RemoveAll(h.o.Dir))

	h.keepCopy(&arion.SyncResponse{Catalog: []byte("new"), CatalogIndex: 2})
	require.EqualValues(t, 1, h.copied)
}

// Other nodes may have a copy of the catalog, but only this one can tell of its replicas. Without
// its last assignments, though, its answer would pass for that of a node that never had any.
func TestHoldingsOfADamagedDirectory(t *testing.T) {
	h, all := returned(t)
	h.o.Members = func(uint64, uint64) (raft.Members, error) {
		return raft.Members{NonVoting: map[uint64]raft.Target{9: raft.NodeTarget(8)}}, nil
	}
	require.NoError(t, os.WriteFile(filepath.Join(h.o.Dir, copyFile), []byte("damaged"), 0o600))
	require.NoError(t, os.Remove(filepath.Join(h.DirOf(all["parent"]), "CURRENT")))

	r, err := h.Holdings()
	require.NoError(t, err)
	require.Empty(t, r.Catalog)
	require.Len(t, r.Held, len(all))
	for _, held := range r.Held {
		require.Equal(t, held.Group != all["parent"].Group, held.Sound, "one has no database")
		require.Equal(t, []*arion.ReplicaMember{{ReplicaID: 9, NodeID: 8}}, held.Members, "a learner stays one")
	}

	require.NoError(t, os.WriteFile(filepath.Join(h.o.Dir, obeyedFile), []byte("{"), 0o600))
	_, err = h.Holdings()
	require.ErrorContains(t, err, obeyedFile)
}
