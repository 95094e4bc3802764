package admin

import (
	"slices"
	"strings"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
)

// audit writes an admin RPC and its outcome to the audit log. It runs before the reply is sent, and only on
// the server that the client called. For a complete history, combine the audit logs of all meta servers.
func (s *front) audit(req *rpc.Request, name string, q any, outcome code.Code) {
	tables := strings.Join(tablesOf(s.Group.State(), q), ",")
	e := auth.Event{Remote: req.Remote, Call: name, Table: tables, Want: needs.Of(name).Want}
	if outcome == code.ACLDeny {
		e.Err = acl.ErrRefused
	} else if outcome != code.OK {
		e.Err = &code.Error{Code: outcome}
	}
	s.Guard.Audit(req.Who(), e)
}

// denial returns the error code for a request that failed the rights check. A server without a known leader,
// for example just after startup, may have stale access rules. It returns ServiceNotActive, so that the
// client tries another server.
func (s *front) denial() code.Code {
	if addr, self := s.LeaderAddress(); addr == "" && !self {
		return code.ServiceNotActive
	}
	return code.ACLDeny
}

// refusal returns an error if the caller is not allowed to make request q. A request that names several tables,
// such as a rename, requires the right on each table. The resulting catalog change may require further rights;
// see meta/rights.
func (s *front) refusal(who *auth.Caller, need needs.Need, q any) error {
	if !s.Guard.Restricts(who) {
		return nil
	}
	if _, lists := q.(*admin.ConfigurationListAppsRequest); lists && s.Guard.MayAnywhere(who, need.Want) {
		return nil // hideTables filters the reply
	}
	tables := []string{""}
	if need.Scope == needs.OnTable {
		tables = tablesOf(s.Group.State(), q)
	}
	if _, byID := q.(*admin.ConfigurationRecallAppRequest); byID {
		if _, err := s.Guard.Parts(who, 0, tables[0]); err != nil {
			// Do not reveal the table's name to a user who has no rights on it. Return the same error as for an
			// unknown ID.
			return &acl.Refusal{User: s.Guard.Name(who), Want: need.Want}
		}
	}
	for _, t := range tables {
		if err := s.Guard.May(who, need.Want, t); err != nil {
			return err
		}
	}
	return nil
}

// tablesOf returns the names of the tables on which a request requires rights. If the request names no table,
// or recalls an unknown table ID, the result is the single name "", which requires the right on the whole
// cluster.
func tablesOf(state *catalog.State, q any) []string {
	switch q := q.(type) {
	case *admin.ConfigurationRenameAppRequest:
		return []string{q.OldAppName, q.NewAppName_}
	case *admin.ConfigurationRecallAppRequest:
		if t := state.Table(q.AppID); t != nil {
			if q.NewAppName_ == "" {
				return []string{t.Name}
			}
			return []string{t.Name, q.NewAppName_}
		}
	case interface{ GetAppName() string }:
		return []string{q.GetAppName()}
	}
	return []string{""}
}

// hideTables filters a reply that lists tables, removing the tables that the caller is not allowed to list.
// Other replies are left unchanged. Some tools start by listing all tables. Because the list is filtered instead
// of the request being rejected, a user who has rights on only a few tables can still use those tools.
func (s *front) hideTables(who *auth.Caller, r any) {
	if list, ok := r.(*admin.ConfigurationListAppsResponse); ok && s.Guard.On() {
		list.Infos = slices.DeleteFunc(list.Infos, func(t *admin.AppInfo) bool { return s.Guard.May(who, acl.List, t.AppName) != nil })
	}
}
