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
	readings [][]*reading // for each column; none if its type is given
}

// A reading is one way to interpret the cells of a column. It is dropped at the first cell that it cannot parse.
type reading struct {
	keyType   string
	parse     func(text string) (value [2]float64, ok bool)
	inversion []string // the first two cells that are out of order
	fractions bool     // some cell is a number that is not whole
}

func newOrderCheck(o *Options) *orderCheck {
	c := &orderCheck{}
	if o.Model != setting.ModelRecords || o.Spread {
		return c
	}
	c.columns = strings.Split(cmp.Or(o.SortKey, "sort_key"), ",")
	c.readings = make([][]*reading, len(c.columns))
	for i := len(o.SortKeyTypes); i < len(c.columns); i++ {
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

// localISOTime matches the times that sort correctly if they have the same length.
var localISOTime = regexp.MustCompile(`^\d{4}-\d\d-\d\d([T ][\d:.]+Z?)?$`)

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
		inOrder := len(a) == len(b) && (digits || (localISOTime.Match(a) && localISOTime.Match(b)))
		if !inOrder {
			c.compare(i, string(a), string(b))
		}
		return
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
	return []warn.Warning{warn.SortKeyOrder.Newf("the sort keys from the column %.60q would be out of order: as text, "+
		"%.40q comes before %.40q; %s, or keep the text with --sort_key_type %s",
		column, found.inversion[0], found.inversion[1], remedy, asText)}
}
