package service

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// The calls of Pegasus's tools for duplications. What they change is the setting duplicate.to, as the
// shell does.

// dupID truncates a duplication's 64-bit id to the non-negative int32 that Pegasus tools use.
func dupID(d *setting.Duplication) int32 { return int32(d.ID & 0x7fffffff) }

// duplications returns the table called name, nil if there is none, and its duplications.
func duplications(state *catalog.State, name string) (t *catalog.Table, all []setting.Duplication, err error) {
	t = state.TableNamed(name)
	if t != nil && t.Envs[setting.DuplicateTo] != "" {
		all, err = setting.ParseDuplications(t.Envs[setting.DuplicateTo])
	}
	return t, all, err
}

// setDuplications replaces the duplications of t and waits for the nodes to learn of it. All of
// them share one setting, so the update is a compare-and-swap against the value in t; a concurrent
// change gives code.Busy. The code and hint are meaningful only if the error is nil.
func (s *Service) setDuplications(ctx context.Context, t *catalog.Table, all []setting.Duplication) (code.Code, string, error) {
	cmd := &catalog.UpdateEnvs{
		Name: t.Name, Op: catalog.EnvSet, Keys: []string{setting.DuplicateTo}, Values: []string{setting.DuplicationsText(all)},
		Were: []string{t.Envs[setting.DuplicateTo]},
	}
	if len(all) == 0 {
		cmd.Op, cmd.Values = catalog.EnvDel, nil
	} else if hint := cmp.Or(checkSet(cmd.Keys, cmd.Values), checkDuplications(t.Envs[setting.ModelName], cmd.Values[0])); hint != "" {
		return code.InvalidParameters, hint, nil
	}
	r, err := s.o.Group.Propose(ctx, cmd)
	if err == nil {
		s.awaitNodes(ctx, r)
	}
	if r.Code == code.VersionOutdated { // what tools expect while another change is stored
		r.Code = code.Busy
	}
	return r.Code, r.Hint, err
}

// checkDuplications says why a table of a model cannot have a value of duplicate.to; empty if it can.
func checkDuplications(model, text string) (hint string) {
	v, _ := setting.Parse(map[string]string{setting.ModelName: model, setting.DuplicateTo: text}) // an empty one keeps its default
	for _, d := range v.Duplicates {
		if err := d.Supports(v.Model); err != nil {
			return err.Error()
		}
	}
	return ""
}

func addDuplicationReply(c code.Code, hint string) *admin.DuplicationAddResponse {
	return &admin.DuplicationAddResponse{Err: base.ErrorCodeOf(c), Hint: &hint}
}

// addDuplication starts duplicating a table. The remote cluster's name must be a comma-separated
// list of its meta servers, which are not contacted here. If the destination is already configured,
// the reply is DupExist with the existing id.
func (s *Service) addDuplication(ctx context.Context, q *admin.DuplicationAddRequest) (*admin.DuplicationAddResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	t, all, err := duplications(state, q.AppName)
	if t == nil || err != nil {
		return addDuplicationReply(code.AppNotExist, "app cannot be found"), err
	}
	metas := strings.Split(q.RemoteClusterName, ",")
	for _, m := range metas {
		if _, _, err := net.SplitHostPort(m); err != nil {
			return addDuplicationReply(code.InvalidParameters, "the remote cluster is named by its meta servers, such as 10.0.1.1:34601,10.0.1.2:34601"), nil
		}
	}
	d := setting.Duplication{ID: rand.Uint64() | 1, Metas: metas, Table: q.AppName}
	if q.RemoteAppName != nil && *q.RemoteAppName != "" {
		d.Table = *q.RemoteAppName
	}
	// Under another spelling of the addresses, only the sending replicas notice this mistake.
	if d.Table == t.Name && slices.ContainsFunc(s.metaServers(), func(own string) bool { return slices.Contains(metas, own) }) {
		return addDuplicationReply(code.InvalidParameters, "that is this very table: name another cluster, or another remote table"), nil
	}
	i := slices.IndexFunc(all, func(o setting.Duplication) bool { return o.Table == d.Table && slices.Equal(o.Metas, d.Metas) })
	result := code.OK
	if i >= 0 {
		d, result = all[i], code.DupExist
	} else if c, hint, err := s.setDuplications(ctx, t, append(all, d)); err != nil || c != code.OK {
		return addDuplicationReply(c, hint), err
	}
	r := addDuplicationReply(result, "")
	r.Appid, r.Dupid, r.RemoteAppName = t.ID, dupID(&d), &d.Table
	return r, nil
}

