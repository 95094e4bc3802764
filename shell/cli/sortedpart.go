package cli

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// A limit applies before --sort, so the first rows of a listing that reaches its limit would look like the top of the
// whole result.

// guardSortedListing calls GuardSortedPart if the verb lists records.
func (c *Run) guardSortedListing(v *Verb) error {
	listsRecords := v.Model != "" || c.Flags.Lookup("cursor") != nil
	if !listsRecords || c.Flags.Changed("order_by") || strings.HasSuffix(c.Verb, "select") {
		return nil
	}
	return c.GuardSortedPart()
}

// GuardSortedPart makes a command with --sort end in a Refusal, and print no rows, if it reaches its limit. With --like
// it returns the Refusal immediately, because the command must know which rows are shown as it reads them.
func (c *Run) GuardSortedPart() error {
	view, limit := c.Session.Printer.View, c.FlagInt("limit")
	if view.Sort == "" || limit <= 0 {
		return nil
	}
	refusal := c.Refuse(warn.PartialResult.New("--sort would apply only to the rows before the limit; omit the " +
		"limit, or get the top rows with select and order by"))
	if refusal == nil || view.Like != nil {
		return refusal
	}
	c.sorted = &sortedPart{limit: limit, refusal: refusal}
	return nil
}

// sortedPart holds the rows of a result until it is known whether the limit has cut them short.
type sortedPart struct {
	render.Result
	rows    [][]any
	limit   int
	refusal error
}

func (p *sortedPart) Row(values ...any) error {
	p.rows = append(p.rows, values)
	return nil
}

func (p *sortedPart) Done(s render.Summary) error {
	if len(p.rows) >= p.limit && !slices.Contains(s.Fields, render.Field{Name: "completed", Value: true}) {
		p.rows = nil
		return p.refusal
	}
	if err := p.flush(); err != nil {
		return err
	}
	return p.Result.Done(s)
}

// Fail prints the held rows first, because the cursor of a failed scan is after them.
func (p *sortedPart) Fail(f render.Failure, took time.Duration) error {
	return errors.Join(p.flush(), p.Result.Fail(f, took))
}

func (p *sortedPart) flush() error {
	rows := p.rows
	p.rows = nil
	for _, row := range rows {
		if err := p.Result.Row(row...); err != nil {
			return err
		}
	}
	return nil
}
