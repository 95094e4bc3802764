package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/placement"
	"github.com/arionkv/arion/meta/raft"
)

// The tools of Pegasus know backups of one table, made once, and policies. Both are plans here.
// A provider is a name of theirs:
//
//	local_service, local   a directory below backup.dir, or that itself without a path
//	s3                     the path is BUCKET/PREFIX
//	a URL                  as for backup create; policies have no path
//
// Their backups are named by when they began, in Unix milliseconds.
const (
	localProvider = "local_service"
	s3Provider    = "s3"
	localPrefix   = "file:"
	s3Prefix      = "s3://"
)

// placeOf translates a Pegasus provider and path into the URL of a backup store.
func placeOf(provider, path string) (url string, err error) {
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
	return "", invalidParameters("provider %q with path %q: there are %s, %s with BUCKET/PREFIX, and URLs as for backup create", provider, path, localProvider, s3Provider)
}

// providerOf translates a store URL back into a Pegasus provider and path; see placeOf.
func providerOf(url string) (provider, path string) {
	if path, ok := strings.CutPrefix(url, s3Prefix); ok {
		return s3Provider, path
	}
	path = strings.TrimPrefix(strings.TrimPrefix(url, localPrefix), "./")
	return localProvider, strings.TrimPrefix(path, "//")
}

func invalidParameters(format string, args ...any) error {
	return &code.Error{Code: code.InvalidParameters, Hint: fmt.Sprintf(format, args...)}
}

// millisOf returns the start time of a backup in Unix milliseconds, which Pegasus tools use as its
// id. It returns 0 for a malformed id.
func millisOf(id string) int64 {
	began, err := plan.Began(id)
	if err != nil {
		return 0
	}
	return began.UnixMilli()
}

// backupError gives a code to an error of a plan or its store. Without one, failure would report it
// as a timeout with an unknown outcome. Errors of raft and of the catalog stay as they are.
func backupError(err error) error {
	var known *code.Error
	switch {
	case errors.As(err, &known), errors.Is(err, errOutcomeUnknown), errors.Is(err, raft.ErrNotLeader):
		return err
	case errors.Is(err, errPlan):
		return &code.Error{Code: code.InvalidState, Hint: err.Error()}
	}
	return &code.Error{Code: code.FileOperationFailed, Hint: err.Error()}
}

// onceName is the name of the plan that stands for a table's one-off backups.
func onceName(table int32) string { return fmt.Sprintf("table_%d", table) }

// startBackup begins a single backup of one table and returns its id without waiting. All such
// backups of a table share a plan, so only one can run at a time.
func (s *Service) startBackup(ctx context.Context, q *admin.StartBackupAppRequest) (*admin.StartBackupAppResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	t := state.Table(q.AppID)
	if t == nil || t.Status != catalog.StatusAvailable {
		return startBackupReply(code.InvalidState, fmt.Sprintf("there is no table %d", q.AppID)), nil
	}
	url, err := placeOf(q.BackupProviderType, q.GetBackupPath())
	if err != nil {
		return nil, err
	}
	id, err := s.enterPlan(ctx, state, plan.Plan{Name: onceName(t.ID), To: url, Tables: []string{t.Name}}.Begin(s.o.Now()))
	if err != nil {
		return nil, backupError(err)
	}
	r := startBackupReply(code.OK, "backup "+id+" begins")
	r.BackupID = new(millisOf(id))
	return r, nil
}

func startBackupReply(c code.Code, hint string) *admin.StartBackupAppResponse {
	return &admin.StartBackupAppResponse{Err: base.ErrorCodeOf(c), HintMessage: hint}
}

