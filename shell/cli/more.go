package cli

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/arionkv/arion/shell/render"
)

// At the prompt, a result that is longer than the screen stops after one page, and the more command shows the
// next page. For a bounded result, the remaining lines are buffered. A scan instead stops reading, and is
// later run again from the position where it stopped.

const (
	// pageMargin is the number of screen lines reserved for the command, its footer and the next prompt.
	pageMargin = 5
	// shortestPage is the minimum number of lines per page, which keeps a very small window usable.
	shortestPage = 5
)

// rest is the part of a result that has not been shown yet.
type rest struct {
	pager    *render.Pager
	position string // where to resume; empty if the verb cannot continue

	verb  *Verb
	args  []string
	table string
	metas []string
}

// MoreVerb returns the command that shows the next page.
func MoreVerb() Verb {
	return Verb{Use: "more", Short: "show the next page of the last long result, at the prompt", Example: "more\nmore -q", Run: runMore, Related: []string{"scan"}}
}

// startPage enables paging if the result is human-readable output at the prompt. Call the returned function
// after the verb has finished.
func (c *Run) startPage(v *Verb, args []string) (end func()) {
	s, p := c.Session, c.Session.Printer
	p.Pager = nil // discard the pager of an enclosing command, such as watch
	if !s.Interactive || s.paging || p.Screen == nil || !p.People() || v.Changes || v.Name() == "more" {
		return func() {}
	}
	c.rest = &rest{pager: render.NewPager(p.Out), verb: v, args: args, table: s.Table, metas: s.Metas}
	// do not page if the user gave an explicit limit
	if !slices.ContainsFunc([]string{"limit", "max_count", "count"}, c.Flags.Changed) {
		p.Pager = c.rest.pager
		_ = c.turnPage(p.Pager) // the pager is still empty, so this writes nothing
	}
	s.paging = true
	return func() {
		if s.paging = false; !c.offer(c.rest) && (v.Model != "" || c.Flags.Lookup("cursor") != nil) && c.Flags.Lookup("limit") != nil {
			s.rest = nil // otherwise more would show an older result, as if it continued this one
		}
	}
}

func (c *Run) turnPage(pager *render.Pager) error {
	width, height := c.Session.Printer.Screen()
	if height == 0 { // the terminal does not report its size
		height = math.MaxInt32
	}
	return pager.Turn(width, max(height-pageMargin, shortestPage))
}

// offer reports whether the partly shown result r has any output left. If so, it saves r for the "more" command,
// and prints a hint about that command.
func (c *Run) offer(r *rest) bool {
	left := r.pager.Holds() || r.position != ""
	if left {
		c.Session.rest = r
		_, _ = fmt.Fprintln(c.Session.Printer.Err, "type more for the next page")
	}
	return left
}

// SetLimit has the same effect as --limit. It is for verbs that get their limit from another source, such as
// an SQL statement.
func (c *Run) SetLimit(n int) error {
	c.Session.Printer.Pager = nil
	return c.Flags.Set("limit", strconv.Itoa(n))
}

// PageFull reports whether a verb that has output the given number of rows should stop and call OfferMore. It
// is always false with --sort, which needs all rows.
func (c *Run) PageFull(rows int) bool {
	p := c.Session.Printer
	return p.Pager != nil && p.View.Sort == "" && (p.Pager.Full() || p.View.Like == nil && rows+1 >= p.Pager.Lines())
}

// OfferMore arranges for the more command to run this command again with Position set to position. It returns
// false if paging is not available, for example in a script.
func (c *Run) OfferMore(position string) bool {
	if c.rest != nil {
		c.rest.position = position
	}
	return c.rest != nil
}

func runMore(ctx context.Context, c *Run) error {
	s, r := c.Session, c.Session.rest
	if s.rest = nil; r == nil || !slices.Equal(r.metas, s.Metas) {
		return c.Done(render.Summary{Text: "No more results.", Local: true})
	}
	if r.pager.Holds() {
		defer c.offer(r)
		return c.turnPage(r.pager)
	}
	defer s.UseTable(r.table)()
	again := &Invocation{Session: s, begin: c.begin, Verb: r.verb.Name(), Called: r.verb.Name(), Position: r.position}
	if c.Exit = again.execute(ctx, r.verb, r.args); c.Exit != ExitOK {
		s.rest = r // let the user retry
	}
	return nil
}
