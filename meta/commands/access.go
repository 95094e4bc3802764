package commands

import (
	"context"
	"fmt"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

func hidesContents(_ context.Context, r request) (bool, error) {
	return r.Knobs.With(r.state).HideContents, nil
}

// showAccess returns the access rules without the credential hashes, which would allow offline password
// guessing.
func showAccess(_ context.Context, r request) (*acl.Rules, error) {
	return r.state.Rules().Shown(), nil
}

func changeAccess(ctx context.Context, r request) (string, error) {
	change, err := acl.ParseChange(r.args[0])
	if err != nil {
		return "", fault.Wrap(fault.Invalid, err)
	}
	return "", r.ChangeAccess(ctx, change)
}

// whoami returns the encoded reply to metacmd.WhoAmI, with the caller's rights on the given tables.
func (s *Server) whoami(who *auth.Caller, tables []string) string {
	id := ops.Identity{Checked: s.Guard.On(), Node: who.Node(), User: s.Guard.Name(who), Outdated: s.Guard.Lapsed(who)}
	for _, table := range tables {
		id.Rights = append(id.Rights, s.Guard.RightsOn(who, table).String())
	}
	if len(tables) > 0 {
		id.RightsAnywhere = s.Guard.RightsAnywhere(who).String()
	}
	text, _ := metacmd.WhoAmI.Encode(id, false) // cannot fail
	return text
}

// audited returns the text that the audit log records for a command. Arguments may contain secrets, so they
// are omitted unless they can be parsed and redacted.
func audited(q *admin.Command) string {
	if q.Cmd == metacmd.AccessChange.Name && len(q.Arguments) == 1 {
		if c, err := acl.ParseChange(q.Arguments[0]); err == nil {
			return q.Cmd + " " + c.Redacted()
		}
	}
	return q.Cmd
}

// auditedOutcome converts a command's reply to the outcome that the audit log records. If the reply says that
// the leader denied the command, the result is acl.ErrRefused.
func auditedOutcome(answer string) error {
	if _, err := remotecmd.Unwrap(answer); err != nil && fault.Parse(err.Error()).Code == fault.Denied {
		return acl.ErrRefused
	}
	return remotecmd.Outcome(answer)
}

// Rights returns the rights on the cluster that a meta server requires for the command with this name.
func Rights(name string) acl.Rights {
	if c := namedOrDryRun(name); c != nil {
		return c.Rights
	}
	return needs.Command(name)
}

// tablesOf returns the tables on which q requires rights. The name "" stands for the whole cluster.
func tablesOf(q *admin.Command) []string {
	if c := named(q.Cmd); c != nil && c.Tables > 0 && len(q.Arguments) >= c.Tables {
		return q.Arguments[:c.Tables]
	}
	return []string{""}
}

// commandRefusal returns an error if the given caller is not allowed to run command q.
func (s *Server) commandRefusal(who *auth.Caller, q *admin.Command) error {
	if q.Cmd == metacmd.HidesContents.Name && s.Guard.MayAnywhere(who, acl.Read) {
		return nil // the console also sends this for users with rights on only some tables
	}
	for _, table := range tablesOf(q) {
		if err := s.Guard.May(who, Rights(q.Cmd), table); err != nil {
			return err
		}
	}
	if q.Cmd == metacmd.BackupCreate.Name && len(q.Arguments) == metacmd.BackupCreate.Min {
		if err := s.Guard.May(who, acl.Grant, ""); err != nil {
			return fmt.Errorf(
				"%w; a backup of all tables includes the password hashes: list the tables explicitly to omit the hashes", err)
		}
	}
	return nil
}