// made lists a plan's completed backups, oldest first, followed by the last attempt if it failed
// and by the running one. A backup counts as running until the plan says otherwise, even if its
// manifest exists, because until then the plan can neither be disabled nor start another.
func (s *Service) made(ctx context.Context, p plan.Plan) (all []madeBackup, err error) {
	at, err := s.o.Stores.Open(p.To)
	if err != nil {
		return nil, err
	}
	ids, err := backup.IDs(ctx, at)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if !madeBy(id, p.Name) || id == p.Run {
			continue
		}
		m, err := backup.Read(ctx, at, id)
		if errors.Is(err, store.ErrNotExist) { // deleted a moment ago
			continue
		}
		if err != nil {
			return nil, err
		}
		b := madeBackup{began: millisOf(id), ended: m.Ended.UnixMilli()}
		for _, t := range m.Tables {
			b.tables = append(b.tables, t.ID)
		}
		all = append(all, b)
	}
	if p.Last.Error != "" {
		all = append(all, madeBackup{began: millisOf(p.Last.ID), ended: p.Last.UnixSec * 1000, failed: true})
	}
	if p.Run != "" {
		all = append(all, madeBackup{began: millisOf(p.Run)})
	}
	return all, nil
}

type madeBackup struct {
	began, ended int64 // Unix milliseconds; not ended: 0
	failed       bool
	tables       []int32
}

// queryBackup lists the one-off backups of a table. Each startBackup overwrites the table's plan,
// so only backups in the most recently used store are found.
func (s *Service) queryBackup(ctx context.Context, q *admin.QueryBackupStatusRequest) (*admin.QueryBackupStatusResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	r := queryBackupReply(code.OK, "")
	if p, err := plan.Parse(state.Plans()[onceName(q.AppID)]); err == nil && len(p.Tables) == 1 {
		all, err := s.made(ctx, p)
		if err != nil {
			return nil, backupError(err)
		}
		provider, path := providerOf(p.To)
		for _, b := range all {
			if q.BackupID == nil || *q.BackupID == b.began {
				r.BackupItems = append(r.BackupItems, &admin.BackupItem{
					BackupID: b.began, AppName: p.Tables[0], BackupProviderType: provider, BackupPath: path, StartTimeMs: b.began, EndTimeMs: b.ended, IsBackupFailed: b.failed,
				})
			}
		}
	}
	if len(r.BackupItems) == 0 {
		return queryBackupReply(code.InvalidParameters, "there is no such backup"), nil
	}
	return r, nil
}

func queryBackupReply(c code.Code, hint string) *admin.QueryBackupStatusResponse {
	return &admin.QueryBackupStatusResponse{Err: base.ErrorCodeOf(c), HintMessage: hint}
}

// leastPolicy is the shortest interval that tools know of.
const leastPolicy = 86400

// validInterval applies to the requests of Pegasus tools only; backup.create allows leastEvery.
func validInterval(seconds int64) bool { return seconds >= leastPolicy && seconds <= mostEvery }

// startOf returns the next moment, now included, at which the time of day is "hh:mm" in the time
// zone of now. The hour 24 stands for now.
func startOf(text string, now time.Time) (time.Time, error) {
	var hour, minute int
	if n, err := fmt.Sscanf(text, "%d:%d", &hour, &minute); n != 2 || err != nil || hour < 0 || hour > 24 || minute < 0 || minute > 59 {
		return now, invalidParameters("start time %q is not hh:mm", text)
	}
	if hour == 24 {
		return now, nil
	}
	at := time.Date(now.Year(), now.Month(), now.Day(), hour, minute, 0, 0, now.Location())
	if at.Before(now) {
		at = at.AddDate(0, 0, 1)
	}
	return at, nil
}

// namesOf translates table ids into names. It fails unless all of the tables are available.
func namesOf(state *catalog.State, ids []int32) (names []string, err error) {
	for _, id := range ids {
		t := state.Table(id)
		if t == nil || t.Status != catalog.StatusAvailable {
			return nil, invalidParameters("there is no table %d", id)
		}
		names = append(names, t.Name)
	}
	return names, nil
}

