package admin

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

const tableType = "pegasus" // app_type, the same for every table

// errNoApp uses the same wording as Pegasus, because scripts match it.
var errNoApp = fault.Errorf(fault.NoTable, "app cannot be found")

func (s *front) createTable(ctx context.Context, state *catalog.State, q *admin.ConfigurationCreateAppRequest, r *admin.ConfigurationCreateAppResponse) (err error) {
	o := q.Options
	if o == nil || (o.AppType != "" && o.AppType != tableType) || !o.IsStateful || o.AtomicIdempotent {
		return invalid("only stateful tables of type %s without atomic_idempotent can be created", tableType)
	}
	r.Appid, err = s.CreateTable(ctx, state, api.TableSpec{
		Name: q.AppName, Partitions: o.PartitionCount, Replicas: o.ReplicaCount, Settings: o.Envs, IfNotExists: o.SuccessIfExist,
	})
	if fault.Of(err) == fault.TooFewNodes { // shells recognise this case by the empty hint
		return &fault.Error{Code: fault.TooFewNodes}
	}
	return err
}

// dropTable drops a table. This RPC cannot purge a table immediately, because a reserve time of zero seconds
// means the default.
func (s *front) dropTable(ctx context.Context, _ *catalog.State, q *admin.ConfigurationDropAppRequest, _ *admin.ConfigurationDropAppResponse) error {
	o := cmp.Or(q.Options, &admin.DropAppOptions{})
	return s.DropTable(ctx, q.AppName, expectedTableID(q.TableID), o.GetReserveSeconds(), o.SuccessIfNotExist)
}

func (s *front) recallTable(ctx context.Context, _ *catalog.State, q *admin.ConfigurationRecallAppRequest, r *admin.ConfigurationRecallAppResponse) error {
	t, err := s.RecallTable(ctx, q.AppID, q.NewAppName_)
	if fault.Of(err) == fault.NoTable { // Pegasus returns this code without a hint
		return &code.Error{Code: code.AppNotExist}
	}
	if err == nil {
		r.Info = appInfo(t)
		r.Info.Status = admin.AppStatus_AS_AVAILABLE // as in Pegasus, this reply still includes the drop and expiry times
	}
	return err
}

func (s *front) renameTable(ctx context.Context, _ *catalog.State, q *admin.ConfigurationRenameAppRequest, _ *admin.ConfigurationRenameAppResponse) error {
	return s.RenameTable(ctx, q.OldAppName, q.NewAppName_)
}

// listTables lists the matching tables in ID order. Status AS_INVALID selects all tables, including dropped
// ones. hideTables later removes the tables that the caller is not allowed to see.
func (s *front) listTables(_ context.Context, state *catalog.State, q *admin.ConfigurationListAppsRequest, r *admin.ConfigurationListAppsResponse) error {
	match, err := matcher(*cmp.Or(q.MatchType, new(admin.PatternMatchType_PMT_MATCH_ALL)))
	if err != nil {
		return err
	}
	for _, t := range state.Tables() {
		if (q.Status == admin.AppStatus_AS_INVALID || q.Status == admin.AppStatus(t.Status)) && match(t.Name, q.GetAppNamePattern()) {
			r.Infos = append(r.Infos, appInfo(t))
		}
	}
	return nil
}

// matcher returns the function that matches table names against a pattern of the given type.
func matcher(how admin.PatternMatchType) (func(name, pattern string) bool, error) {
	unsupported := &code.Error{Code: code.InvalidParameters, Hint: "this kind of pattern is not supported"}
	switch how {
	case admin.PatternMatchType_PMT_MATCH_ALL:
		return func(_, _ string) bool { return true }, nil
	case admin.PatternMatchType_PMT_MATCH_EXACT:
		return func(name, pattern string) bool { return name == pattern }, nil
	case admin.PatternMatchType_PMT_MATCH_ANYWHERE:
		return strings.Contains, nil
	case admin.PatternMatchType_PMT_MATCH_PREFIX:
		return strings.HasPrefix, nil
	case admin.PatternMatchType_PMT_MATCH_POSTFIX:
		return strings.HasSuffix, nil
	case admin.PatternMatchType_PMT_MATCH_REGEX:
		unsupported.Code = code.NotImplemented
	}
	return nil, unsupported
}

