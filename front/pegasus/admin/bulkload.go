package admin

import (
	"context"
	"path"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// advertisedDataVersion is the data version that /replica/data_version reports, and therefore the version of the
// files that pegasus-spark generates.
const advertisedDataVersion = 1

// startBulkLoad starts a bulk load from ROOT/CLUSTER/TABLE. As in Pegasus, the files must have been generated
// for this table's ID and partition count. It returns as soon as the load is recorded in the catalog.
func (s *front) startBulkLoad(ctx context.Context, state *catalog.State, q *admin.StartBulkLoadRequest, _ *admin.StartBulkLoadResponse) error {
	t, err := api.LoadTable(state, q.AppName)
	if err != nil {
		return err
	}
	if q.IngestBehind { // same error code as Pegasus for a table without rocksdb.allow_ingest_behind
		return fault.Errorf(fault.Inconsistent, "ingest_behind is not supported: load the files into another table, "+
			"then run copy_data --no_overwrite from that table")
	}
	l := setting.BulkLoad{Dir: path.Join(q.ClusterName, q.AppName), DataVersion: advertisedDataVersion}
	if l.URL, err = storeURLOf(q.FileProviderType, q.RemoteRootPath); err != nil {
		return err
	}
	folder, err := s.OpenLoad(ctx, t, l)
	if err != nil {
		return err
	}
	if folder.Partitions != t.PartitionCount || !t.KnownAs(folder.TableID) {
		return fault.Errorf(fault.Inconsistent, "the files were generated for table id %d with %d partitions, "+
			"but this table has id %d and %d partitions; use `arion bulk_load start` to load them anyway",
			folder.TableID, folder.Partitions, t.ID, t.PartitionCount)
	}
	return s.BeginLoad(ctx, t, l)
}

var loadOrders = map[admin.BulkLoadControlType]api.LoadOrder{
	admin.BulkLoadControlType_BLC_PAUSE: api.LoadPause, admin.BulkLoadControlType_BLC_RESTART: api.LoadResume,
	admin.BulkLoadControlType_BLC_CANCEL: api.LoadCancel, admin.BulkLoadControlType_BLC_FORCE_CANCEL: api.LoadForceCancel,
}

func (s *front) controlBulkLoad(ctx context.Context, state *catalog.State, q *admin.ControlBulkLoadRequest, _ *admin.ControlBulkLoadResponse) error {
	return s.ControlLoad(ctx, state, q.AppName, loadOrders[q.Type])
}

// loadStatus maps bulk load states to Pegasus's status values. Any other state maps to BLS_INVALID.
var loadStatus = map[setting.LoadState]admin.BulkLoadStatus{
	setting.LoadStaging: admin.BulkLoadStatus_BLS_DOWNLOADING, setting.LoadIngesting: admin.BulkLoadStatus_BLS_INGESTING,
	setting.LoadSucceeded: admin.BulkLoadStatus_BLS_SUCCEED, setting.LoadFailed: admin.BulkLoadStatus_BLS_FAILED,
	setting.LoadCancelled: admin.BulkLoadStatus_BLS_CANCELED,
}

// queryBulkLoad reports the status of a table's most recent bulk load. Tools expect a progress value for each
// replica of each partition, and average them. Arion loads data per shard, so every replica reports the
// progress of the whole table. A failed load always has the code Corruption; the actual cause is in the hint.
func (s *front) queryBulkLoad(ctx context.Context, state *catalog.State, q *admin.QueryBulkLoadRequest, r *admin.QueryBulkLoadResponse) error {
	t, err := api.LoadTable(state, q.AppName)
	if err == nil {
		_, err = s.AwaitRoutes(ctx, state, q.AppName)
	}
	if err != nil {
		return err
	}
	sum := s.LoadProgress(ctx, state, t)
	r.AppName, r.MaxReplicaCount, r.AppStatus, r.IsBulkLoading, r.HintMsg = t.Name, t.ReplicaCount, loadStatus[sum.Load.State], new(sum.Load.Running()), &sum.Trouble
	if sum.Load.Paused {
		r.AppStatus = admin.BulkLoadStatus_BLS_PAUSED
	}
	if sum.Load.State == setting.LoadFailed {
		r.Err = base.ErrorCodeOf(code.Corruption)
	}
	each := replicaLoad(sum)
	for _, p := range s.config(state, t, &admin.QueryCfgRequest{}).Partitions {
		replicas := map[*base.RPCAddress]*admin.PartitionBulkLoadState{p.Primary: each}
		for _, addr := range p.Secondaries {
			replicas[addr] = each
		}
		r.PartitionsStatus, r.BulkLoadStates = append(r.PartitionsStatus, r.AppStatus), append(r.BulkLoadStates, replicas)
	}
	return nil
}

// replicaLoad describes a load in terms of Pegasus's two phases, downloading and ingesting. Staging is
// reported as downloading.
func replicaLoad(sum ops.TableLoad) *admin.PartitionBulkLoadState {
	r := &admin.PartitionBulkLoadState{DownloadStatus: base.ErrorCodeOf(code.OK), IsPaused: sum.Load.Paused, IsCleanedUp: !sum.Load.Running()}
	switch sum.Load.State {
	case setting.LoadIngesting:
		r.DownloadProgress, r.IngestStatus = 100, admin.IngestionStatus_IS_RUNNING
	case setting.LoadSucceeded:
		r.DownloadProgress, r.IngestStatus = 100, admin.IngestionStatus_IS_SUCCEED
	default:
		r.DownloadProgress = int32(max(sum.Percent, 0))
	}
	return r
}

func (s *front) clearBulkLoad(ctx context.Context, state *catalog.State, q *admin.ClearBulkLoadStateRequest, _ *admin.ClearBulkLoadStateResponse) error {
	t, err := api.LoadTable(state, q.AppName)
	if err != nil {
		return err
	}
	return s.ClearLoad(ctx, t)
}
