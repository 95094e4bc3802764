package commands

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
)

const hidesContentsCommand = "console.hides-contents"

func hidesContents(_ context.Context, r request) (string, error) {
	return strconv.FormatBool(r.Knobs.With(r.state).HideContents), nil
}

// showAccess omits the hashes of credentials, which would allow offline guessing.
func showAccess(_ context.Context, r request) (string, error) {
	return r.state.Rules().Shown().Text(), nil
}

func changeAccess(ctx context.Context, r request) (string, error) {
	change, err := acl.ParseChange(r.args[0])
	if err != nil {
		return "", fault.Wrap(fault.Invalid, err)
	}
	return "", r.ChangeAccess(ctx, change)
}

// whoami returns, as JSON, the caller's user name, whether it is a server of the cluster, and
// whether access control is on ("asked").
func (s *Server) whoami(who *auth.Caller) string {
	b, _ := json.Marshal(map[string]any{"user": s.Guard.Name(who), "node": who.Node(), "asked": s.Guard.On()}) // cannot fail
	return string(b)
}

// audited is what the audit log says of a command. Arguments may be secret, and stay out of it unless
// they are understood.
func audited(q *admin.Command) string {
	if q.Cmd == "access.change" && len(q.Arguments) == 1 {
		if c, err := acl.ParseChange(q.Arguments[0]); err == nil {
			return q.Cmd + " " + c.Redacted()
		}
	}
	return q.Cmd
}

// commandRefusal returns an error if who may not run q. Text commands need rights on the cluster as a whole.
func (s *Server) commandRefusal(who *auth.Caller, q *admin.Command) error {
	if q.Cmd == hidesContentsCommand && s.Guard.MayAnywhere(who, acl.Read) {
		return nil // the console asks for users of single tables, too
	}
	if err := s.Guard.May(who, needs.Command(q.Cmd), ""); err != nil {
		return err
	}
	if q.Cmd == "backup.create" && len(q.Arguments) == planArguments {
		if err := s.Guard.May(who, acl.Grant, ""); err != nil {
			return fmt.Errorf("%w; a backup of all tables holds the hashes of passwords: name the tables to leave them out", err)
		}
	}
	return nil
}
