package admin

import (
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

// Doubling a table's partition count gives the table an additional ID, which routing replies use (see
// catalog.Route). Pegasus tools join routing replies with other replies by table ID, so they are shown the
// routing ID everywhere. Arion's own tools are shown the table's original ID, which also names its shards and
// directories. Requests may use either ID.
//
// Handlers work only with the original ID. accept translates the IDs in requests and replies.

// takeOwnIDs translates the table IDs in a request. A table can have several IDs, and each is replaced with the
// ID that the table was originally given.
func takeOwnIDs(state func() *catalog.State, q frame.Message) {
	for _, id := range idsAsked(q) {
		*id = api.OwnID(state(), *id)
	}
}

// showRouteIDs replaces the table IDs in a reply with the IDs that routing replies use.
func showRouteIDs(state func() *catalog.State, r frame.Message) {
	for _, id := range idsAnswered(r) {
		if t := state().Table(*id); t != nil {
			*id = t.Route().ID
		}
	}
}

// idsAsked returns pointers to the table IDs in q that need translating. It skips requests whose handlers
// accept either ID, and IDs that refer to a table inside a backup.
func idsAsked(q frame.Message) []*int32 {
	switch q := q.(type) {
	case *admin.ConfigurationRecallAppRequest:
		return []*int32{&q.AppID}
	case *admin.StartBackupAppRequest:
		return []*int32{&q.AppID}
	case *admin.QueryBackupStatusRequest:
		return []*int32{&q.AppID}
	case *admin.ConfigurationQueryRestoreRequest:
		return []*int32{&q.RestoreAppID}
	case *admin.ConfigurationAddBackupPolicyRequest:
		return pointers(q.AppIds)
	case *admin.ConfigurationModifyBackupPolicyRequest:
		return append(pointers(q.AddAppids), pointers(q.RemovalAppids)...)
	}
	return nil
}

func idsAnswered(r frame.Message) (ids []*int32) {
	switch r := r.(type) {
	case *admin.ConfigurationListAppsResponse:
		for _, info := range r.Infos {
			ids = append(ids, &info.AppID)
		}
	case *admin.ConfigurationCreateAppResponse:
		ids = append(ids, &r.Appid)
	case *admin.ConfigurationRecallAppResponse:
		if r.Info != nil {
			ids = append(ids, &r.Info.AppID)
		}
	case *admin.DddDiagnoseResponse:
		for _, p := range r.Partitions {
			ids = append(ids, &p.Config.Pid.AppID)
		}
	case *admin.DuplicationAddResponse:
		ids = append(ids, &r.Appid)
	case *admin.DuplicationModifyResponse:
		ids = append(ids, &r.Appid)
	case *admin.DuplicationQueryResponse:
		ids = append(ids, &r.Appid)
	case *admin.DuplicationListResponse:
		for _, table := range r.AppStates {
			ids = append(ids, &table.Appid)
		}
	case *admin.ConfigurationQueryBackupPolicyResponse:
		for _, p := range r.Policys {
			ids = append(ids, pointers(p.AppIds)...)
		}
		for _, backups := range r.BackupInfos {
			for _, b := range backups {
				ids = append(ids, pointers(b.AppIds)...)
			}
		}
	}
	return ids
}

func pointers(ids []int32) []*int32 {
	all := make([]*int32, len(ids))
	for i := range ids {
		all[i] = &ids[i]
	}
	return all
}
