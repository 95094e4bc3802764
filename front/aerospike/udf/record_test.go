package udf

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
)

// recordModel is what a script has assigned, and what its last create, update or remove has made of that.
type recordModel struct {
	assigned, stored map[string]string
	exists, written  bool
}

// step changes the model, and returns Lua that does the same and checks what it returns.
func (m *recordModel) step(random *rand.Rand, v int) string {
	name := string(rune('a' + random.IntN(3)))
	switch verb := []string{"set", "set", "unset", "get", "create", "update", "update", "remove"}[random.IntN(8)]; verb {
	case "set":
		m.assigned[name] = fmt.Sprint(v)
		return fmt.Sprintf("r.%s = %d", name, v)
	case "unset":
		delete(m.assigned, name)
		return fmt.Sprintf("r.%s = nil", name)
	case "get":
		return fmt.Sprintf("assert(r.%s == %s and aerospike:exists(r) == %t)", name, cmp.Or(m.assigned[name], "nil"), m.exists)
	default:
		if m.exists == (verb == "create") {
			return fmt.Sprintf("assert(aerospike:%s(r) ~= 0)", verb)
		}
		if m.exists = verb != "remove"; !m.exists {
			clear(m.assigned)
		}
		m.stored, m.written = maps.Clone(m.assigned), true
		return fmt.Sprintf("assert(aerospike:%s(r) == 0 and record.numbins(r) == %d)", verb, len(m.stored))
	}
}

func TestRecordAgainstModel(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 200 {
		r, got, script := &Record{}, map[string]string{}, ""
		for _, name := range []string{"a", "b"}[:random.IntN(3)] {
			r.Bins, got[name] = append(r.Bins, Bin{name, value(t, "99")}), "99"
		}
		m := recordModel{assigned: maps.Clone(got), stored: maps.Clone(got), exists: len(got) > 0}
		for v := range 12 {
			script += m.step(random, v) + "\n"
		}
		out, err := callOf(script).Apply(r)
		require.NoError(t, err, script)
		for _, change := range out.Changes {
			if got[change.Name] = change.String(); change.Particle == bins.ParticleNone {
				delete(got, change.Name)
			}
		}
		require.Equal(t, m.stored, got, script)
		require.Equal(t, m.written, out.Written, script)
	}
}

func TestUpdateTakesValuesAsTheyAreThen(t *testing.T) {
	out, err := callOf(`local l = list{1} r.fifteen_letters = l list.append(l, 2) aerospike:update(r) list.append(l, 3)`).Apply(sample(t))
	require.NoError(t, err)
	require.Equal(t, []Bin{{"fifteen_letters", value(t, "[1,2]")}}, out.Changes)
}

func TestKeysOfEachType(t *testing.T) {
	for _, key := range []Value{value(t, "-7"), value(t, `"ada"`), {bins.ParticleBytes, []byte{0, 1}}} {
		require.Equal(t, key, returned(t, &Record{UserKey: append([]byte{key.Particle}, key.Data...)}, "return record.key(r)"))
	}
	for _, key := range []string{"", "\x01short"} {
		require.Zero(t, returned(t, &Record{UserKey: []byte(key)}, "return record.key(r) or record.setname(r)"))
	}
}

// A script can replace what the library is built on, and so choose the bytes that Go reads.
func TestForgedOutcomesAreRefused(t *testing.T) {
	const head = "\x01\x00\x00\x00\x00\x00\x00\x00\x00"
	forge := func(blocks ...string) error {
		var output []byte
		for _, b := range blocks {
			output = appendBlock(output, b)
		}
		c := callOf("table.concat = function() return a end")
		c.Arguments = append([]byte{0x91}, bins.Pack(bins.ParticleString, output)...)
		_, err := c.Apply(&Record{})
		return err
	}
	require.NoError(t, forge(head, "\x01", "n", "\x02"))
	for _, blocks := range [][]string{
		{}, {head}, {head[:8], "\x01"}, {head, ""}, {head, "\x01\x01"}, {head, "\x01", "n"},
		{head, "\x92\x01", "n", "\x02"}, {head, "\x01", "n", "\xc1", "m", "\x02"},
	} {
		require.ErrorIs(t, forge(blocks...), errValue, "%q", blocks)
	}
}
