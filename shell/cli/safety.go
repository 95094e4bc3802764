package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/render"
)

// Plan is what an administering verb is about to do.
type Plan struct {
	Act    string // "drop table "users""
	Radius string // what it touches: "8 partitions, about 1.2 M records"
	// Object is what a person at the prompt has to repeat. Empty for what does no
	// harm.
	Object string
	// Lost marks an irreversible action, for which scripts need --yes as well.
	Lost bool
	// Removes says which existing records will be deleted or will expire as a side effect. A person at a
	// terminal then has to repeat Object, also outside the prompt. A script runs, and gets a warning.
	Removes string
	// Agreed: another flag of the verb says what --yes does.
	Agreed bool
	// Check, unless nil, runs only if the command Previews. It looks for reasons why the servers would refuse, and may
	// correct the plan. A real run leaves that to the servers, which decide it atomically with the change.
	Check func(context.Context, *admin.Admin, *Plan) error
	// Unchecked is what a dry run cannot find out, and says so: "whether the directory is empty".
	Unchecked string
	// Notes are further consequences, each shown on a line of its own by a dry run and before a confirmation.
	Notes []string
	// Fields are further members of a dry run's JSON.
	Fields []render.Field
}

// nothingChecked is the Unchecked of a plan that was made without asking the servers.
const nothingChecked = "whether the servers would accept it"

// check runs Check. A server that cannot or may not tell does not make the dry run fail.
func (p *Plan) check(ctx context.Context, a *admin.Admin) error {
	if p.Check == nil {
		return nil
	}
	err := p.Check(ctx, a, p)
	if errors.Is(err, client.ErrNotSupported) || errors.Is(err, client.ErrDenied) {
		p.Unchecked = nothingChecked
		return nil
	}
	return err
}

// Previews reports whether the command only shows its plan: in a dry run, and in the console before the confirmation.
func (c *Run) Previews() bool {
	return c.FlagOn("dry_run") || c.Session.Allow != nil && c.Session.Interactive && !c.Session.Enabled
}

// WouldFail is the error of a dry run that has found why the servers would refuse.
func (c *Run) WouldFail(cause, try string) error {
	return &Refusal{Code: "WOULD_FAIL", What: c.Verb + ": the servers would refuse", Cause: cause, Try: try, Exit: ExitFailed}
}

// preview is the result of a dry run.
func (p Plan) preview() render.Summary {
	s := render.Summary{
		Text: "dry run: would " + p.text(), Local: true,
		Fields: []render.Field{{Name: "dry_run", Value: true}, {Name: "would", Value: p.Act}, {Name: "radius", Value: p.Radius}, {Name: "confirm", Value: p.Object}},
	}
	s.Fields = append(s.Fields, p.Fields...)
	if p.Removes != "" {
		s.Fields = append(s.Fields, render.Field{Name: "removes", Value: p.Removes})
	}
	if p.Unchecked != "" {
		s.Text += "; not checked: " + p.Unchecked
		s.Fields = append(s.Fields, render.Field{Name: "unchecked", Value: p.Unchecked})
	}
	return WithNotes(s, p.Notes)
}

// WithNotes adds sentences to a summary: a line for each, and the member "notes".
func WithNotes(s render.Summary, notes []string) render.Summary {
	if len(notes) > 0 {
		s.Text += noteLines(notes)
		s.Fields = append(s.Fields, render.Field{Name: "notes", Value: notes})
	}
	return s
}

func noteLines(notes []string) string {
	var b strings.Builder
	for _, note := range notes {
		b.WriteString("\nnote: " + render.SafeText(note))
	}
	return b.String()
}

// Proceed decides whether the verb may do what it plans. Unless it may, the
// result was ended here or the error says why.
//
// At the prompt, where slips happen, administration is read-only until enable,
// and what destroys asks for the name. A script says in writing what it wants: it
// runs, but for what cannot be undone, which needs --yes.
//
// Callers must test the boolean and not the error: a dry run returns false and nil.
func (c *Run) Proceed(p Plan) (bool, error) {
	s := c.Session
	if !c.FlagOn("dry_run") || s.Allow != nil { // the console makes its question of a dry run
		for _, d := range c.doubts {
			p.Radius = strings.TrimPrefix(p.Radius+"; the filter may be wrong, because "+d.cause, "; ")
		}
	}
	switch {
	case c.FlagOn("dry_run"):
		c.previewed = true
		return false, c.Done(p.preview())
	case s.Allow == nil && (s.Yes || c.FlagOn("yes") || p.Agreed): // the console always shows the plan first
		return true, nil
	case s.Interactive && !s.Enabled:
		return false, &Refusal{Code: "READ_ONLY", What: c.Verb + ": administration is read-only",
			Cause: "this would " + p.text(), Try: "type enable first, or add --yes; --dry-run shows what it would do"}
	case s.Interactive && p.Object != "":
		return c.confirm(p, s.More)
	case s.Ask != nil && p.Removes != "" && !p.Lost:
		return c.confirm(p, s.Ask)
	case !s.Interactive && p.Lost:
		return false, &Refusal{Code: "NOT_CONFIRMED", What: c.Verb + ": this cannot be undone",
			Cause: "it would " + p.text(), Try: "preview it with --dry-run, then repeat it with --yes"}
	}
	return true, nil
}

