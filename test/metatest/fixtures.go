package metatest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// Here is backup.dir itself, which the tools of Pegasus call local_service.
const Here = "file:./"

// Plan returns the backup plan of that name.
func (l *Fake) Plan(name string) plan.Plan {
	l.T.Helper()
	p, err := plan.Parse(l.Catalog.Plans()[name])
	require.NoError(l.T, err)
	return p
}

// SetPlan stores a backup plan.
func (l *Fake) SetPlan(p plan.Plan) {
	l.Must(&catalog.ChangePlan{Name: p.Name, Was: l.Catalog.Plans()[p.Name], Now: p.Text()})
}

// Save writes the manifest of a backup that began now, and returns its id.
func (l *Fake) Save(m backup.Manifest) string {
	at, err := l.Stores.Open(Here)
	require.NoError(l.T, err)
	m.ID, m.Ended = plan.Plan{Name: m.Plan}.ID(l.Time), l.Time.Add(time.Second)
	require.NoError(l.T, m.Write(l.Context(), at))
	return m.ID
}

// SavedTable has two shards of unequal size, without files.
func SavedTable(name string, id int32) []backup.Table {
	return []backup.Table{{Name: name, ID: id, Partitions: 8, Replicas: 2, Envs: map[string]string{}, Shards: []backup.Shard{
		{Slots: key.Slots{To: 0x2000}, UntilMS: 5000}, {Number: 1, Slots: key.Slots{From: 0x2000, To: key.SlotCount}, UntilMS: 6000},
	}}}
}

// PutFile writes a file below backup.dir.
func (l *Fake) PutFile(name, text string) {
	path := filepath.Join(l.Stores.Dir, name)
	require.NoError(l.T, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(l.T, os.WriteFile(path, []byte(text), 0o600))
}

// PutLoad stores a bulk load for the table with id 1.
func (l *Fake) PutLoad(load setting.BulkLoad) {
	l.Must(&catalog.UpdateEnvs{Name: l.Catalog.Table(1).Name, Op: catalog.EnvSet, Keys: []string{setting.BulkLoadName}, Values: []string{load.String()}})
}

// ReadClock gives the leader a reading of a server's clock, which has leapt ahead by so much.
func (l *Fake) ReadClock(nodeID int64, leap time.Duration) {
	scale := l.Clocks.Answer(nodeID, nil, time.Now()).Scale
	l.Clocks.Answer(nodeID, &arion.ClockReading{Scale: scale, WallUs: leap.Microseconds()}, time.Now())
}

// SyncOf is what a node says that obeyed a catalog until now, nil if it is new.
func SyncOf(node int64, cluster string, obeyed *arion.CatalogPosition) *arion.SyncRequest {
	return &arion.SyncRequest{
		Node:        &arion.NodeEndpoint{NodeID: node, Boot: 1, Role: arion.NodeRole_REPLICA, RPCAddress: Address(node)},
		ClusterName: cluster, Obeyed: obeyed,
	}
}

// Held is a replica of a table that no catalog here has made.
func Held(table int32) []*arion.ReplicaReport {
	return []*arion.ReplicaReport{{TableID: table, TableNumber: catalog.DrawNumber(), ReplicaID: 1, State: arion.ReplicaState_SERVING}}
}

// Followed is a group that commits another command right behind the next proposal, before the
// proposer looks at the catalog again.
type Followed struct {
	*Fake
	By catalog.Command
}

// Propose is part of api.Group.
func (g Followed) Propose(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	g.Group = g.Fake
	defer g.Must(g.By)
	return g.Fake.Propose(ctx, c)
}

// RecordMetas enters so many voting meta servers into the catalog. The first is l itself.
func (l *Fake) RecordMetas(count uint64) {
	for id := uint64(1); id <= count; id++ {
		l.Must(&catalog.RecordMeta{ReplicaID: id, NodeID: int64(100 * id), Address: l.Address(id)})
	}
}

// Undecided is a group whose proposals get no outcome.
type Undecided struct {
	*Fake
	Why error
}

// Propose is part of api.Group.
func (g Undecided) Propose(context.Context, catalog.Command) (catalog.Result, error) {
	return catalog.Result{}, g.Why
}

// CutOff is a leader that reaches no quorum and does not know it yet.
type CutOff struct{ *Fake }

// Barrier is part of api.Group.
func (CutOff) Barrier(ctx context.Context) (*catalog.State, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// ReportOf makes r all that a node reports, as the replica of shard 1.0 that has the node's number.
func (l *Fake) ReportOf(id int64, r arion.ReplicaReport) {
	r.TableID, r.ReplicaID = 1, id
	l.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: id}, Replicas: []*arion.ReplicaReport{&r}})
}

// SavePegasus writes the metadata of a backup that Apache Pegasus has made of its table a.
func (l *Fake) SavePegasus(dir string, partitions int32) {
	l.PutFile(dir+"/backup_info", `{"end_time_ms":1}`)
	l.PutFile(dir+"/a_7/meta/app_metadata", fmt.Sprintf(`{"app_id":7,"app_name":"a","partition_count":%d,"max_replica_count":1}`, partitions))
}

// Upgraded is a cluster of one meta server and one node, which both know release level 1.
func Upgraded(t *testing.T) *Fake {
	l := New(t, 1)
	l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: 1, RPCAddress: Address(1), Version: "new", ReleaseLevel: 1}})
	l.Answer = func(addr, _ string, _, result frame.Message) error {
		if addr != l.Address(1) {
			return rpc.ErrUnreachable
		}
		result.(*arion.StatusResponse).Node = &arion.NodeEndpoint{Version: "new", ReleaseLevel: 1}
		return nil
	}
	l.RecordMetas(1)
	return l
}

// Overload takes every place for requests, until the returned function is called.
func (l *Fake) Overload() (release func()) {
	ctx, cancel := context.WithCancel(l.Context())
	for l.Go(func(context.Context) { <-ctx.Done() }) {
		continue
	}
	return func() {
		cancel()
		require.Eventually(l.T, func() bool { return l.Running() == 0 }, time.Minute, time.Millisecond)
	}
}