func queryDuplicationReply(c code.Code, _ string) *admin.DuplicationQueryResponse {
	return &admin.DuplicationQueryResponse{Err: base.ErrorCodeOf(c), EntryList: []*admin.DuplicationEntry{}}
}

// queryDuplication lists the duplications of a table, including those that the shell has set up.
func (s *Service) queryDuplication(ctx context.Context, q *admin.DuplicationQueryRequest) (*admin.DuplicationQueryResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	t, all, err := duplications(state, q.AppName)
	if t == nil || err != nil {
		return queryDuplicationReply(code.AppNotExist, ""), err
	}
	r := queryDuplicationReply(code.OK, "")
	r.Appid = t.ID
	for _, d := range all {
		r.EntryList = append(r.EntryList, duplicationEntry(d))
	}
	return r, nil
}

// duplicationEntry describes a duplication from the table's setting alone. The meta server does not
// know its progress, so one that is not paused shows as DS_LOG even during its initial copy.
func duplicationEntry(d setting.Duplication) *admin.DuplicationEntry {
	status := admin.DuplicationStatus_DS_LOG
	if d.Paused {
		status = admin.DuplicationStatus_DS_PAUSE
	}
	return &admin.DuplicationEntry{Dupid: dupID(&d), Status: status, Remote: strings.Join(d.Metas, ","), RemoteAppName: &d.Table}
}

func listDuplicationsReply(c code.Code, hint string) *admin.DuplicationListResponse {
	return &admin.DuplicationListResponse{Err: base.ErrorCodeOf(c), HintMessage: hint, AppStates: map[string]*admin.DuplicationAppState{}}
}

// listDuplications lists the duplications of all available tables that match a pattern, which has
// the same meaning as in listTables. Tables without any are left out.
func (s *Service) listDuplications(ctx context.Context, q *admin.DuplicationListRequest) (*admin.DuplicationListResponse, error) {
	tables, err := s.listTables(ctx, &admin.ConfigurationListAppsRequest{
		Status: admin.AppStatus_AS_AVAILABLE, AppNamePattern: &q.AppNamePattern, MatchType: &q.MatchType,
	})
	if err != nil {
		return nil, err
	}
	r := listDuplicationsReply(tables.Err.Code(), tables.GetHintMessage())
	for _, t := range tables.Infos {
		all, _ := setting.ParseDuplications(t.Envs[setting.DuplicateTo]) // most tables have none
		if len(all) == 0 {
			continue
		}
		entries := map[int32]*admin.DuplicationEntry{}
		for _, d := range all {
			entries[dupID(&d)] = duplicationEntry(d)
		}
		r.AppStates[t.AppName] = &admin.DuplicationAppState{Appid: t.AppID, AppName: t.AppName, PartitionCount: t.PartitionCount, Duplications: entries}
	}
	return r, nil
}

func modifyDuplicationReply(c code.Code, _ string) *admin.DuplicationModifyResponse {
	return &admin.DuplicationModifyResponse{Err: base.ErrorCodeOf(c)}
}

// modifyDuplication pauses, resumes or removes a duplication. A request to change the fail mode
// succeeds but has no effect.
func (s *Service) modifyDuplication(ctx context.Context, q *admin.DuplicationModifyRequest) (*admin.DuplicationModifyResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	t, all, err := duplications(state, q.AppName)
	if t == nil || err != nil {
		return modifyDuplicationReply(code.AppNotExist, ""), err
	}
	i := slices.IndexFunc(all, func(d setting.Duplication) bool { return dupID(&d) == q.Dupid })
	if i < 0 {
		return modifyDuplicationReply(code.ObjectNotFound, ""), nil
	}
	if q.Status != nil {
		switch *q.Status {
		case admin.DuplicationStatus_DS_PAUSE:
			all[i].Paused = true
		case admin.DuplicationStatus_DS_LOG:
			all[i].Paused = false
		case admin.DuplicationStatus_DS_REMOVED:
			all = slices.Delete(all, i, i+1)
		default:
			return modifyDuplicationReply(code.InvalidParameters, ""), nil
		}
	} // else it is about the fail mode: changes always wait
	c, hint, err := s.setDuplications(ctx, t, all)
	r := modifyDuplicationReply(c, hint)
	r.Appid = t.ID
	return r, err
}