// Change runs an administrative verb in two steps. look inspects the cluster and returns the plan;
// it also runs for --dry-run and must not modify anything. act runs once the plan is approved and
// must end the result. Each step has its own timeout, so time spent at the confirmation prompt does
// not count. The cluster may change between the two.
func (c *Run) Change(ctx context.Context, look func(context.Context, *admin.Admin) (Plan, error), act func(context.Context, *admin.Admin) error) error {
	return c.ChangeFor(ctx, c.Session.Timeout, look, act)
}

// ChangeFor is like change but gives act the time limit. Verbs that wait for a job pass jobWait and
// bound their individual calls with brief.
func (c *Run) ChangeFor(ctx context.Context, limit time.Duration, look func(context.Context, *admin.Admin) (Plan, error), act func(context.Context, *admin.Admin) error) error {
	var p Plan
	err := c.Administer(ctx, func(ctx context.Context, a *admin.Admin) (err error) {
		if p, err = look(ctx, a); err != nil || !c.Previews() {
			return err
		}
		return p.check(ctx, a)
	})
	if err != nil {
		return err
	}
	if allowed, err := c.Proceed(p); !allowed {
		return err
	}
	if p.Object != "" && (c.Session.Interactive || c.Session.Ask != nil) {
		if err := c.checkTables(ctx, p); err != nil {
			return err
		}
	}
	return c.AdministerFor(ctx, limit, act)
}

// Brief runs one call of a job, whose own time limit is that of the whole job.
func (c *Run) Brief(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.Session.Timeout)
	defer cancel()
	return f(ctx)
}

// Fixed is the first step of a change whose plan needs no look at the cluster.
func (p Plan) Fixed(context.Context, *admin.Admin) (Plan, error) {
	if p.Check == nil && p.Unchecked == "" {
		p.Unchecked = nothingChecked
	}
	return p, nil
}

// TablePlan returns the first step of a change to a table, which must exist.
func TablePlan(table string, plan func(context.Context, *admin.Admin, admin.Table) Plan) func(context.Context, *admin.Admin) (Plan, error) {
	return func(ctx context.Context, a *admin.Admin) (Plan, error) {
		t, err := a.GetTable(ctx, table)
		if err != nil {
			return Plan{}, err
		}
		return plan(ctx, a, t), nil
	}
}

func (p Plan) text() string {
	text := p.Act
	if p.Radius != "" {
		text += ": " + p.Radius
	}
	if p.Removes != "" {
		text += "; " + p.Removes
	}
	return text
}

// confirm asks for the name of the object.
func (c *Run) confirm(p Plan, ask func(prompt string) (string, error)) (bool, error) {
	_, _ = fmt.Fprintf(c.Session.Printer.Err, "This will %s.%s\n", render.SafeText(p.text()), noteLines(p.Notes))
	answer, err := ask("repeat " + render.SafeText(p.Object) + " to go on: ")
	if err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	if strings.TrimSpace(answer) != p.Object {
		return false, &Refusal{Code: "NOT_CONFIRMED", What: c.Verb + ": not confirmed, nothing was sent"}
	}
	return true, nil
}

// Refusal is an error whose code, advice and exit status the verb has chosen itself. It wraps no
// Cause, so failureOf does not reclassify it.
type Refusal struct {
	Code, What, Cause, Try string
	Exit                   int // 0 = ExitRefused
}

func (e *Refusal) Error() string { return e.What }

func (e *Refusal) failure() render.Failure {
	return render.Failure{What: e.What, Code: e.Code, Cause: e.Cause, Try: e.Try, Exit: cmp.Or(e.Exit, ExitRefused)}
}