// appInfo describes a table for admin tools. It uses the table's original ID, which differs from the ID in
// routing replies once the partition count has been doubled. The Envs map is shared with the catalog.
func appInfo(t *catalog.Table) *admin.AppInfo {
	envs := t.Envs
	if envs == nil {
		envs = map[string]string{}
	}
	info := admin.NewAppInfo()
	info.Status, info.AppType, info.AppName, info.AppID = admin.AppStatus(t.Status), tableType, t.Name, t.ID
	info.PartitionCount, info.MaxReplicaCount = t.PartitionCount, t.ReplicaCount
	// A recorded Pegasus recall reply shows that a table that was never split reports its partition count here,
	// not -1.
	info.InitPartitionCount = t.InitPartitionCount
	info.Duplicating, info.IsBulkLoading = envs[setting.DuplicateTo] != "", api.LoadOf(t).Running()
	info.Envs, info.IsStateful = envs, true
	info.CreateSecond, info.DropSecond, info.ExpireSecond = t.CreateUnixSec, t.DropUnixSec, t.ExpireUnixSec
	return info
}

// updateEnvs sets, deletes or clears table settings. When clearing, an empty prefix matches every setting,
// whereas a missing prefix is an error.
func (s *front) updateEnvs(ctx context.Context, state *catalog.State, q *admin.ConfigurationUpdateAppEnvRequest, r *admin.ConfigurationUpdateAppEnvResponse) error {
	t, c := state.TableNamed(q.AppName), catalog.UpdateEnvs{Keys: q.Keys}
	switch replaced := api.CheckID(t, expectedTableID(q.TableID)); {
	case t == nil:
		return errNoApp
	case replaced != nil:
		return replaced
	case q.Op == admin.AppEnvOperation_APP_ENV_OP_SET:
		c.Op, c.Values, c.Were = catalog.EnvSet, q.Values, q.Were
	case q.Op == admin.AppEnvOperation_APP_ENV_OP_DEL:
		c.Op, c.Were = catalog.EnvDel, q.Were
	case q.Op != admin.AppEnvOperation_APP_ENV_OP_CLEAR:
		return invalid("unknown operation")
	case q.ClearPrefix == nil:
		return invalid("no prefix given")
	default:
		c.Op, c.Prefix = catalog.EnvClear, *q.ClearPrefix
	}
	removed, err := s.UpdateSettings(ctx, state, t, c)
	if err == nil && c.Op != catalog.EnvSet {
		r.HintMessage = removedHint(removed)
	}
	return err
}

// removedHint lists the deleted settings in Pegasus's format. Shells print this text verbatim, and scripts
// parse it.
func removedHint(keys []string) string {
	if len(keys) == 0 {
		return "no key needs to be deleted"
	}
	return "deleted keys:\n    " + strings.Join(keys, "\n    ")
}

func (s *front) startCompaction(ctx context.Context, state *catalog.State, q *admin.StartAppManualCompactRequest, r *admin.StartAppManualCompactResponse) error {
	t, err := api.Compactable(state, q.AppName)
	if err != nil {
		return err
	}
	if q.TargetLevel != nil && *q.TargetLevel != -1 {
		return invalid("target_level must be -1: the level is chosen automatically from the data size")
	}
	err = s.StartCompaction(ctx, t, api.Compaction{
		TriggerUnixSec: q.TriggerTime, Bottommost: q.GetBottommost(), MaxRunning: q.GetMaxRunningCount(),
	})
	if err == nil {
		r.HintMsg = "succeed"
	}
	return err
}

func (s *front) queryCompaction(_ context.Context, state *catalog.State, q *admin.QueryAppManualCompactRequest, r *admin.QueryAppManualCompactResponse) error {
	t, err := api.Compactable(state, q.AppName)
	if fault.Of(err) == fault.Disabled {
		return fault.Wrap(fault.WrongState, err)
	} else if err != nil {
		return err
	}
	done, all, err := s.CompactionProgress(t)
	if err == nil {
		r.HintMsg, r.Progress = fmt.Sprintf("%d of %d replicas", done, all), new(int32(100*done/max(all, 1)))
	}
	return err
}

// expectedTableID returns the table ID that a request expects its table to have, or 0 if it does not specify one.
func expectedTableID(id *int32) int32 { return *cmp.Or(id, new(int32)) }
