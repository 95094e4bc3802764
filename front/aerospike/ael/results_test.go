package ael

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

var reference = sync.OnceValue(func() string { return string(must(os.ReadFile("../../../docs/reference/ael.md"))) })

// sampleRecord returns the record that the manual's examples read.
var sampleRecord = sync.OnceValue(func() []byte {
	_, block, _ := strings.Cut(reference(), "```json")
	var values map[string]json.RawMessage
	must(0, json.NewDecoder(strings.NewReader(block)).Decode(&values))
	var ops []bins.Op
	for name, value := range values {
		particle, data, err := bins.ParseJSON(value)
		ops = append(ops, bins.Op{Code: bins.OpWrite, Name: name, Particle: particle, Value: must(data, err)})
	}
	stored, _, _ := bins.Apply(nil, ops, bins.Env{})
	return stored
})

// evaluate returns the value of a text on sampleRecord as JSON, or "unknown" or "error".
func evaluate(t *testing.T, text string) string {
	p, err := Compile(text, Value)
	if err != nil {
		t.Log(text, err)
		return "error"
	}
	ops := []bins.Op{{Code: bins.OpExpRead, Name: "result", Value: append([]byte{0x91}, p.Expression...)}}
	_, out, code := bins.Apply(sampleRecord(), ops, bins.Env{})
	if code == bins.NotApplicable {
		return "unknown"
	}
	require.Len(t, out, 1, text)
	return string(bins.AppendJSON(nil, out[0].Particle, out[0].Value))
}

// results holds texts with their values on sampleRecord, beside those of the manual.
const results = `
$.l.[3:1] → []
$.l.[!0:2].remove() → [5,1]
$.l.[#-1:0~5].count() → 2
$.d.x:KEY_ORDERED.y:SORTED.append(1).count() → 4
($.d.x:UNORDERED.y.setTo(1)).x:MAP → {"y":1}
$.d.x.y.setTo(1) → unknown
$.d.l.clear():NO_FAIL → {"l":[],"m":{"k":1},"s":"xy"}
$.d.l.clear() → {"l":[],"m":{"k":1},"s":"xy"}
($.d.m.clear()).m.count() → 0
$.d.x.clear() → unknown
$.d.x.y.setTo(1):NO_FAIL == $.d → true
$.r.[!0:1].k → [2,3]
$.r:LIST.*[?(@.k > 1)].count() → 2
$.l.[9].setTo(1) → unknown
$.l:UNSORTED_PAD.[5].setTo(1) → [5,1,9,1,null,1]
$.m.x == NIL → true
x'ff'.bitAdd(offset: 0, size: 8, value: 1, signed: true) == x'00' → true
x'ff'.bitGetInt(offset: 0, size: 8, signed: true) → -1
`

func TestResults(t *testing.T) {
	for _, row := range rows(results) {
		assert.Equal(t, row[1], evaluate(t, row[0]), row[0])
	}
}

func TestExamplesOfTheManual(t *testing.T) {
	tables := regexp.MustCompile(`\| text \| result \|\n.*\n((?:\|.*\n)+)`).FindAllStringSubmatch(reference(), -1)
	require.NotEmpty(t, tables)
	for _, table := range tables {
		for line := range strings.Lines(table[1]) {
			cells := strings.Split(strings.ReplaceAll(line, "`", ""), "|")
			text := strings.TrimSpace(cells[1])
			assert.Equal(t, strings.TrimSpace(cells[2]), evaluate(t, text), text)
		}
	}
}

func TestManualNamesEveryBuiltin(t *testing.T) {
	for name := range methods {
		assert.Regexp(t, "[`.]"+name+"[`(]", reference())
	}
	for _, table := range []map[string]*function{functions, facts} {
		for name := range table {
			assert.True(t, strings.Contains(reference(), name+"("), name)
		}
	}
}
