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

// Plan describes the change that an administrative verb is about to make.
type Plan struct {
	Act    string // the action, such as: drop table "users"
	Radius string // what is affected, such as "8 partitions, about 1.2 M records"
	// Object is the name that the user must type at the prompt to confirm. It is empty for harmless changes.
	Object string
	// Lost marks an irreversible action. Scripts must pass --yes to run it.
	Lost bool
	// Removes describes existing records that will be deleted or will expire as a side effect. If it is set, a
	// user at a terminal must confirm by typing Object, even outside the prompt. A script only gets a warning.
	Removes string
	// Agreed is true if another flag of the verb has the same effect as --yes.
	Agreed bool
	// Check, if not nil, looks for reasons why the servers would reject the change, and may correct the plan.
	// It runs only for previews (see Run.Previews). A real run leaves validation to the servers, which do it
	// atomically with the change.
	Check func(context.Context, *admin.Admin, *Plan) error
	// Unchecked describes what a dry run cannot verify, such as "whether the directory is empty". The dry run
	// prints it.
	Unchecked string
	// Notes lists further consequences. A dry run and the confirmation prompt print each on its own line.
	Notes []string
	// Fields are additional members of a dry run's JSON output.
	Fields []render.Field
}

// nothingChecked is the value of Plan.Unchecked for a plan that was made without querying the servers.
const nothingChecked = "whether the servers would accept it"

// check runs p.Check. If the server does not support the check, the dry run still succeeds
// and reports that nothing was checked.
func (p *Plan) check(ctx context.Context, a *admin.Admin) error {
	if p.Check == nil {
		return nil
	}
	err := p.Check(ctx, a, p)
	if errors.Is(err, client.ErrNotSupported) {
		p.Unchecked = nothingChecked
		return nil
	}
	return err
}

// Previews reports whether the command will only show its plan. That is the case in a dry run, and in the web
// console before the user has confirmed.
func (c *Run) Previews() bool {
	return c.FlagOn("dry_run") || c.Session.Allow != nil && c.Session.Interactive && !c.Session.Enabled
}

// WouldFail returns the error for a dry run that found a reason why the servers would reject the change.
func (c *Run) WouldFail(cause, try string) error {
	return &Refusal{Code: "WOULD_FAIL", What: c.Verb + ": the servers would refuse", Cause: cause, Try: try, Exit: ExitFailed}
}

// preview returns the result of a dry run.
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

// WithNotes adds notes to a summary, both as lines of text and as the JSON member "notes".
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

// Proceed reports whether the verb may carry out plan p. If it returns false, it has either finished the
// command's result or returned an error with the reason.
//
// Mistakes are easy to make at the prompt. Administrative commands are therefore disabled there until the user
// runs the "enable" command, and the user must confirm a destructive command by typing the name of the affected
// object. Scripts run without confirmation, except that irreversible changes need --yes.
//
// Callers must test the boolean rather than the error, because a dry run returns false and nil.
func (c *Run) Proceed(p Plan) (bool, error) {
	s := c.Session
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

// Change runs an administrative verb in two steps. First, the "look" callback inspects the cluster and returns a
// plan. This callback also runs for --dry-run, so it must not modify anything. Once the plan is approved, the
// "act" callback makes the change, and must finish the command's result, for example by calling Done.
//
// Each step has its own timeout, so time spent at the confirmation prompt does not count. The cluster may change
// between the two steps.
func (c *Run) Change(ctx context.Context, look func(context.Context, *admin.Admin) (Plan, error), act func(context.Context, *admin.Admin) error) error {
	return c.ChangeFor(ctx, c.Session.Timeout, look, act)
}

// ChangeFor is like Change, but uses limit as the timeout for act. Verbs that wait for a job pass JobWait,
// and use Brief to put a timeout on each individual call.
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

// Brief runs f with the session timeout. Use it for a single call within a long job, whose context has a much
// later deadline.
func (c *Run) Brief(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.Session.Timeout)
	defer cancel()
	return f(ctx)
}

// Fixed returns p. Use it as the look function of Run.Change if the plan does not depend on the state of the
// cluster.
func (p Plan) Fixed(context.Context, *admin.Admin) (Plan, error) {
	if p.Check == nil && p.Unchecked == "" {
		p.Unchecked = nothingChecked
	}
	return p, nil
}

// TablePlan returns a look function for Run.Change that fetches the table and passes it to plan. It fails if
// the table does not exist.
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

// confirm asks the user to confirm the plan by typing p.Object.
func (c *Run) confirm(p Plan, ask func(prompt string) (string, error)) (bool, error) {
	_, _ = fmt.Fprintf(c.Session.Printer.Err, "This will %s.%s\n", render.SafeText(p.text()), noteLines(p.Notes))
	answer, err := ask("type " + render.SafeText(p.Object) + " to confirm: ")
	if err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	if strings.TrimSpace(answer) != p.Object {
		return false, &Refusal{Code: "NOT_CONFIRMED", What: c.Verb + ": not confirmed, nothing was sent"}
	}
	return true, nil
}

// Refusal is an error with a code, advice and exit status chosen by the verb. It does not wrap another error,
// so failureOf does not reclassify it.
type Refusal struct {
	Code, What, Cause, Try string
	Exit                   int // 0 = ExitRefused

	warningCodes []string
}

func (e *Refusal) Error() string { return e.What }

func (e *Refusal) failure() render.Failure {
	return render.Failure{
		What: e.What, Code: e.Code, Cause: e.Cause, Try: e.Try, Exit: cmp.Or(e.Exit, ExitRefused),
		WarningCodes: e.warningCodes,
	}
}
