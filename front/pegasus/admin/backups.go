package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

// Pegasus tools support one-off backups of a single table, and recurring backup policies. Both map to Arion's
// backup plans. The tools identify a backup store by a provider name and a path:
//
//	local_service, local   a directory under backup.dir, or backup.dir itself if there is no path
//	s3                     the path is BUCKET/PREFIX
//	a URL                  as for backup create; policies have no path
//
// The tools identify a backup by its start time, in Unix milliseconds.
const (
	localProvider = "local_service"
	s3Provider    = "s3"
	localPrefix   = "file:"
	s3Prefix      = "s3://"
)

// storeURLOf translates a Pegasus provider and path into the URL of a backup store.
func storeURLOf(provider, path string) (url string, err error) {
	switch {
	case (provider == localProvider || provider == "local") && strings.HasPrefix(path, "/"):
		return localPrefix + "//" + path, nil
	case provider == localProvider || provider == "local":
		return localPrefix + "./" + path, nil
	case provider == s3Provider && path != "":
		return s3Prefix + strings.TrimPrefix(path, s3Prefix), nil
	case strings.Contains(provider, ":") && path == "":
		return provider, nil
	}
	return "", invalid("invalid provider %q with path %q: use %s, %s with BUCKET/PREFIX, or a URL as for backup create",
		provider, path, localProvider, s3Provider)
}

// providerOf translates a store URL back into a Pegasus provider and path; see storeURLOf.
func providerOf(url string) (provider, path string) {
	if path, ok := strings.CutPrefix(url, s3Prefix); ok {
		return s3Provider, path
	}
	path = strings.TrimPrefix(strings.TrimPrefix(url, localPrefix), "./")
	return localProvider, strings.TrimPrefix(path, "//")
}

// onceName returns the name of the backup plan that is used for a table's one-off backups.
func onceName(table int32) string { return fmt.Sprintf("table_%d", table) }

// startBackup starts a one-off backup of a table, and returns the backup's ID without waiting for it to
// finish. All one-off backups of a table share one plan, so only one can run at a time.
func (s *front) startBackup(ctx context.Context, state *catalog.State, q *admin.StartBackupAppRequest, r *admin.StartBackupAppResponse) error {
	t := state.Table(q.AppID)
	if t == nil || t.Status != catalog.StatusAvailable {
		return fault.Errorf(fault.WrongState, "there is no table %d", q.AppID)
	}
	url, err := storeURLOf(q.BackupProviderType, q.GetBackupPath())
	if err != nil {
		return err
	}
	id, err := s.EnterPlan(ctx, state, plan.Plan{Name: onceName(t.ID), To: url, Tables: []string{t.Name}}.Begin(s.Now()))
	if err == nil {
		r.HintMessage, r.BackupID = "backup "+id+" started", new(api.MillisOf(id))
	}
	return err
}

// queryBackup lists the one-off backups of a table. Each startBackup overwrites the table's plan,
// so only backups in the most recently used store are found.
func (s *front) queryBackup(ctx context.Context, state *catalog.State, q *admin.QueryBackupStatusRequest, r *admin.QueryBackupStatusResponse) error {
	if p, err := plan.Parse(state.Plans()[onceName(q.AppID)]); err == nil && len(p.Tables) == 1 {
		all, err := s.Attempts(ctx, p)
		if err != nil {
			return err
		}
		provider, dir := providerOf(p.To)
		for _, b := range all {
			if q.BackupID == nil || *q.BackupID == b.BeganMS {
				r.BackupItems = append(r.BackupItems, &admin.BackupItem{
					BackupID: b.BeganMS, AppName: p.Tables[0], BackupProviderType: provider, BackupPath: dir, StartTimeMs: b.BeganMS, EndTimeMs: b.EndedMS, IsBackupFailed: b.Failed,
				})
			}
		}
	}
	if len(r.BackupItems) == 0 {
		return invalid("there is no such backup")
	}
	return nil
}

// requestedBackup returns the ID of the Arion backup that a restore request refers to, or "" if there is none.
// Requests identify a backup by its start time, which backups from several plans may share. If q names a
// policy, only that plan's backups match. Otherwise the table's one-off plan is preferred.
func requestedBackup(ids []string, q *admin.ConfigurationRestoreRequest) (expectedTableID string) {
	for _, id := range ids {
		switch {
		case api.MillisOf(id) != q.TimeStamp:
		case api.MadeBy(id, cmp.Or(q.PolicyName, onceName(q.AppID))):
			return id
		case q.PolicyName == "":
			expectedTableID = id
		}
	}
	return expectedTableID
}

// startRestore creates a table from a backup without waiting for its data. If no Arion backup has
// the requested start time, it looks for a Pegasus backup under CLUSTER/POLICY/TIMESTAMP.
func (s *front) startRestore(ctx context.Context, state *catalog.State, q *admin.ConfigurationRestoreRequest, r *admin.ConfigurationCreateAppResponse) error {
	url, err := storeURLOf(q.BackupProviderName, q.GetRestorePath())
	if err != nil {
		return err
	}
	_, ids, err := s.OpenBackups(ctx, url)
	if err != nil {
		return err
	}
	from := setting.Source{URL: url, Table: q.AppName, Backup: requestedBackup(ids, q)}
	if from.Backup == "" {
		parts := []string{q.ClusterName, q.PolicyName, strconv.FormatInt(q.TimeStamp, 10)}
		from.Backup = strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), "/")
		from.SkipBad = q.SkipBadPartition
	}
	restore, err := s.PrepareRestore(ctx, state, from, q.NewAppName_)
	switch {
	case err != nil:
		return err
	case restore.Saved.ID != q.AppID && restore.Saved.ID != api.OwnID(state, q.AppID):
		return invalid("table %s has ID %d in backup %s, not %d", q.AppName, restore.Saved.ID, from.Backup, q.AppID)
	case s.Group.State().TableNamed(q.NewAppName_) != nil:
		return invalid("table %q already exists", q.NewAppName_)
	}
	id, err := s.StartRestore(ctx, restore, 0)
	if err == nil {
		r.Appid = id
	}
	return err
}

// partDone is the restore progress of a partition that is available, in thousandths.
const partDone = 1000

// queryRestore reports the progress of a restore. There are no intermediate values: all partitions report 0
// until the table is available, and partDone afterwards.
func (s *front) queryRestore(_ context.Context, state *catalog.State, q *admin.ConfigurationQueryRestoreRequest, r *admin.ConfigurationQueryRestoreResponse) error {
	t, progress := state.Table(q.RestoreAppID), int32(0)
	switch {
	case t == nil:
		return errNoApp
	case t.Status == catalog.StatusAvailable:
		progress = partDone
	case t.Status != catalog.StatusCreating:
		return &fault.Error{Code: fault.TableDropped}
	}
	r.RestoreStatus = slices.Repeat([]*base.ErrorCode{base.ErrorCodeOf(code.OK)}, int(t.PartitionCount))
	r.RestoreProgress = slices.Repeat([]int32{progress}, int(t.PartitionCount))
	return nil
}
