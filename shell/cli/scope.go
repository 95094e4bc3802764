package cli

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

// A swap or a rename can reassign a table's name to another table at any time. To stay on the same table, a
// command accesses each table through a single pinned handle, whose calls fail once the name has been
// reassigned.

// scope holds the table handles of the running command. Each handle is pinned: its calls fail once the table's
// name is reassigned to another table. A scope is safe for concurrent use by the command's workers.
type scope struct {
	mu        sync.Mutex
	client    *client.Client // the client that created the handles
	tables    map[string]*client.Table
	admin     *admin.Admin
	usesTable bool // see Run.usesTable
}

// beginScope gives the session a new, empty scope, in which the next command keeps its table handles. The
// returned function restores the previous scope.
func (s *Session) beginScope() (end func()) {
	outer := s.scope
	s.scope = new(scope)
	return func() { s.scope = outer }
}

// inScope calls f with the current scope locked. Outside a command, each call gets a new scope.
func (s *Session) inScope(ctx context.Context, f func(*scope)) error {
	conn, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	current := cmp.Or(s.scope, new(scope))
	current.mu.Lock()
	defer current.mu.Unlock()
	if current.client != conn {
		current.client = conn
		current.tables = map[string]*client.Table{}
		current.admin = admin.New(conn).Pinned()
	}
	f(current)
	return nil
}

// TableNamed returns the running command's handle for the named table, and connects to the cluster if necessary.
// It does not check that the table exists, so a missing table is reported by the first request.
func (s *Session) TableNamed(ctx context.Context, name string) (t *client.Table, _ error) {
	err := s.inScope(ctx, func(current *scope) {
		if current.tables[name] == nil {
			current.tables[name] = current.client.Table(name).Pinned()
		}
		t = current.tables[name]
		current.usesTable = current.usesTable || name == s.Table
	})
	return t, err
}

// KeepTable ensures that a resumed run uses the same table as the original run. The table is identified by
// *number, which the caller saves in the run's checkpoint. For a new run, *number is 0 and KeepTable sets it. If
// the meta servers are unreachable, a new run can still start, and *number stays 0.
func (c *Run) KeepTable(ctx context.Context, t *client.Table, number *int64) error {
	return c.Brief(ctx, func(ctx context.Context) error {
		now, err := t.Identify(ctx, *number)
		if err != nil && (*number != 0 || errors.Is(err, client.ErrTableReplaced)) {
			return err
		}
		*number = now
		return nil
	})
}

func (s *Session) pinnedAdmin(ctx context.Context) (a *admin.Admin, _ error) {
	err := s.inScope(ctx, func(current *scope) { a = current.admin })
	return a, err
}

// TableInUse returns the name of the current table, and marks --table as used.
func (c *Run) TableInUse() string {
	c.Session.scope.usesTable = true
	return c.Session.Table
}

// TableIsFromProgramFlag reports whether a non-interactive session got its table from the program's flag, as
// in "arion --table T COMMAND".
func (c *Run) TableIsFromProgramFlag() bool {
	return !c.Session.Interactive && c.Session.Origins["table"] == "flag --table"
}

// TableIsDefault reports whether the table in use comes from a profile or the environment.
func (c *Run) TableIsDefault() bool {
	source, _, _ := strings.Cut(c.Session.Origins["table"], " ")
	return !c.Flags.Changed("table") && (source == "profile" || source == "environment")
}

// checkTables returns an error if a table name in the plan now refers to a different table. A swap or rename may
// have happened while the confirmation prompt was waiting for input.
func (c *Run) checkTables(ctx context.Context, p Plan) error {
	return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		for _, name := range []string{p.Object, c.Optional(0, c.Session.Table)} {
			if _, err := a.GetTable(ctx, name); errors.Is(err, client.ErrTableReplaced) {
				return err
			}
		}
		return nil // any other error will be reported by the change itself
	})
}
