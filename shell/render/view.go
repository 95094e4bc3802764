package render

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// pickedResult applies a View in front of the writer of a format. It filters first, then sorts, and
// selects columns last, so that the first two can use columns that are not shown.
type pickedResult struct {
	p      *Printer
	shape  Shape
	effect *Effect
	rows   [][]any // not passed on yet: only sorting holds them back
	inner  Result  // of the format; nil before the first pass
	held   int     // bytes of rows, counted only with MaxSorted
	picked []int   // the columns that it gets
	// members are the last columns of shape, which the command does not give.
	members []memberColumn
}

// CheckView returns the error that the View would cause in a result with these columns. It writes
// nothing, so a command can call it before it changes data.
func (p *Printer) CheckView(columns []Column) error {
	return p.pick(Shape{Columns: columns}).pass()
}

// Row applies View.Like to all values of a row, including those in columns that are not shown.
func (r *pickedResult) Row(values ...any) error {
	if r.inner == nil { // a misspelt column must not have to wait for the end of a scan
		if err := r.pass(); err != nil {
			return err
		}
	}
	r.effect.Rows++
	if like := r.p.View.Like; like != nil {
		if !slices.ContainsFunc(values, func(v any) bool { return v != nil && like.MatchString(r.searched(v)) }) {
			r.effect.Hidden++
			return nil
		}
	}
	r.rows = append(r.rows, r.withMembers(values))
	switch {
	case r.p.View.Sort == "":
		return r.pass()
	case r.p.MaxSorted == 0:
		return nil
	}
	if r.held += r.sizeOf(values); r.held > r.p.MaxSorted {
		r.rows = nil
		return errors.New("the result is too large to sort; reduce it with --limit")
	}
	return nil
}

// sizeOf estimates the memory of a row.
func (r *pickedResult) sizeOf(row []any) (size int) {
	const cellOverhead = 40 // an interface and a slice header
	for _, value := range row {
		if b, ok := value.(Bytes); ok {
			size += len(b)
		} else {
			size += len(r.p.Text(value))
		}
	}
	return size + len(row)*cellOverhead
}

// searched is the text of a value for View.Like: keys and values whole, and without quotes.
func (r *pickedResult) searched(value any) string {
	if _, ok := value.(Bytes); ok {
		return r.p.cell(value)
	}
	return r.p.Text(value)
}

func (r *pickedResult) Done(s Summary) error {
	if err := r.pass(); err != nil {
		return err
	}
	return r.inner.Done(s)
}

// Fail prints the rows that were held for sorting before the error, since the cursor of a failed
// scan lies behind them.
func (r *pickedResult) Fail(f Failure, took time.Duration) error {
	if r.pass() != nil && r.inner == nil { // the view itself is wrong
		r.inner = r.p.begin(r.shape)
	}
	return r.inner.Fail(f, took)
}

// pass sorts the held rows and hands them to the writer. It forgets them even after an error, so
// that Fail prints no row twice. With no rows it only validates the view.
func (r *pickedResult) pass() error {
	defer func() { r.rows = nil }()
	if err := cmp.Or(r.sort(), r.begin()); err != nil {
		return err
	}
	for _, row := range r.rows {
		values := make([]any, len(r.picked))
		for i, column := range r.picked {
			values[i] = row[column]
		}
		if err := r.inner.Row(values...); err != nil {
			return err
		}
	}
	return nil
}

// begin resolves the selected columns and opens the underlying result, once. A wide column that is
// requested by name is shown in the normal table format too.
func (r *pickedResult) begin() error {
	if r.inner != nil {
		return nil
	}
	picked, err := r.columns()
	if err != nil {
		return err
	}
	shape := r.shape
	shape.Columns = make([]Column, len(picked))
	for i, column := range picked {
		shape.Columns[i] = r.shape.Columns[column]
		shape.Columns[i].Wide = shape.Columns[i].Wide && len(r.p.View.Columns) == 0
		shape.Columns[i].Minor = shape.Columns[i].Minor && len(r.p.View.Columns) == 0
	}
	shape.Alone = 1 + slices.Index(picked, r.shape.Alone-1)
	if len(r.p.View.Columns) > 1 { // more was asked for than that value
		shape.Alone = 0
	}
	r.inner, r.picked = r.p.begin(shape), picked
	return nil
}

func (r *pickedResult) columns() ([]int, error) {
	var picked []int
	for _, name := range r.p.View.Columns {
		i, err := r.column(name)
		if err != nil {
			return nil, err
		}
		picked = append(picked, i)
	}
	if len(picked) == 0 {
		for i, c := range r.shape.Columns[:len(r.shape.Columns)-len(r.members)] {
			if !slices.Contains(r.p.View.Without, c.Name) {
				picked = append(picked, i)
			}
		}
	}
	return picked, nil
}

func (r *pickedResult) sort() error {
	name, down := strings.CutPrefix(r.p.View.Sort, "-")
	if name == "" {
		return nil
	}
	i, err := r.column(name)
	if err != nil {
		return err
	}
	slices.SortStableFunc(r.rows, func(a, b []any) int {
		if down {
			a, b = b, a
		}
		return r.compare(a[i], b[i])
	})
	return nil
}

// compare orders two cells: numbers by value, keys and values bytewise, and anything else by its
// displayed text.
func (r *pickedResult) compare(a, b any) int {
	x, isX := number(a)
	y, isY := number(b)
	if isX && isY {
		return cmp.Compare(x, y)
	}
	first, isFirst := a.(Bytes)
	second, isSecond := b.(Bytes)
	if isFirst && isSecond {
		return bytes.Compare(first, second)
	}
	return strings.Compare(r.p.Text(a), r.p.Text(b))
}

// UnknownColumn is a column that the result does not have.
type UnknownColumn struct {
	Name  string
	Known []string
}

func (e *UnknownColumn) Error() string {
	return fmt.Sprintf("there is no column %q; the choices are %s", e.Name, strings.Join(e.Known, ", "))
}

func (r *pickedResult) column(name string) (int, error) {
	var known []string
	for i, c := range r.shape.Columns {
		if c.Name == name {
			return i, nil
		}
		known = append(known, c.Name)
	}
	return 0, &UnknownColumn{Name: name, Known: known}
}
