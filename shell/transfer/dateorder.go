package transfer

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/shell/warn"
)

// This file decides the order of day and month from all the cells of a column.

// dayAndMonth matches the start of a time whose first two numbers are a day and a month, in either order.
var dayAndMonth = regexp.MustCompile(`^([0-2]?\d|3[01])[/-]([0-2]?\d|3[01])[/-]\d{4}`)

// surveyedDates holds an example of each kind of date in a column, or "" if there is none.
type surveyedDates struct{ dayFirst, monthFirst, open string }

// forDate returns the options with which to read text, which is the time in the cell c.
func (m *mapper) forDate(c *cell, text string) *Options {
	if m.DateOrder != "" || !strings.ContainsAny(text[:min(len(text), len("31/"))], "/-") {
		return &m.Options
	}
	found := dayAndMonth.FindStringSubmatch(text)
	if found == nil {
		return &m.Options
	}
	o := m.Options
	o.DateOrder = m.Inferred.DateOrders[c.name]
	if m.Survey == nil {
		return &o
	}
	d := m.Survey.datesOf(c.name)
	switch first, second := atoi(found[1]), atoi(found[2]); {
	case first == second || min(first, second) == 0 || min(first, second) > 12: // says nothing about the order
	case first > 12:
		d.dayFirst = found[0]
	case second > 12:
		d.monthFirst = found[0]
	default:
		d.open, o.DateOrder = found[0], "mdy" // either order lets the survey check the rest of the row
	}
	return &o
}

func (s *Survey) datesOf(column string) *surveyedDates {
	if s.dates == nil {
		s.dates = map[string]*surveyedDates{}
	}
	if s.dates[column] == nil {
		s.dates[column] = &surveyedDates{}
	}
	return s.dates[column]
}

// concludeDates returns the order for each column that needs one, and refuses those whose cells do not settle it.
func (s *Survey) concludeDates(found *Findings) map[string]string {
	orders := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(s.dates)) {
		switch d := s.dates[name]; {
		case d.open == "":
		case d.dayFirst != "" && d.monthFirst == "":
			orders[name] = "dmy"
		case d.monthFirst != "" && d.dayFirst == "":
			orders[name] = "mdy"
		default:
			found.add(0, warn.AmbiguousNumber.Newf("%s in the column %.60q can begin with the day or with the month, "+
				"and the other cells do not settle it; give --date_order dmy or mdy", d.open, name))
		}
	}
	return orders
}
