package host

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/replica/table"
	"github.com/arionkv/arion/replica/throttle"
)

// returned makes a host with replicas of earlier lives: 1.0 (replicas 1 and 4, and one of
// another table with the same id), 2.3 and 2.7, the parent of 2.7's child 2.15.
func returned(t *testing.T) (*Host, map[string]*arion.ReplicaAssignment) {
	all := map[string]*arion.ReplicaAssignment{
		"former": {TableID: 1, Group: 100, ReplicaID: 1}, "present": {TableID: 1, Group: 100, ReplicaID: 4},
		"lost table's": {TableID: 1, Group: 900, ReplicaID: 4},
		"survivor":     {TableID: 2, Shard: 3, Group: 203, ReplicaID: 2}, "parent": {TableID: 2, Shard: 7, Group: 207, ReplicaID: 2},
	}
	h := &Host{
		o:   Options{Dir: t.TempDir(), RemoveLog: func(int64, int64) error { return nil }, CommitAll: func(int64, int64) error { return nil }, Learn: func(int64, []*arion.NodeEndpoint) {}},
		log: obs.Discard(), ctx: context.Background(), slots: map[ref]*slot{}, tables: map[int32]*table.Table{},
		openQueue: make(chan struct{}, maxOpening), poke: make(chan struct{}, 1),
	}
	h.o.LogEnd = func(int64, int64) (shard.LogEnd, error) { return shard.LogEnd{}, nil }
	h.o.Throttles = throttle.NewRegistry()
	t.Cleanup(h.o.Throttles.Close)
	h.o.Open = func(*arion.ReplicaAssignment, string, shard.Replay, Hooks) (*shard.Shard, error) {
		return nil, errors.New("not here")
	}
	h.serving.Store(&serving{})
	onOneDisk(h)
	for name, a := range all {
		require.NoError(t, os.MkdirAll(h.DirOf(a), 0o755))
		identity := `{"format":1,"table_id":` + strconv.FormatInt(int64(a.TableID), 10) + `,"shard":` + strconv.FormatInt(int64(a.Shard), 10) + `,"replica_id":` + strconv.FormatInt(a.ReplicaID, 10) + `,"group":` + strconv.FormatInt(a.Group, 10) + `}`
		require.NoError(t, os.WriteFile(filepath.Join(h.DirOf(a), "replica.json"), []byte(identity), 0o644), name)
		require.NoError(t, os.WriteFile(filepath.Join(h.DirOf(a), "CURRENT"), []byte("db-000001\n"), 0o644), name)
	}
	require.NoError(t, os.MkdirAll(filepath.Join(h.o.Dir, identity.ShardsDir, "lost+found"), 0o755))
	require.NoError(t, h.find())
	require.Len(t, h.slots, len(all))
	return h, all
}

// settled lets the host work until nothing is left to do, and tells which replicas are still in their place.
func settled(t *testing.T, h *Host, all map[string]*arion.ReplicaAssignment) (left []string) {
	for range 5 {
		h.converge()
		h.wg.Wait()
	}
	for name, a := range all {
		if exists(h.DirOf(a)) {
			left = append(left, name)
		}
	}
	return left
}

func refs(list ...*arion.ReplicaAssignment) (out []*arion.ReplicaRef) {
	for _, a := range list {
		out = append(out, &arion.ReplicaRef{Group: a.Group, ReplicaID: a.ReplicaID})
	}
	return out
}

