package expr

import (
	"fmt"
	"slices"
	"time"
)

// AggregateFunction identifies an aggregate. The values are part of the wire format.
type AggregateFunction byte

// The aggregates.
const (
	CountRecords AggregateFunction = iota // count(*), which has no argument
	CountValues
	SumOfValues
	LeastValue
	GreatestValue
	MeanOfValues
	CountDistinct
)

var aggregateNames = [...]string{"count", "count", "sum", "min", "max", "avg", "count"}

// column describes a term of tagAggregate or tagColumn.
type column struct {
	Function AggregateFunction
	index    int32 // among the values of a group
}

func (t *term) isAggregate() bool { return t.tag == tagAggregate }

func (c column) gives(operands []term) sortOfValue {
	if c.Function == LeastValue || c.Function == GreatestValue {
		return operands[0].gives()
	}
	return aNumber
}

func (c column) appendCall(dst []byte, operands []term, masked bool) []byte {
	dst = append(append(dst, aggregateNames[c.Function]...), '(')
	switch c.Function {
	case CountRecords:
		return append(dst, "*)"...)
	case CountDistinct:
		dst = append(dst, "distinct "...)
	}
	return append(operands[0].appendText(dst, masked), ')')
}

// A Report is the part of a query that works on groups. The values of a group are those of its grouping terms, followed by
// those of its aggregates. A Report finds the aggregates that its terms need, and evaluates the terms for one group at a
// time. It is not safe for concurrent use.
type Report struct {
	now     instant
	groupBy *Paths
	// values holds the terms of a group's values, as they were written.
	values []term
	having *node

	evaluator evaluator
	columns   []Value
}

// A Column is a term of a Report.
type Column struct {
	term      term
	firstSlot int32
}

// NewReport returns a Report for the groups of the given terms. now is the time of now().
func NewReport(groupBy []string, now time.Time) (*Report, error) {
	keys, err := ParseTerms(groupBy...)
	if err != nil {
		return nil, err
	}
	r := &Report{now: instantOf(now), groupBy: keys.At(now)}
	if keys != nil {
		r.values = slices.Clone(keys.list)
	}
	return r, nil
}

// GroupBy returns the grouping terms, or nil.
func (r *Report) GroupBy() *Paths { return r.groupBy }

// Aggregates returns the distinct aggregates of all columns and of the filter, in the order of their first use. arguments
// has one term for each aggregate other than CountRecords.
func (r *Report) Aggregates() (functions []AggregateFunction, arguments *Paths, _ error) {
	var list []term
	for _, t := range r.values[r.groupBy.Len():] {
		functions = append(functions, t.column.Function)
		list = append(list, mappedTerms(t.operands, r.now.at)...)
	}
	arguments, err := listOf(list, nil)
	return functions, arguments, err
}

// Column parses a term of aggregates and grouping terms, such as "sum(total) / count(*)".
func (r *Report) Column(text string) (*Column, error) {
	p := newParser(text, nil)
	p.aggregates = true
	t, err := p.variable()
	if err != nil {
		return nil, err
	}
	if t, err = r.overValues(&t); err != nil {
		return nil, err
	}
	c := &Column{t.mapped(r.now.at), int32(len(r.evaluator.slots))}
	r.evaluator.reserve(c.firstSlot + c.term.size)
	return c, nil
}

// Uses returns the positions of the group's values from which the column is computed.
func (c *Column) Uses() (positions []int) {
	for t := range c.term.nodes() {
		if t.tag == tagColumn && !slices.Contains(positions, int(t.column.index)) {
			positions = append(positions, int(t.column.index))
		}
	}
	return positions
}

// Having parses the filter that Passes evaluates.
func (r *Report) Having(text string, args ...any) error {
	p := newParser(text, args)
	p.aggregates = true
	top, err := p.having()
	if err != nil {
		return err
	}
	top = top.withTests(func(test *node) node {
		out := *test
		out.others = slices.Clone(test.others)
		isText := func(c constant) bool { return c.kind == kindText }
		if err == nil && test.subject.gives() == aNumber && slices.ContainsFunc(test.constants, isText) {
			err = fmt.Errorf("%s is a number, so it never matches a string; write or pass a number, without quotes",
				test.subject.appendText(nil, false))
		}
		for t := range out.terms() {
			if err == nil {
				*t, err = r.overValues(t)
			}
		}
		return out.withTerms(r.now.at)
	})
	r.having = &top
	return err
}

func (p *parser) having() (node, error) {
	top := p.joined(opOr, 0)
	return top, p.finish(`"and", "or" or the end`)
}

// overValues returns t with references to the group's values in place of its aggregates and grouping terms.
func (r *Report) overValues(t *term) (term, error) {
	index := slices.IndexFunc(r.values, func(v term) bool { return v.equal(t) })
	if index < 0 && t.isAggregate() {
		index, r.values = len(r.values), append(r.values, *t)
	}
	switch {
	case index >= 0:
		value := leaf(tagColumn)
		value.column.index = int32(index)
		return value, nil
	case t.readsPath() && t.path.function != noFunction:
		plain := *t
		plain.path.function = noFunction
		if value, err := r.overValues(&plain); err == nil {
			return applied(t.path.function, value), nil
		}
		fallthrough
	case t.readsPath():
		return *t, fmt.Errorf("%s is neither grouped nor within an aggregate", t.appendText(nil, false))
	case t.operands == nil:
		return *t, nil
	}
	operands := make([]term, len(t.operands))
	for i := range operands {
		var err error
		if operands[i], err = r.overValues(&t.operands[i]); err != nil {
			return *t, err
		}
	}
	return t.with(operands), nil
}

// SetGroup moves r to the group with the given values. It retains them until the next call.
func (r *Report) SetGroup(values []Value) {
	r.columns = values
	r.evaluator.reset(Row{}, nil)
	r.evaluator.columns = values
}

// Passes reports whether the group matches the filter of Having, if there is one.
func (r *Report) Passes() bool {
	m := matcher{columns: r.columns}
	return r.having == nil || m.holds(r.having, &Row{}, nil)
}

// Value returns the group's value of a column. It is valid until the next call of SetGroup.
func (r *Report) Value(c *Column) Value { return Value{r.evaluator.value(&c.term, c.firstSlot).value} }
