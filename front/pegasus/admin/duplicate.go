package admin

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

// dupID truncates a duplication's 64-bit id to the non-negative int32 that Pegasus tools use.
func dupID(d *setting.Duplication) int32 { return int32(d.ID & 0x7fffffff) }

// addDuplication adds a duplication to a table. The remote cluster name must be a comma-separated list of
// that cluster's meta servers. If the destination is already configured, the reply is ERR_DUP_EXIST with the
// existing ID.
func (s *front) addDuplication(ctx context.Context, state *catalog.State, q *admin.DuplicationAddRequest, r *admin.DuplicationAddResponse) error {
	t := state.TableNamed(q.AppName)
	if t == nil {
		return errNoApp
	}
	d, added, err := s.AddDuplication(ctx, state, t, strings.Split(q.RemoteClusterName, ","), cmp.Or(*cmp.Or(q.RemoteAppName, new("")), q.AppName))
	if err != nil {
		return err
	}
	if r.Appid, r.Dupid, r.RemoteAppName = t.ID, dupID(&d), &d.Table; !added {
		return &code.Error{Code: code.DupExist}
	}
	return nil
}

// queryDuplication lists the duplications of a table, including those created with Arion's shell.
func (s *front) queryDuplication(_ context.Context, state *catalog.State, q *admin.DuplicationQueryRequest, r *admin.DuplicationQueryResponse) error {
	t := state.TableNamed(q.AppName)
	if t == nil {
		return errNoApp
	}
	all, err := api.Duplications(t)
	r.Appid = t.ID
	for _, d := range all {
		r.EntryList = append(r.EntryList, duplicationEntry(d))
	}
	return err
}

// duplicationEntry describes a duplication using only the table's settings. The meta server does not track
// its progress, so a duplication that is not paused is reported as DS_LOG even during its initial copy.
func duplicationEntry(d setting.Duplication) *admin.DuplicationEntry {
	status := admin.DuplicationStatus_DS_LOG
	if d.Paused {
		status = admin.DuplicationStatus_DS_PAUSE
	}
	return &admin.DuplicationEntry{Dupid: dupID(&d), Status: status, Remote: strings.Join(d.Metas, ","), RemoteAppName: &d.Table}
}

// listDuplications lists the duplications of all available tables whose names match a pattern, as in
// listTables. Tables without duplications are omitted.
func (s *front) listDuplications(_ context.Context, state *catalog.State, q *admin.DuplicationListRequest, r *admin.DuplicationListResponse) error {
	match, err := matcher(q.MatchType)
	if err != nil {
		return err
	}
	r.AppStates = map[string]*admin.DuplicationAppState{}
	for _, t := range state.Tables() {
		all, _ := api.Duplications(t) // a setting that fails to parse has no effect
		if len(all) == 0 || t.Status != catalog.StatusAvailable || !match(t.Name, q.AppNamePattern) {
			continue
		}
		entries := map[int32]*admin.DuplicationEntry{}
		for _, d := range all {
			entries[dupID(&d)] = duplicationEntry(d)
		}
		r.AppStates[t.Name] = &admin.DuplicationAppState{Appid: t.ID, AppName: t.Name, PartitionCount: t.PartitionCount, Duplications: entries}
	}
	return nil
}

// modifyDuplication pauses, resumes or removes a duplication. A request to change the fail mode
// succeeds but has no effect.
func (s *front) modifyDuplication(ctx context.Context, state *catalog.State, q *admin.DuplicationModifyRequest, r *admin.DuplicationModifyResponse) error {
	t := state.TableNamed(q.AppName)
	if t == nil {
		return errNoApp
	}
	all, err := api.Duplications(t)
	switch i := slices.IndexFunc(all, func(d setting.Duplication) bool { return dupID(&d) == q.Dupid }); {
	case i < 0:
		return cmp.Or[error](err, &fault.Error{Code: fault.NotFound})
	case q.Status == nil: // a fail mode change, which is ignored: Arion never skips failed changes
	case *q.Status == admin.DuplicationStatus_DS_PAUSE || *q.Status == admin.DuplicationStatus_DS_LOG:
		all[i].Paused = *q.Status == admin.DuplicationStatus_DS_PAUSE
	case *q.Status == admin.DuplicationStatus_DS_REMOVED:
		all = slices.Delete(all, i, i+1)
	default:
		return invalid("unknown status")
	}
	r.Appid = t.ID
	return s.SetDuplications(ctx, state, t, all)
}
