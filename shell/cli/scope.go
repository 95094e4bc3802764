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

// A swap or a rename can give a table's name to another table at any time. A command therefore reaches each table
// through one pinned handle, whose calls fail once that has happened.

// scope holds the handles of the running command. Its workers may ask for them concurrently.
type scope struct {
	mu        sync.Mutex
	client    *client.Client // to which the handles belong
	tables    map[string]*client.Table
	admin     *admin.Admin
	usesTable bool // see Run.usesTable
}

// beginScope gives a command handles of its own, until the returned function is called.
func (s *Session) beginScope() (end func()) {
	outer := s.scope
	s.scope = new(scope)
	return func() { s.scope = outer }
}

// inScope calls f with the locked scope. Outside a command, every call has a scope of its own.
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

// TableNamed returns the command's handle of a table, connecting if necessary. It does not check that the table
// exists; the first request does.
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

// KeepTable extends the pin of t to a run that is resumed. number is part of the run's saved progress, and 0 for a new
// run. A new run can begin without the meta servers, and its number then stays 0.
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

// TableInUse returns the name of the current table, and counts as a use of --table.
func (c *Run) TableInUse() string {
	c.Session.scope.usesTable = true
	return c.Session.Table
}

// TableIsFromProgramFlag reports whether a script or command line has chosen its table as in "arion --table T COMMAND".
func (c *Run) TableIsFromProgramFlag() bool {
	return !c.Session.Interactive && c.Session.Origins["table"] == "flag --table"
}

// TableIsDefault reports whether the table in use comes from a profile or the environment.
func (c *Run) TableIsDefault() bool {
	source, _, _ := strings.Cut(c.Session.Origins["table"], " ")
	return !c.Flags.Changed("table") && (source == "profile" || source == "environment")
}

// checkTables fails if a table that the plan has looked at has lost its name while the user was asked.
func (c *Run) checkTables(ctx context.Context, p Plan) error {
	return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		for _, name := range []string{p.Object, c.Optional(0, c.Session.Table)} {
			if _, err := a.GetTable(ctx, name); errors.Is(err, client.ErrTableReplaced) {
				return err
			}
		}
		return nil // the change itself reports any other trouble
	})
}
