package cli

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

// listTables is the advice for a missing table if no existing table has a similar name.
const listTables = "table list shows the tables; table create <table> makes one"

// misspeltTable wraps a table-not-found error with advice that replaces listTables.
type misspeltTable struct {
	error
	advice string
}

func (e *misspeltTable) Unwrap() error { return e.error }

// AdviseOnTable returns advice, such as similar table names, if the meta servers confirm that the table does
// not exist. Otherwise it returns "". It does not use Known, because the table may have been created after
// those names were cached.
func (s *Session) AdviseOnTable(ctx context.Context, name string) string {
	ctx, cancel := context.WithTimeout(ctx, min(s.Timeout, namesTimeout))
	defer cancel()
	conn, err := s.Connect(ctx)
	if err != nil {
		return ""
	}
	tables, err := admin.New(conn).ListTables(ctx, admin.StatusAvailable)
	names := Mapped(tables, func(t admin.Table) string { return t.Name })
	if err != nil || slices.Contains(names, name) {
		return ""
	}
	near := Nearest([]string{name}, names)
	if i := slices.IndexFunc(names, func(other string) bool { return strings.EqualFold(other, name) }); i >= 0 {
		near = names[i : i+1]
	}
	if len(near) == 0 {
		return listTables
	}
	return "did you mean: " + strings.Join(Mapped(near, AsWord), ", ")
}

// suggestTable adds the names of similar tables to a table-not-found error. It makes no suggestion for table
// drop, because the table may already have been dropped and the user might then drop a different one.
func (i *Invocation) suggestTable(ctx context.Context, err error) error {
	name := ""
	if e, ok := errors.AsType[*admin.Error](err); ok {
		name = e.Target
	} else if e, ok := errors.AsType[*client.Error](err); ok {
		name = e.Table
	}
	if name == "" || !errors.Is(err, client.ErrTableNotFound) || i.Verb == "table drop" {
		return err
	}
	if advice := i.Session.AdviseOnTable(ctx, name); advice != "" {
		return &misspeltTable{err, advice}
	}
	return err
}
