package sim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/arionkv/arion/test/linear"
)

// Each key has a row of cells: sort keys in a table of records, bins in one of bins, and only the
// first cell in an ordered one. Clients contend for the busy keys. They seldom write the quiet ones,
// so damage to those stays until it is noticed.
var (
	busyKeys  = []string{"k0", "k1", "k2", "k3", "k4", "k5", "k6", "k7"}
	quietKeys = []string{"q0", "q1", "q2", "q3", "q4", "q5", "q6", "q7"}
	keys      = slices.Concat(busyKeys, quietKeys)
)

// content is what a table holds. Empty rows are left out.
type content map[string]linear.Row

func (c content) set(key string, cell int, value string) {
	row := c[key]
	row[cell] = value
	if c[key] = row; row == (linear.Row{}) {
		delete(c, key)
	}
}

// equals returns the first difference from what a table holds.
func (c content) equals(table content) error {
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(table)), slices.Sorted(maps.Keys(c))) {
		if c[key] != table[key] {
			return fmt.Errorf("%s is %q, but %q in the table", key, c[key], table[key])
		}
	}
	return nil
}

// A history has all calls on a table. It answers two questions: whether they are linearizable, and
// what the table may have held at some time. It is safe for concurrent use.
type history struct {
	label string
	calls *linear.History
	bank  bank

	mu     sync.Mutex
	writes map[cell][]*write
	values int // how many newValue has made
}

type cell struct {
	key   string
	index int
}

// A write gives a cell a value at some time of its span, which has no end unless it was acknowledged.
type write struct {
	span
	value string
	void  bool // it was refused, or its condition was not met
}

// anyValue stands for the result of an increment without an answer.
const anyValue = "?"

var never = time.Unix(1<<40, 0)

// operator is the number under which the operator's calls appear among those of the clients.
const operator = 0

func newHistory(label string, first content) *history {
	h := &history{label: label, calls: linear.NewHistory(), writes: map[cell][]*write{}}
	h.bank.open(first)
	for _, key := range keys {
		h.calls.Begin(operator, linear.Input{Kind: linear.MultiPut, Hash: key, Row: first[key]}).End(linear.Output{})
		for i, value := range first[key] {
			h.writes[cell{key, i}] = []*write{{value: value}}
		}
	}
	return h
}

// newValue returns a value that has never been written, to this table or another.
func (h *history) newValue() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.values++
	return fmt.Sprint("v", h.values, "@", time.Now().UnixMilli()%1e7)
}

// A call has begun, and is to be ended or refused.
type call struct {
	h      *history
	in     linear.Input
	linear *linear.Call
	writes []*write
}

func (h *history) begin(client int, in linear.Input) *call {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := &call{h: h, in: in, linear: h.calls.Begin(client, in)}
	for i, value := range effects(in) {
		w := &write{span: span{time.Now(), never}, value: value}
		h.writes[cell{in.Hash, i}], c.writes = append(h.writes[cell{in.Hash, i}], w), append(c.writes, w)
	}
	return c
}

// beginOnAll begins a call of the operator on every key.
func (h *history) beginOnAll(input func(key string) linear.Input) (all []*call) {
	for _, key := range keys {
		all = append(all, h.begin(operator, input(key)))
	}
	return all
}

// effects returns the values that a call may give to cells.
func effects(in linear.Input) map[int]string {
	values := map[int]string{}
	switch in.Kind {
	case linear.Put, linear.CheckAndSet, linear.Remove:
		values[in.Cell] = in.Value
	case linear.Incr:
		values[in.Cell] = anyValue
	case linear.MultiPut, linear.Clear:
		for i, value := range in.Row {
			if value != "" || in.Kind == linear.Clear {
				values[i] = value
			}
		}
	}
	return values
}

// end records the answer, which may be that the outcome is unknown.
func (c *call) end(out linear.Output) {
	c.linear.End(out)
	if out.Unknown {
		return
	}
	c.h.mu.Lock()
	defer c.h.mu.Unlock()
	for _, w := range c.writes {
		w.to, w.void = time.Now(), c.in.Kind == linear.CheckAndSet && !out.Passed
		if c.in.Kind == linear.Incr {
			w.value = strconv.FormatInt(out.Number, 10)
		}
	}
}

// refuse records that the call is said to have done nothing.
func (c *call) refuse() {
	c.h.mu.Lock()
	defer c.h.mu.Unlock()
	for _, w := range c.writes {
		w.void = true
	}
}

// admits checks that every cell of c has a value that the table may have held at some time of s.
func (h *history) admits(c content, s span) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, key := range keys {
		for i, value := range c[key] {
			if may := possible(h.writes[cell{key, i}], s); !slices.Contains(may, value) && !slices.Contains(may, anyValue) {
				return fmt.Errorf("cell %d of %s is %q, but from %v it was one of %q", i, key, value, s, may)
			}
		}
	}
	return nil
}

// possible returns the values of the writes that began by the end of s, and that were not surely
// overwritten before its beginning.
func possible(writes []*write, s span) (values []string) {
	var overwritten time.Time // is what had ended before this
	for _, w := range writes {
		if !w.void && w.to.Before(s.from) && w.from.After(overwritten) {
			overwritten = w.from
		}
	}
	for _, w := range writes {
		if !w.void && !w.from.After(s.to) && !w.to.Before(overwritten) {
			values = append(values, w.value)
		}
	}
	return values
}

// searchTime bounds the search for an order of the calls on one key, in real time.
const searchTime = 2 * time.Second

// linearizable writes a picture of a violation into dir. A search that is given up proves nothing,
// and is only counted.
func (h *history) linearizable(dir string) (undecided int, err error) {
	for _, v := range h.calls.Check(searchTime, dir) {
		if !v.Undecided {
			return 0, violated("linearizable", "table %s: %v", h.label, v)
		}
		undecided++
	}
	return undecided, nil
}