// addPolicy creates a repeating plan whose first backup runs at the given time of day. The request
// names tables by id, but the plan stores their names.
func (s *Service) addPolicy(ctx context.Context, q *admin.ConfigurationAddBackupPolicyRequest) (*admin.ConfigurationAddBackupPolicyResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	url, err := placeOf(q.BackupProviderType, "")
	if err != nil {
		return nil, err
	}
	tables, err := namesOf(state, q.AppIds)
	if err != nil {
		return nil, err
	}
	first, err := startOf(q.StartTime, s.o.Now())
	switch {
	case err != nil:
		return nil, err
	case len(tables) == 0:
		return nil, invalidParameters("a policy needs tables")
	case !plan.ValidName(q.PolicyName) || state.Plans()[q.PolicyName] != "":
		return nil, invalidParameters("policy %q exists, or has letters that no name has", q.PolicyName)
	case !validInterval(q.BackupIntervalSeconds) || q.BackupHistoryCountToKeep < 0:
		return nil, invalidParameters("the interval is %d to %d seconds, and the count to keep is not negative", leastPolicy, mostEvery)
	}
	p := plan.Plan{Name: q.PolicyName, To: url, Tables: tables, Every: q.BackupIntervalSeconds, Keep: int(q.BackupHistoryCountToKeep), First: first.Unix(), Next: first.Unix()}
	if _, err := s.enterPlan(ctx, state, p); err != nil {
		return nil, backupError(err)
	}
	return addPolicyReply(code.OK, ""), nil
}

func addPolicyReply(c code.Code, hint string) *admin.ConfigurationAddBackupPolicyResponse {
	return &admin.ConfigurationAddBackupPolicyResponse{Err: base.ErrorCodeOf(c), HintMessage: hint}
}

