package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

// leastPolicy is the minimum backup policy interval that Pegasus tools support, in seconds.
const leastPolicy = 86400

// validInterval reports whether a backup interval is valid in a request from a Pegasus tool. Arion's own
// backup.create allows shorter intervals.
func validInterval(seconds int64) bool { return seconds >= leastPolicy && seconds <= api.MostEvery }

// startOf parses a time of day in the format "hh:mm", and returns its next occurrence at or after the given
// current time, in the same time zone. If the hour is 24, it returns the current time.
func startOf(text string, now time.Time) (time.Time, error) {
	var hour, minute int
	if n, err := fmt.Sscanf(text, "%d:%d", &hour, &minute); n != 2 || err != nil || hour < 0 || hour > 24 || minute < 0 || minute > 59 {
		return now, invalid("start time %q is not hh:mm", text)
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

// namesOf translates table IDs to names. It fails unless all of the tables are available.
func namesOf(state *catalog.State, ids []int32) (names []string, err error) {
	for _, id := range ids {
		t := state.Table(id)
		if t == nil || t.Status != catalog.StatusAvailable {
			return nil, invalid("there is no table %d", id)
		}
		names = append(names, t.Name)
	}
	return names, nil
}

// addPolicy creates a repeating plan whose first backup runs at the given time of day. The request
// names tables by id, but the plan stores their names.
func (s *front) addPolicy(ctx context.Context, state *catalog.State, q *admin.ConfigurationAddBackupPolicyRequest, _ *admin.ConfigurationAddBackupPolicyResponse) error {
	url, placeErr := storeURLOf(q.BackupProviderType, "")
	tables, tablesErr := namesOf(state, q.AppIds)
	first, startErr := startOf(q.StartTime, s.Now())
	switch err := cmp.Or(placeErr, tablesErr, startErr); {
	case err != nil:
		return err
	case len(tables) == 0:
		return invalid("a policy requires at least one table")
	case !plan.ValidName(q.PolicyName) || state.Plans()[q.PolicyName] != "":
		return invalid("policy %q already exists, or its name contains invalid characters", q.PolicyName)
	case !validInterval(q.BackupIntervalSeconds) || q.BackupHistoryCountToKeep < 0:
		return invalid("the interval must be %d to %d seconds, and the number of backups to keep must not be negative",
			leastPolicy, api.MostEvery)
	}
	_, err := s.EnterPlan(ctx, state, plan.Plan{
		Name: q.PolicyName, To: url, Tables: tables, Every: q.BackupIntervalSeconds, Keep: int(q.BackupHistoryCountToKeep), First: first.Unix(), Next: first.Unix(),
	})
	return err
}

// queryPolicies describes the requested recurring plans, or all of them if no names are given. Each entry
// includes the plan's newest BackupInfoCount backups. Unknown names cause an error only if none of the
// requested names exists.
func (s *front) queryPolicies(ctx context.Context, state *catalog.State, q *admin.ConfigurationQueryBackupPolicyRequest, r *admin.ConfigurationQueryBackupPolicyResponse) error {
	unknown := slices.Clone(q.PolicyNames)
	for _, name := range slices.Sorted(maps.Keys(state.Plans())) {
		p, err := plan.Parse(state.Plans()[name])
		if err != nil || p.Every <= 0 || len(q.PolicyNames) > 0 && !slices.Contains(q.PolicyNames, name) {
			continue
		}
		unknown = slices.DeleteFunc(unknown, func(other string) bool { return other == name })
		all, err := s.Attempts(ctx, p)
		if err != nil {
			r.Policys, r.BackupInfos = nil, nil
			return err
		}
		var infos []*admin.BackupEntry
		for _, b := range all[max(0, len(all)-int(max(q.BackupInfoCount, 0))):] {
			infos = append(infos, &admin.BackupEntry{BackupID: b.BeganMS, StartTimeMs: b.BeganMS, EndTimeMs: b.EndedMS, AppIds: append([]int32{}, b.Tables...)})
		}
		r.Policys, r.BackupInfos = append(r.Policys, s.entryOf(state, p)), append(r.BackupInfos, infos)
	}
	if len(unknown) > 0 {
		if r.HintMsg = new("there is no policy " + strings.Join(unknown, ", ")); len(r.Policys) == 0 {
			r.Err = base.ErrorCodeOf(code.InvalidParameters)
		}
	}
	return nil
}

// entryOf describes a plan as a Pegasus policy. A policy has no path, so a store that needs one is
// shown as a URL in place of the provider.
func (s *front) entryOf(state *catalog.State, p plan.Plan) *admin.PolicyEntry {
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
		BackupHistoryCountToKeep: int32(p.Keep), StartTime: time.Unix(p.First, 0).In(s.Now().Location()).Format("15:04"), IsDisable: p.Paused,
	}
}

// modifyPolicy updates a recurring plan. It returns ERR_TRY_AGAIN if the scheduler changed the plan
// concurrently. Forcibly disabling a policy stops its running backup.
func (s *front) modifyPolicy(ctx context.Context, state *catalog.State, q *admin.ConfigurationModifyBackupPolicyRequest, _ *admin.ConfigurationModifyBackupPolicyResponse) error {
	p, err := plan.Parse(state.Plans()[q.PolicyName])
	if err != nil || p.Every == 0 {
		return invalid("there is no policy %q", q.PolicyName)
	}
	if q.GetIsDisable() && p.Run != "" {
		if !q.GetForceDisable() {
			return fault.Errorf(fault.Busy, "backup %s is in progress", p.Run)
		}
		p.Run = ""
	}
	return s.ReplacePlan(ctx, state, s.modified(state, p, q))
}

// modified returns p with the changes that q asks for. Invalid fields are silently ignored, as
// Pegasus tools expect.
func (s *front) modified(state *catalog.State, p plan.Plan, q *admin.ConfigurationModifyBackupPolicyRequest) plan.Plan {
	if q.IsDisable != nil {
		p.Paused = *q.IsDisable
	}
	if q.BackupHistoryCountToKeep != nil && *q.BackupHistoryCountToKeep >= 0 {
		p.Keep = int(*q.BackupHistoryCountToKeep)
	}
	if validInterval(q.GetNewBackupIntervalSec_()) {
		p.Every = *q.NewBackupIntervalSec_
	}
	if at, err := startOf(q.GetStartTime(), s.Now()); err == nil && q.StartTime != nil {
		p.First, p.Next = at.Unix(), at.Unix()
	}
	if added, err := namesOf(state, q.AddAppids); err == nil && len(p.Tables) > 0 {
		p.Tables = append(p.Tables, added...)
		slices.Sort(p.Tables)
		p.Tables = slices.Compact(p.Tables)
	}
	if gone, err := namesOf(state, q.RemovalAppids); err == nil {
		if left := slices.DeleteFunc(slices.Clone(p.Tables), func(name string) bool { return slices.Contains(gone, name) }); len(left) > 0 {
			p.Tables = left // an empty list would mean all tables
		}
	}
	return p
}
