package service

import (
	"context"
	"fmt"
	"path"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

// The calls of Pegasus's tools for bulk loads.

// toldDataVersion is what /replica/data_version tells pegasus-spark to write.
const toldDataVersion = 1

func startBulkLoadReply(c code.Code, hint string) *admin.StartBulkLoadResponse {
	return &admin.StartBulkLoadResponse{Err: base.ErrorCodeOf(c), HintMsg: hint}
}

// startBulkLoad begins a load from ROOT/CLUSTER/TABLE. As in Pegasus, the files must have been
// generated for this table's id and partition count. It returns once the load is recorded;
// driveLoads does the rest.
func (s *Service) startBulkLoad(ctx context.Context, q *admin.StartBulkLoadRequest) (*admin.StartBulkLoadResponse, error) {
	t, err := s.loadTable(ctx, q.AppName)
	if err != nil {
		return nil, err
	}
	if q.IngestBehind { // as Pegasus answers for a table without rocksdb.allow_ingest_behind
		return startBulkLoadReply(code.InconsistentState, "ingest_behind is not supported: load another table, and copy_data --no_overwrite from it"), nil
	}
	l := setting.BulkLoad{Dir: path.Join(q.ClusterName, q.AppName), DataVersion: toldDataVersion}
	if l.URL, err = placeOf(q.FileProviderType, q.RemoteRootPath); err != nil {
		return nil, err
	}
	folder, err := s.openLoad(ctx, t, l)
	if err != nil {
		return nil, err
	}
	if folder.Partitions != t.PartitionCount || !t.KnownAs(folder.TableID) {
		return startBulkLoadReply(code.InconsistentState, fmt.Sprintf(
			"the files are for table id %d with %d partitions, not %d with %d; `arion bulk_load start` takes them nevertheless",
			folder.TableID, folder.Partitions, t.ID, t.PartitionCount)), nil
	}
	return startBulkLoadReply(code.OK, ""), s.beginLoad(ctx, t, l)
}

func controlBulkLoadReply(c code.Code, hint string) *admin.ControlBulkLoadResponse {
	return &admin.ControlBulkLoadResponse{Err: base.ErrorCodeOf(c), HintMsg: &hint}
}

// controlBulkLoad pauses, resumes or cancels a load. It races with driveLoad for the same setting;
// if it loses, it evaluates the request again against the new state.
func (s *Service) controlBulkLoad(ctx context.Context, q *admin.ControlBulkLoadRequest) (*admin.ControlBulkLoadResponse, error) {
	for {
		t, err := s.loadTable(ctx, q.AppName)
		if err != nil {
			return nil, err
		}
		l, err := controlled(loadOf(t), q.Type)
		if err != nil {
			return nil, err
		}
		if err := s.setLoad(ctx, t, l); code.Of(err) != code.VersionOutdated { // else it has just moved on
			return controlBulkLoadReply(code.OK, ""), err
		}
	}
}

// controlled returns l as it is after an operator's order, or a *code.Error if the order does not
// fit its state.
func controlled(l setting.BulkLoad, order admin.BulkLoadControlType) (setting.BulkLoad, error) {
	pause, resume := order == admin.BulkLoadControlType_BLC_PAUSE, order == admin.BulkLoadControlType_BLC_RESTART
	switch {
	case !l.Running():
		return l, &code.Error{Code: code.InactiveState, Hint: "no bulk load of the table is running"}
	case pause && l.Paused:
		return l, &code.Error{Code: code.InvalidState, Hint: "the load is paused already"}
	case resume && !l.Paused:
		return l, &code.Error{Code: code.InvalidState, Hint: "the load is not paused"}
	case pause || resume:
		l.Paused = pause
	case order == admin.BulkLoadControlType_BLC_CANCEL && l.State == setting.LoadIngesting:
		return l, &code.Error{Code: code.InvalidState, Hint: "some shards may be loaded and would stay so: only a forced cancel ends it now"}
	case order == admin.BulkLoadControlType_BLC_CANCEL || order == admin.BulkLoadControlType_BLC_FORCE_CANCEL:
		l.State, l.Paused = setting.LoadCancelled, false
	default:
		return l, invalidParameters("unknown control type %d", order)
	}
	return l, nil
}

// replicaLoads are the states of the replicas of a partition.
type replicaLoads = map[*base.RPCAddress]*admin.PartitionBulkLoadState

func queryBulkLoadReply(c code.Code, hint string) *admin.QueryBulkLoadResponse {
	return &admin.QueryBulkLoadResponse{Err: base.ErrorCodeOf(c), HintMsg: &hint, PartitionsStatus: []admin.BulkLoadStatus{}, BulkLoadStates: []replicaLoads{}}
}

// loadStatus has Pegasus's words for the states. The others are BLS_INVALID.
var loadStatus = map[setting.LoadState]admin.BulkLoadStatus{
	setting.LoadStaging: admin.BulkLoadStatus_BLS_DOWNLOADING, setting.LoadIngesting: admin.BulkLoadStatus_BLS_INGESTING,
	setting.LoadSucceeded: admin.BulkLoadStatus_BLS_SUCCEED, setting.LoadFailed: admin.BulkLoadStatus_BLS_FAILED,
	setting.LoadCancelled: admin.BulkLoadStatus_BLS_CANCELED,
}

// queryBulkLoad reports a table's last load. Tools expect a figure for each replica of each
// partition and average them. Loads go by shards here, so every replica is shown with the progress
// of the whole table. A failed load has the code Corruption whatever its cause, which is in the
// hint.
func (s *Service) queryBulkLoad(ctx context.Context, q *admin.QueryBulkLoadRequest) (*admin.QueryBulkLoadResponse, error) {
	t, err := s.loadTable(ctx, q.AppName)
	if err != nil {
		return nil, err
	}
	routing, err := s.queryConfig(ctx, &admin.QueryCfgRequest{AppName: q.AppName})
	if err != nil {
		return nil, err
	}
	sum := s.loadProgress(ctx, s.o.Group.State(), t)
	r := queryBulkLoadReply(code.OK, sum.Trouble)
	r.AppName, r.MaxReplicaCount, r.AppStatus, r.IsBulkLoading = t.Name, t.ReplicaCount, loadStatus[sum.Load.State], new(sum.Load.Running())
	if sum.Load.Paused {
		r.AppStatus = admin.BulkLoadStatus_BLS_PAUSED
	}
	if sum.Load.State == setting.LoadFailed {
		r.Err = base.ErrorCodeOf(code.Corruption)
	}
	each := replicaLoad(sum)
	for _, p := range routing.Partitions {
		replicas := replicaLoads{p.Primary: each}
		for _, addr := range p.Secondaries {
			replicas[addr] = each
		}
		r.PartitionsStatus, r.BulkLoadStates = append(r.PartitionsStatus, r.AppStatus), append(r.BulkLoadStates, replicas)
	}
	return r, nil
}

// replicaLoad describes a load in the two phases of Pegasus. Staging is shown as downloading.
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

func clearBulkLoadReply(c code.Code, hint string) *admin.ClearBulkLoadStateResponse {
	return &admin.ClearBulkLoadStateResponse{Err: base.ErrorCodeOf(c), HintMsg: hint}
}

// clearBulkLoad erases the result of a finished load. The id is kept, because it tells a shard that
// was offline that the load is over.
func (s *Service) clearBulkLoad(ctx context.Context, q *admin.ClearBulkLoadStateRequest) (*admin.ClearBulkLoadStateResponse, error) {
	t, err := s.loadTable(ctx, q.AppName)
	if err != nil {
		return nil, err
	}
	l := loadOf(t)
	if l.Running() {
		return clearBulkLoadReply(code.InvalidState, "the load is running: wait for it, or cancel it"), nil
	}
	if l.ID != 0 {
		err = s.setLoad(ctx, t, setting.BulkLoad{ID: l.ID, State: setting.LoadCleared})
	}
	return clearBulkLoadReply(code.OK, ""), err
}