// policies are the plans that repeat, in the order of their names.
func policies(state *catalog.State) (all []plan.Plan) {
	for _, text := range state.Plans() {
		if p, err := plan.Parse(text); err == nil && p.Every > 0 {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b plan.Plan) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// queryPolicies describes the named repeating plans, or all, each with its newest BackupInfoCount
// backups. Unknown names are an error only if none of the names is known.
func (s *Service) queryPolicies(ctx context.Context, q *admin.ConfigurationQueryBackupPolicyRequest) (*admin.ConfigurationQueryBackupPolicyResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	r, unknown := policiesReply(code.OK, ""), slices.Clone(q.PolicyNames)
	for _, p := range policies(state) {
		if len(q.PolicyNames) > 0 && !slices.Contains(q.PolicyNames, p.Name) {
			continue
		}
		unknown = slices.DeleteFunc(unknown, func(name string) bool { return name == p.Name })
		all, err := s.made(ctx, p)
		if err != nil {
			return nil, backupError(err)
		}
		var infos []*admin.BackupEntry
		for _, b := range all[max(0, len(all)-int(max(q.BackupInfoCount, 0))):] {
			infos = append(infos, &admin.BackupEntry{BackupID: b.began, StartTimeMs: b.began, EndTimeMs: b.ended, AppIds: append([]int32{}, b.tables...)})
		}
		r.Policys, r.BackupInfos = append(r.Policys, s.entryOf(state, p)), append(r.BackupInfos, infos)
	}
	if len(unknown) > 0 {
		r.HintMsg = new("there is no policy " + strings.Join(unknown, ", "))
		if len(r.Policys) == 0 {
			r.Err = base.ErrorCodeOf(code.InvalidParameters)
		}
	}
	return r, nil
}

func policiesReply(c code.Code, hint string) *admin.ConfigurationQueryBackupPolicyResponse {
	return &admin.ConfigurationQueryBackupPolicyResponse{Err: base.ErrorCodeOf(c), Policys: []*admin.PolicyEntry{}, BackupInfos: [][]*admin.BackupEntry{}, HintMsg: &hint}
}

// entryOf describes a plan as a Pegasus policy. A policy has no path, so a store that needs one is
// shown as a URL in place of the provider.
func (s *Service) entryOf(state *catalog.State, p plan.Plan) *admin.PolicyEntry {
	ids := []int32{}
	for _, t := range state.Tables() {
		if t.Status == catalog.StatusAvailable && (len(p.Tables) == 0 || slices.Contains(p.Tables, t.Name)) {
			ids = append(ids, t.ID)
		}
	}
	provider, path := providerOf(p.To)
	if path != "" {
		provider = p.To
	}
	return &admin.PolicyEntry{
		PolicyName: p.Name, BackupProviderType: provider, BackupIntervalSeconds: strconv.FormatInt(p.Every, 10), AppIds: ids,
		BackupHistoryCountToKeep: int32(p.Keep), StartTime: time.Unix(p.First, 0).In(s.o.Now().Location()).Format("15:04"), IsDisable: p.Paused,
	}
}

// modifyPolicy updates a repeating plan by compare-and-swap, and answers TryAgain if the scheduler
// changed it meanwhile. Disabling by force clears Run, which makes the scheduler stop the running
// backup.
func (s *Service) modifyPolicy(ctx context.Context, q *admin.ConfigurationModifyBackupPolicyRequest) (*admin.ConfigurationModifyBackupPolicyResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	was := state.Plans()[q.PolicyName]
	p, err := plan.Parse(was)
	if was == "" || err != nil || p.Every == 0 {
		return nil, invalidParameters("there is no policy %q", q.PolicyName)
	}
	if q.GetIsDisable() && p.Run != "" {
		if !q.GetForceDisable() {
			return modifyPolicyReply(code.Busy, "backup "+p.Run+" is being made"), nil
		}
		p.Run = ""
	}
	p = s.modified(state, p, q)
	r, err := s.o.Group.Propose(ctx, &catalog.ChangePlan{Name: p.Name, Was: was, Now: p.Text()})
	if err != nil {
		return nil, err
	}
	return modifyPolicyReply(r.Code, r.Hint), nil
}

// modified returns p with the changes that q asks for. Invalid fields are silently ignored, as
// Pegasus tools expect.
func (s *Service) modified(state *catalog.State, p plan.Plan, q *admin.ConfigurationModifyBackupPolicyRequest) plan.Plan {
	if q.IsDisable != nil {
		p.Paused = *q.IsDisable
	}
	if q.BackupHistoryCountToKeep != nil && *q.BackupHistoryCountToKeep >= 0 {
		p.Keep = int(*q.BackupHistoryCountToKeep)
	}
	if validInterval(q.GetNewBackupIntervalSec_()) {
		p.Every = *q.NewBackupIntervalSec_
	}
	if at, err := startOf(q.GetStartTime(), s.o.Now()); err == nil && q.StartTime != nil {
		p.First, p.Next = at.Unix(), at.Unix()
	}
	if added, err := namesOf(state, q.AddAppids); err == nil && len(p.Tables) > 0 {
		p.Tables = append(p.Tables, added...)
		slices.Sort(p.Tables)
		p.Tables = slices.Compact(p.Tables)
	}
	if gone, err := namesOf(state, q.RemovalAppids); err == nil {
		if left := slices.DeleteFunc(slices.Clone(p.Tables), func(name string) bool { return slices.Contains(gone, name) }); len(left) > 0 {
			p.Tables = left // none would mean all
		}
	}
	return p
}

func modifyPolicyReply(c code.Code, hint string) *admin.ConfigurationModifyBackupPolicyResponse {
	return &admin.ConfigurationModifyBackupPolicyResponse{Err: base.ErrorCodeOf(c), HintMessage: hint}
}

// madeBy reports whether the backup id belongs to the plan called name.
func madeBy(id, name string) bool {
	return id == plan.Plan{Name: name}.ID(time.UnixMilli(millisOf(id)))
}

// backupMeant returns the id of the Arion backup that a restore request refers to, or "". Requests
// identify a backup by its start time, which several plans may share. If q names a policy, only
// that plan's backups match; otherwise the table's one-off plan is preferred.
func backupMeant(ids []string, q *admin.ConfigurationRestoreRequest) (meant string) {
	for _, id := range ids {
		switch {
		case millisOf(id) != q.TimeStamp:
		case madeBy(id, cmp.Or(q.PolicyName, onceName(q.AppID))):
			return id
		case q.PolicyName == "":
			meant = id
		}
	}
	return meant
}

// startRestore creates a table from a backup without waiting for its data. If no Arion backup has
// the requested start time, it looks for a Pegasus backup under CLUSTER/POLICY/TIMESTAMP.
func (s *Service) startRestore(ctx context.Context, q *admin.ConfigurationRestoreRequest) (*admin.ConfigurationCreateAppResponse, error) {
	url, err := placeOf(q.BackupProviderName, q.GetRestorePath())
	if err != nil {
		return nil, err
	}
	from := setting.Source{URL: url, Table: q.AppName}
	at, err := s.o.Stores.Open(url)
	if err != nil {
		return nil, invalidParameters("%v", err)
	}
	ids, err := backup.IDs(ctx, at)
	if err != nil {
		return nil, backupError(err)
	}
	if from.Backup = backupMeant(ids, q); from.Backup == "" {
		parts := []string{q.ClusterName, q.PolicyName, strconv.FormatInt(q.TimeStamp, 10)}
		from.Backup = strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), "/")
		from.SkipBad = q.SkipBadPartition
	}
	t, at, err := s.source(ctx, from)
	if err == nil {
		from, err = keepWhole(ctx, s.o.Group.State(), at, t, from, q.NewAppName_)
	}
	switch {
	case errors.Is(err, backup.ErrDamaged):
		return nil, &code.Error{Code: code.Corruption, Hint: err.Error()}
	case err != nil:
		return nil, invalidParameters("%v", err)
	case t.ID != q.AppID && t.ID != ownID(s.o.Group.State(), q.AppID):
		return nil, invalidParameters("table %s has the id %d in backup %s, not %d", q.AppName, t.ID, from.Backup, q.AppID)
	case s.o.Group.State().TableNamed(q.NewAppName_) != nil:
		return nil, invalidParameters("there is a table %q", q.NewAppName_)
	}
	id, err := s.restoreAs(ctx, t, from, q.NewAppName_, 0)
	if errors.Is(err, placement.ErrNotEnoughNodes) {
		return nil, invalidParameters("%v", err)
	}
	if err != nil {
		return nil, err
	}
	return createReply(code.OK, id), nil
}

