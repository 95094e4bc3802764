package cli

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/arionkv/arion/shell/render"
)

// At the prompt, a result that is longer than the screen stops after a page, and the command more shows the next.
// The lines of a bounded result are held back. A scan instead stops reading, and is run again from its position.

const (
	// pageMargin is the lines of the screen that are left for the command, its closing lines and the next prompt.
	pageMargin = 5
	// shortestPage keeps a tiny window usable.
	shortestPage = 5
)

// rest is what has not been shown of a result.
type rest struct {
	pager    *render.Pager
	position string // empty unless the verb can go on

	verb  *Verb
	args  []string
	table string
	metas []string
}

// MoreVerb returns the command that shows the next page.
func MoreVerb() Verb {
	return Verb{Use: "more", Short: "show the next page of the last long result, at the prompt", Example: "more\nmore -q", Run: runMore, Related: []string{"scan"}}
}

// startPage turns paging on if a person reads the result at the prompt. Call the returned function after the verb.
func (c *Run) startPage(v *Verb, args []string) (end func()) {
	s, p := c.Session, c.Session.Printer
	p.Pager = nil // that of an outer command, such as watch
	if !s.Interactive || s.paging || p.Screen == nil || !p.People() || v.Changes || v.Name() == "more" {
		return func() {}
	}
	c.rest = &rest{pager: render.NewPager(p.Out), verb: v, args: args, table: s.Table, metas: s.Metas}
	if !slices.ContainsFunc([]string{"limit", "max_count", "count"}, c.Flags.Changed) { // a limit says how much is wanted
		p.Pager = c.rest.pager
		_ = c.turnPage(p.Pager) // it holds nothing yet, so it writes nothing
	}
	s.paging = true
	return func() {
		if s.paging = false; !c.offer(c.rest) && (v.Model != "" || c.Flags.Lookup("cursor") != nil) && c.Flags.Lookup("limit") != nil {
			s.rest = nil // more would seem to continue this listing
		}
	}
}

func (c *Run) turnPage(pager *render.Pager) error {
	width, height := c.Session.Printer.Screen()
	if height == 0 { // the terminal does not tell
		height = math.MaxInt32
	}
	return pager.Turn(width, max(height-pageMargin, shortestPage))
}

// offer keeps r for the command more, if anything is left of it.
func (c *Run) offer(r *rest) bool {
	left := r.pager.Holds() || r.position != ""
	if left {
		c.Session.rest = r
		_, _ = fmt.Fprintln(c.Session.Printer.Err, "type more for the next page")
	}
	return left
}

// SetLimit has the effect of --limit, for a verb that finds its limit elsewhere.
func (c *Run) SetLimit(n int) error {
	c.Session.Printer.Pager = nil
	return c.Flags.Set("limit", strconv.Itoa(n))
}

// PageFull reports whether a verb that has given so many rows should stop and call OfferMore. Sorting needs all rows.
func (c *Run) PageFull(rows int) bool {
	p := c.Session.Printer
	return p.Pager != nil && p.View.Sort == "" && (p.Pager.Full() || p.View.Like == nil && rows+1 >= p.Pager.Lines())
}

// OfferMore has the command more run this one again with a Position. It returns false where there is no such command.
func (c *Run) OfferMore(position string) bool {
	if c.rest != nil {
		c.rest.position = position
	}
	return c.rest != nil
}

func runMore(ctx context.Context, c *Run) error {
	s, r := c.Session, c.Session.rest
	if s.rest = nil; r == nil || !slices.Equal(r.metas, s.Metas) {
		return c.Done(render.Summary{Text: "There is no more.", Local: true})
	}
	if r.pager.Holds() {
		defer c.offer(r)
		return c.turnPage(r.pager)
	}
	defer s.UseTable(r.table)()
	again := &Invocation{Session: s, begin: c.begin, Verb: r.verb.Name(), Called: r.verb.Name(), Position: r.position}
	if c.Exit = again.execute(ctx, r.verb, r.args); c.Exit != ExitOK {
		s.rest = r // for another attempt
	}
	return nil
}
