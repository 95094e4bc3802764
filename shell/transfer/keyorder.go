package transfer

import (
	"bytes"
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// Sort keys are compared byte by byte, so 10 comes before 9, and 1/15/2032 before 12/1/2031. This file finds the
// columns of a sort key whose values are numbers or times and would be stored out of order.

// orderCheck receives the neighbouring sort keys of each hash key, in the order of their bytes.
type orderCheck struct {
	columns  []string
	readings [][]*reading // for each column; none if its order needs no check
	// withStored is true if one key of each pair is from the table. mixed then holds the first two cells of which only
	// one is in the form of a --sort_key_type.
	withStored bool
	mixed      []string
}

// A reading is one way to interpret the cells of a column. It is dropped at the first cell that it cannot parse.
type reading struct {
	keyType   string
	parse     func(text string) (value [2]float64, ok bool)
	inversion []string // the first two cells that are out of order
	fractions bool     // some cell is a number that is not whole
}

func newOrderCheck(o *Options, withStored bool) *orderCheck {
	c := &orderCheck{withStored: withStored}
	if o.Model != setting.ModelRecords || o.Spread {
		return c
	}
	c.columns = strings.Split(cmp.Or(o.SortKey, "sort_key"), ",")
	c.readings = make([][]*reading, len(c.columns))
	for i := range c.columns {
		if i < len(o.SortKeyTypes) && (!withStored || o.SortKeyTypes[i] == keyText) {
			continue
		}
		c.readings[i] = []*reading{{keyType: keyInt, parse: numericValue}, timeReading(*o, "2000-01-01 ")}
		for _, order := range dateOrders {
			if o.DateOrder == "" || o.DateOrder == order {
				dated := *o
				dated.DateOrder = order
				c.readings[i] = append(c.readings[i], timeReading(dated, ""))
			}
		}
	}
	return c
}

func numericValue(text string) (value [2]float64, ok bool) {
	n, ok := parseNumber([]byte(text), '.')
	if !ok {
		n, ok = parseNumber([]byte(text), ',')
	}
	value[0], _ = strconv.ParseFloat(string(n.appendJSON(nil)), 64) // an overflow yields infinity
	return value, ok
}

// timeReading returns a reading for times. date is put before each cell, for times of day.
func timeReading(o Options, date string) *reading {
	o.CenturyStart = cmp.Or(o.CenturyStart, 1950)
	return &reading{keyType: keyTime, parse: func(text string) ([2]float64, bool) {
		t, _, err := o.readExactTime(date + text)
		return [2]float64{float64(t.Unix()), float64(t.Nanosecond())}, err == nil && !t.IsZero()
	}}
}

func (c *orderCheck) observe(lower, upper []byte) {
	for i := range c.columns {
		a, b := lower, upper
		if i < len(c.columns)-1 {
			a, lower = cutKeyPart(lower)
			b, upper = cutKeyPart(upper)
		}
		if bytes.Equal(a, b) {
			continue
		}
		if len(c.readings[i]) == 0 || len(a) == 0 || len(b) == 0 || isMissing(a) || isMissing(b) {
			return
		}
		digits := countDigits(a) == len(a) && countDigits(b) == len(b)
		inOrder := len(a) == len(b) && (digits || (isLocalISOTime(a) && isLocalISOTime(b)))
		if c.withStored && (isSortable(a) || isSortable(b)) {
			c.compareForms(i, string(a), string(b))
		} else if !inOrder {
			c.compare(i, string(a), string(b))
		}
		return
	}
}

// sortableForm matches what --sort_key_type int and time store, except integers that need no leading zero.
var sortableForm = regexp.MustCompile(`^(0\d{18}|-\d{19}|\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{9}Z)$`)

func isSortable(cell []byte) bool { return sortableForm.Match(cell) }

// compareForms notes two cells of which one is in a sortable form, if the other is a number or time in another form.
func (c *orderCheck) compareForms(column int, a, b string) {
	readsBoth := func(r *reading) bool {
		_, okA := r.parse(a)
		_, okB := r.parse(b)
		return okA && okB
	}
	sameForm := len(a) == len(b) || (isSortable([]byte(a)) && isSortable([]byte(b)))
	if c.mixed == nil && !sameForm && slices.ContainsFunc(c.readings[column], readsBoth) {
		c.mixed = []string{a, b}
	}
}

func (c *orderCheck) compare(column int, lower, upper string) {
	c.readings[column] = slices.DeleteFunc(c.readings[column], func(r *reading) bool {
		a, okA := r.parse(lower)
		b, okB := r.parse(upper)
		if r.inversion == nil && slices.Compare(a[:], b[:]) > 0 {
			r.inversion = []string{lower, upper}
		}
		r.fractions = r.fractions || a[0] != math.Trunc(a[0]) || b[0] != math.Trunc(b[0])
		return !okA || !okB
	})
}

func (c *orderCheck) refusals() []warn.Warning {
	if c.mixed != nil {
		return []warn.Warning{warn.SortKeyOrder.Newf("the input and the table write sort keys in different forms, "+
			"such as %.40q and %.40q; give the --sort_key_type with which the table was filled",
			c.mixed[0], c.mixed[1])}
	}
	var column string
	var found *reading
	types := slices.Repeat([]string{keyText}, len(c.columns))
	asText := strings.Join(types, ",")
	for i, readings := range c.readings {
		at := slices.IndexFunc(readings, func(r *reading) bool { return r.inversion != nil })
		if at >= 0 {
			column, found = c.columns[i], readings[at]
			types[i] = found.keyType
		}
	}
	if found == nil {
		return nil
	}
	remedy := "--sort_key_type " + strings.Join(types, ",") + " stores them in a form that sorts by value"
	if found.fractions {
		remedy = "write them with leading zeros so that they sort by value"
	}
	if c.withStored {
		remedy = "one of these is already stored, so begin with an empty table, where " + remedy
	}
	return []warn.Warning{warn.SortKeyOrder.Newf("the sort keys from the column %.60q would be out of order: as text, "+
		"%.40q comes before %.40q; %s, or keep the text with --sort_key_type %s",
		column, found.inversion[0], found.inversion[1], remedy, asText)}
}