// partDone is how far a partition is that serves, per mille.
const partDone = 1000

// queryRestore reports no intermediate progress: all partitions are at 0 until the table is
// available, and at partDone afterwards.
func (s *Service) queryRestore(ctx context.Context, q *admin.ConfigurationQueryRestoreRequest) (*admin.ConfigurationQueryRestoreResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	t := state.Table(q.RestoreAppID)
	switch {
	case t == nil:
		return queryRestoreReply(code.AppNotExist, ""), nil
	case t.Status != catalog.StatusAvailable && t.Status != catalog.StatusCreating:
		return queryRestoreReply(code.AppDropped, ""), nil
	}
	r := queryRestoreReply(code.OK, "")
	for range t.PartitionCount {
		progress := int32(0)
		if t.Status == catalog.StatusAvailable {
			progress = partDone
		}
		r.RestoreStatus, r.RestoreProgress = append(r.RestoreStatus, base.ErrorCodeOf(code.OK)), append(r.RestoreProgress, progress)
	}
	return r, nil
}

func queryRestoreReply(c code.Code, _ string) *admin.ConfigurationQueryRestoreResponse {
	return &admin.ConfigurationQueryRestoreResponse{Err: base.ErrorCodeOf(c), RestoreStatus: []*base.ErrorCode{}, RestoreProgress: []int32{}}
}
