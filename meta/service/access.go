package service

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// showAccess omits the hashes of credentials, which would allow offline guessing.
func (s *Service) showAccess(_ context.Context, state *catalog.State, _ []string) (string, error) {
	return state.Rules().Shown().Text(), nil
}

// changeAccess serves access.change. It returns at the commit and does not wait for the replica
// servers, which receive the new rules with their next SYNC.
func (s *Service) changeAccess(ctx context.Context, _ *catalog.State, args []string) (string, error) {
	if len(args) != 1 {
		return "", errArguments
	}
	change, err := auth.ParseChange(args[0])
	if err != nil {
		return "", err
	}
	_, err = s.commit(ctx, &catalog.ChangeAccess{Change: change})
	return "", err
}

// whoami returns, as JSON, the caller's user name, whether it is a server of the cluster, and
// whether access control is on ("asked").
func (s *Service) whoami(who *auth.Caller) string {
	b, _ := json.Marshal(map[string]any{"user": s.o.Guard.Name(who), "node": who.Node(), "asked": s.o.Guard.On()}) // cannot fail
	return string(b)
}

// audit records an admin RPC with its outcome. It runs before the reply is sent, and only on the
// server that the client called, so the audit logs of all meta servers have to be read together.
func (s *Service) audit(req *rpc.Request, name string, q any, outcome code.Code) {
	e := auth.Event{Remote: req.Remote, Call: name, Table: strings.Join(tablesOf(s.o.Group.State(), q), ","), Want: auth.Calls[name].Want}
	if outcome == code.ACLDeny {
		e.Err = auth.ErrRefused
	} else if outcome != code.OK {
		e.Err = &code.Error{Code: outcome}
	}
	s.o.Guard.Audit(req.Who(), e)
}

// audited is what the audit log says of a command. Arguments may be secret, and stay out of it unless
// they are understood.
func audited(q *admin.Command) string {
	if q.Cmd == "access.change" && len(q.Arguments) == 1 {
		if c, err := auth.ParseChange(q.Arguments[0]); err == nil {
			return q.Cmd + " " + c.Redacted()
		}
	}
	return q.Cmd
}

// denial returns the code for a request that failed the rights check. A server that knows no
// leader, for example just after it started, may have stale rules. It answers ServiceNotActive so
// that the client tries another server.
func (s *Service) denial() code.Code {
	if addr, self := s.leaderAddress(); addr == "" && !self {
		return code.ServiceNotActive
	}
	return code.ACLDeny
}

// refusal returns an error if who may not make request q. A request that names several tables, such
// as a rename, needs the right on each of them.
func (s *Service) refusal(who *auth.Caller, need auth.Need, q any) error {
	if !s.o.Guard.On() {
		return nil
	}
	if sendsAway(q) {
		need.Want |= auth.Read
	}
	if _, lists := q.(*admin.ConfigurationListAppsRequest); lists && s.o.Guard.MayAnywhere(who, need.Want) {
		return nil // hideTables does the rest
	}
	tables := []string{""}
	if need.Scope == auth.OnTable {
		tables = tablesOf(s.o.Group.State(), q)
	}
	for _, t := range tables {
		if err := s.o.Guard.May(who, need.Want, t); err != nil {
			return err
		}
	}
	return nil
}

// commandRefusal is refusal for text commands, which need rights on the cluster as a whole.
func (s *Service) commandRefusal(who *auth.Caller, q *admin.Command) error {
	if q.Cmd == hidesContentsCommand && s.o.Guard.MayAnywhere(who, auth.Read) {
		return nil // the console asks for users of single tables, too
	}
	if err := s.o.Guard.May(who, auth.Command(q.Cmd), ""); err != nil {
		return err
	}
	if q.Cmd == "backup.create" && len(q.Arguments) == planArguments {
		if err := s.o.Guard.May(who, auth.Grant, ""); err != nil {
			return fmt.Errorf("%w; a backup of all tables holds the hashes of passwords: name the tables to leave them out", err)
		}
	}
	return nil
}

// sendsAway reports whether a request configures archiving or duplication. Both send a table's
// records to a destination of the caller's choice, so they also require the right to read.
func sendsAway(q any) bool {
	sends := func(env string) bool { return env == setting.ArchiveChanges || env == setting.DuplicateTo }
	switch q := q.(type) {
	case *admin.ConfigurationUpdateAppEnvRequest:
		return slices.ContainsFunc(q.Keys, sends)
	case *admin.ConfigurationCreateAppRequest:
		return q.Options != nil && slices.ContainsFunc(slices.Collect(maps.Keys(q.Options.Envs)), sends)
	}
	return false
}

// tablesOf returns the names of the tables on which a request needs rights. A request that names no
// table, or recalls an unknown id, gives "", which requires the right on the whole cluster.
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

// hideTables removes the tables that who may not list from a list of tables, and leaves other
// replies alone. Filtering, instead of refusing, lets a user with rights on a few tables use tools
// that begin by listing all of them.
func (s *Service) hideTables(who *auth.Caller, r any) {
	if list, ok := r.(*admin.ConfigurationListAppsResponse); ok && s.o.Guard.On() {
		list.Infos = slices.DeleteFunc(list.Infos, func(t *admin.AppInfo) bool { return s.o.Guard.May(who, auth.List, t.AppName) != nil })
	}
}