// TestOnlyWhatIsGivenUpGoes: what the metas do not speak of stays, closed, and is reported; what they give up goes, unless
// another replica is to begin with it.
func TestOnlyWhatIsGivenUpGoes(t *testing.T) {
	h, all := returned(t)
	everything := []string{"former", "present", "lost table's", "survivor", "parent"}
	place := &arion.CatalogPosition{ClusterID: 1, Era: 2, Version: 3}
	require.ElementsMatch(t, everything, settled(t, h, all), "nobody has said anything")

	h.accept(&arion.SyncResponse{Position: place})
	require.ElementsMatch(t, everything, settled(t, h, all), "an empty catalog says nothing")
	for _, r := range h.Reports() {
		require.Equal(t, arion.ReplicaState_KEPT, r.State)
	}
	require.Len(t, h.Failed(), len(all))

	tables := []*arion.TableConfig{{TableID: 1, PartitionCount: 1}, {TableID: 2, PartitionCount: 16}}
	formed := &arion.ReplicaAssignment{TableID: 2, Shard: 3, Group: 303, ReplicaID: 5, FormedFrom: 2, FormedFromGroup: 203}
	child := &arion.ReplicaAssignment{TableID: 2, Shard: 15, Group: 215, ReplicaID: 1, Base: &arion.SplitBase{Parent: 7, ParentReplicaID: 2, ParentGroup: 207}}
	h.accept(&arion.SyncResponse{Position: place, Tables: tables, Replicas: []*arion.ReplicaAssignment{all["present"], formed, child},
		Gone: refs(all["former"], all["survivor"], all["parent"])})
	require.ElementsMatch(t, []string{"present", "lost table's", "survivor", "parent"}, settled(t, h, all))
	trash, err := os.ReadDir(filepath.Join(h.o.Dir, "trash"))
	require.NoError(t, err)
	require.Len(t, trash, 1)

	for _, a := range []*arion.ReplicaAssignment{formed, child} {
		require.NoError(t, os.MkdirAll(h.DirOf(a), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(h.DirOf(a), "CURRENT"), []byte("db-000001\n"), 0o644))
	}
	require.ElementsMatch(t, []string{"present", "lost table's"}, settled(t, h, all), "they have begun")
}

// TestObey: a node acts on an answer only if it was made for a node that has seen what this one has, and remembers how far the
// catalog was before it does.
func TestObey(t *testing.T) {
	h, all := returned(t)
	place := func(era, version int64) *arion.CatalogPosition {
		return &arion.CatalogPosition{ClusterID: 1, Era: era, Version: version}
	}
	stored := func() arion.CatalogPosition {
		o, err := ReadObeyed(h.o.Dir)
		require.NoError(t, err)
		require.Equal(t, h.obeyed, o.Position)
		return o.Position
	}
	tables := []*arion.TableConfig{{TableID: 1, PartitionCount: 1}}
	answer := &arion.SyncResponse{Position: place(7, 3), Tables: tables, Replicas: []*arion.ReplicaAssignment{all["present"]}}
	answer.ReleaseLevel = release.Latest
	require.Error(t, h.obey(answer), "of a server that judges nothing")
	require.False(t, h.synced)
	answer.Judged = place(6, 3)
	require.Error(t, h.obey(answer), "judged for another node")
	answer.Judged = &arion.CatalogPosition{}
	require.NoError(t, h.obey(answer))
	require.True(t, h.synced)
	require.Equal(t, *place(7, 3), stored())

	require.NoError(t, h.obey(&arion.SyncResponse{
		Position: place(8, 3), Judged: place(7, 3), Tables: tables, ReleaseLevel: release.Latest,
	}))
	require.Equal(t, *place(7, 3), stored(), "another leader says the same: a copy from before it is as good")
	require.NoError(t, os.Mkdir(filepath.Join(h.o.Dir, obeyedFile+".tmp"), 0o755)) // in the way
	require.Error(t, h.obey(&arion.SyncResponse{Position: place(8, 4), Judged: place(7, 3), Gone: refs(all["former"])}))
	require.False(t, h.slots[refOf(all["former"])].gone, "what cannot be noted is not done")
	require.Equal(t, *place(7, 3), stored())
}

// onOneDisk gives a host that was not opened its directory as its disk.
func onOneDisk(h *Host) {
	h.o.Layout, h.o.Disk = disks.Single(h.o.Dir), storage.NewDisk(h.o.Dir, 0, h.log)
	h.Set = storage.Set{Dir: h.o.Dir, Layout: h.o.Layout, LogDisk: h.o.Disk, RemoveLog: h.o.RemoveLog, Log: h.log}
	h.OpenDisks(context.Background())
}
