package bins

import (
	"bufio"
	"compress/gzip"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// testdata/vectors.jsonl.gz holds operations and how a real Aerospike server answered
// them, one in a line.

// typed is a value as the file has it: [particle, hex].
type typed struct{ value }

func (v *typed) UnmarshalJSON(b []byte) (err error) {
	var text string
	if err = json.Unmarshal(b, &[]any{&v.particle, &text}); err == nil {
		v.data, err = hex.DecodeString(text)
	}
	return err
}

// named is an operation or a result: [code, bin, particle, hex].
type named struct {
	code byte
	bin  string
	value
}

func (n *named) UnmarshalJSON(b []byte) (err error) {
	var text string
	if err = json.Unmarshal(b, &[]any{&n.code, &n.bin, &n.particle, &text}); err == nil {
		n.data, err = hex.DecodeString(text)
	}
	return err
}

func eachVector(t testing.TB, do func(kind string, line []byte)) {
	f, err := os.Open("testdata/vectors.jsonl.gz")
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	for lines := bufio.NewScanner(z); lines.Scan(); {
		var head struct{ Kind string }
		require.NoError(t, json.Unmarshal(lines.Bytes(), &head))
		do(head.Kind, lines.Bytes())
	}
}

// command is a whole request, with what it asks of the record before its operations.
type command struct {
	Exists bool
	Info   [3]int
	Ops    []named
	RC     uint8
	Result []named
	After  *struct{ Bins map[string]typed }
}

// decidedBefore tells commands that end before an operation is run, or run none: that
// is not for this package, but for whoever reads the request.
func (c *command) decidedBefore() bool {
	return len(c.Ops) == 0 || c.RC == 3 || c.RC == 4 || c.RC == 5 || c.RC == NotFound && c.Info[2] != 0
}

// wantsEvery tells commands that want a result for each operation, if only an empty one.
func (c *command) wantsEvery() bool { return c.Info[1]&0x80 != 0 }

func (c *command) replaces() bool { return c.Info[2]&0x30 != 0 }

func TestCommandVectors(t *testing.T) {
	run, before := 0, 0
	eachVector(t, func(kind string, line []byte) {
		if kind != "command" {
			return
		}
		var c command
		require.NoError(t, json.Unmarshal(line, &c))
		if c.decidedBefore() {
			before++
			return
		}
		run++
		testCommand(t, &c, string(line))
	})
	require.Equal(t, 1400, run+before)
	require.Equal(t, 732, run)
}

func testCommand(t *testing.T, c *command, line string) {
	var stored []byte
	if c.Exists && !c.replaces() {
		stored = storedRecord(t, map[string]value{
			"i": integer(7), "s": {ParticleString, []byte("abc")}, "f": float(0.5), "b": {ParticleBytes, []byte{9}},
		})
	}
	if c.Info[0]&0x02 != 0 && c.Info[1]&0x01 == 0 {
		c.Ops = []named{{code: OpRead}} // a plain get of all bins, whatever else it names
	}
	ops := make([]Op, len(c.Ops))
	for i, op := range c.Ops {
		ops[i] = Op{Code: op.code, Name: op.bin, Particle: op.particle, Value: op.data}
		if op.code == OpRead && op.bin == "" && c.Info[0]&0x02 == 0 {
			ops[i].Name = "no such bin" // which it means unless all bins are asked for
		}
	}
	next, results, code := Apply(stored, ops, Env{})
	require.Equal(t, c.RC, code, line)
	if code != OK {
		return
	}
	want := []string{}
	for _, r := range c.Result {
		if r.particle != ParticleNone || !c.wantsEvery() {
			want = append(want, fmt.Sprintf("%d %s %d %x", r.code, r.bin, r.particle, r.data))
		}
	}
	got := []string{}
	for _, r := range results {
		got = append(got, fmt.Sprintf("%d %s %d %x", ops[r.Op].Code, r.Name, r.Particle, r.Value))
	}
	slices.Sort(want) // the order of bins is free
	slices.Sort(got)
	require.Equal(t, want, got, line)

	bins := map[string]value{}
	if c.After != nil {
		for name, v := range c.After.Bins {
			bins[name] = v.value
		}
	}
	require.Equal(t, bins, binsOf(t, next), line)
}

// storedRecord makes a record by writing its bins.
func storedRecord(t testing.TB, bins map[string]value) []byte {
	var ops []Op
	for _, name := range slices.Sorted(maps.Keys(bins)) {
		ops = append(ops, Op{Code: OpWrite, Name: name, Particle: bins[name].particle, Value: bins[name].data})
	}
	stored, _, code := Apply(nil, ops, Env{})
	require.Equal(t, OK, code, "%v", bins)
	return stored
}

func binsOf(t testing.TB, stored []byte) map[string]value {
	var r record
	require.True(t, r.decode(stored))
	bins := map[string]value{}
	for _, b := range r.bins {
		bins[string(b.name)] = b.value
	}
	return bins
}

// recorded is one operation on the bin b of a record.
type recorded struct {
	Kind   string
	Code   byte
	What   any // the number of the operation, or the type of an expression
	Arg    string
	Before *typed // nil: no such bin
	RC     uint8
	Result *typed
	After  *typed
}

func TestOperationVectors(t *testing.T) {
	count, differ := map[string]int{}, map[string][]string{}
	eachVector(t, func(kind string, line []byte) {
		if kind == "command" {
			return
		}
		var o recorded
		require.NoError(t, json.Unmarshal(line, &o))
		count[kind]++
		if difference := o.run(t); difference != "" {
			differ[kind] = append(differ[kind], difference+" for "+string(line))
		}
	})
	require.Equal(t, map[string]int{"list": 1575, "map": 1665, "path": 500, "bits": 540, "exp": 900}, count)
	for _, lines := range differ {
		t.Error(strings.Join(lines, "\n"))
	}
}

// bins is the record before the operation.
func (o *recorded) bins(t testing.TB) []byte {
	bins := map[string]value{"keep": integer(1)}
	if o.Before != nil {
		bins["b"] = o.Before.value
	}
	return storedRecord(t, bins)
}

// run returns what differs from the server's answer.
func (o *recorded) run(t *testing.T) string {
	arg, err := hex.DecodeString(o.Arg)
	require.NoError(t, err)
	next, results, code := Apply(o.bins(t), []Op{{Code: o.Code, Name: "b", Value: arg}}, Env{})
	var got, want value
	if len(results) > 0 {
		got = value{results[0].Particle, results[0].Value}
	}
	if o.Result != nil {
		want = o.Result.value
	}
	switch {
	case code != o.RC:
		return fmt.Sprintf("code %d", code)
	case code != OK:
		return ""
	case !got.equal(want):
		return fmt.Sprintf("result %d %x", got.particle, got.data)
	case o.After == nil:
		return ""
	}
	if after := binsOf(t, next)["b"]; !after.equal(o.After.value) {
		return fmt.Sprintf("after %d %x", after.particle, after.data)
	}
	return ""
}

func (v value) equal(other value) bool {
	return v.particle == other.particle && string(v.data) == string(other.data)
}

func sorted(v value) value {
	if v.particle != ParticleList {
		return v
	}
	c := open(v.data)
	slices.SortFunc(c.values, compare)
	return value{ParticleList, c.pack()}
}
