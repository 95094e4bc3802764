package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/render"
)

// plan is what an administering verb is about to do.
type plan struct {
	act    string // "drop table "users""
	radius string // what it touches: "8 partitions, about 1.2 M records"
	// object is what a person at the prompt has to repeat. Empty for what does no
	// harm.
	object string
	// lost marks an irreversible action, for which scripts need --yes as well.
	lost bool
	// agreed: another flag of the verb says what --yes does.
	agreed bool
}

// proceed decides whether the verb may do what it plans. Unless it may, the
// result was ended here or the error says why.
//
// At the prompt, where slips happen, administration is read-only until enable,
// and what destroys asks for the name. A script says in writing what it wants: it
// runs, but for what cannot be undone, which needs --yes.
//
// Callers must test the boolean and not the error: a dry run returns false and nil.
func (c *verbRun) proceed(p plan) (bool, error) {
	s := c.session
	switch {
	case c.flagOn("dry_run"):
		return false, c.done(render.Summary{
			Text: "dry run: would " + p.text(), Local: true,
			Fields: []render.Field{{Name: "dry_run", Value: true}, {Name: "would", Value: p.act}, {Name: "radius", Value: p.radius}, {Name: "confirm", Value: p.object}},
		})
	case s.Allow == nil && (s.Yes || c.flagOn("yes") || p.agreed): // the console always shows the plan first
		return true, nil
	case s.Interactive && !s.Enabled:
		return false, &refusal{code: "READ_ONLY", what: c.verb + ": administration is read-only",
			cause: "this would " + p.text(), try: "enable, or the same with --yes; --dry-run only tells"}
	case s.Interactive && p.object != "":
		return c.confirm(p)
	case !s.Interactive && p.lost:
		return false, &refusal{code: "NOT_CONFIRMED", what: c.verb + ": this cannot be undone",
			cause: "it would " + p.text(), try: "the same with --yes, after a look with --dry-run"}
	}
	return true, nil
}

// change runs an administrative verb in two steps. look inspects the cluster and returns the plan;
// it also runs for --dry-run and must not modify anything. act runs once the plan is approved and
// must end the result. Each step has its own timeout, so time spent at the confirmation prompt does
// not count. The cluster may change between the two.
func (c *verbRun) change(ctx context.Context, look func(context.Context, *admin.Admin) (plan, error), act func(context.Context, *admin.Admin) error) error {
	return c.changeFor(ctx, c.session.Timeout, look, act)
}

// changeFor is like change but gives act the time limit. Verbs that wait for a job pass jobWait and
// bound their individual calls with brief.
func (c *verbRun) changeFor(ctx context.Context, limit time.Duration, look func(context.Context, *admin.Admin) (plan, error), act func(context.Context, *admin.Admin) error) error {
	var p plan
	err := c.administer(ctx, func(ctx context.Context, a *admin.Admin) (err error) {
		p, err = look(ctx, a)
		return err
	})
	if err != nil {
		return err
	}
	if allowed, err := c.proceed(p); !allowed {
		return err
	}
	return c.administerFor(ctx, limit, act)
}

// brief runs one call of a job, whose own time limit is that of the whole job.
func (c *verbRun) brief(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.session.Timeout)
	defer cancel()
	return f(ctx)
}

// fixed is the first step of a change whose plan needs no look at the cluster.
func (p plan) fixed(context.Context, *admin.Admin) (plan, error) { return p, nil }

func (p plan) text() string {
	if p.radius == "" {
		return p.act
	}
	return p.act + ": " + p.radius
}

// confirm asks for the name of the object.
func (c *verbRun) confirm(p plan) (bool, error) {
	fmt.Fprintf(c.session.Printer.Err, "This will %s.\n", render.SafeText(p.text()))
	answer, err := c.session.More("repeat " + render.SafeText(p.object) + " to go on: ")
	if err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	if strings.TrimSpace(answer) != p.object {
		return false, &refusal{code: "NOT_CONFIRMED", what: c.verb + ": not confirmed, nothing was sent"}
	}
	return true, nil
}

// refusal is an error whose code, advice and exit status the verb has chosen itself. It wraps no
// cause, so failureOf does not reclassify it.
type refusal struct {
	code, what, cause, try string
	exit                   int // 0 = ExitRefused
}

func (e *refusal) Error() string { return e.what }

func (e *refusal) failure() render.Failure {
	return render.Failure{What: e.what, Code: e.code, Cause: e.cause, Try: e.try, Exit: cmp.Or(e.exit, ExitRefused)}
}
