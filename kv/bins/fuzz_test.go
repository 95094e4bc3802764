package bins

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

// FuzzApply gives operations any bytes. Whatever they do, they do it again in the same
// way, and leave a record that is in order.
func FuzzApply(f *testing.F) {
	n := 0
	eachVector(f, func(kind string, line []byte) {
		if n++; kind == "command" || n%17 != 0 { // some of each kind
			return
		}
		var o recorded
		require.NoError(f, json.Unmarshal(line, &o))
		arg, err := hex.DecodeString(o.Arg)
		require.NoError(f, err)
		f.Add(o.bins(f), o.Code, byte(0), arg)
	})
	for _, c := range textCases {
		f.Add(storedRecord(f, map[string]value{"b": unpacked(pack(c.text)), "keep": textValue("é")}), textCode(c.request), byte(0), pack(c.request))
	}
	f.Fuzz(func(t *testing.T, before []byte, code, particle byte, arg []byte) {
		ops := []Op{
			{Code: code, Name: "b", Particle: particle, Value: arg},
			{Code: code, Name: "keep", Particle: particle, Value: arg},
			{Code: OpRead},
		}
		if !tidy(before) {
			return
		}
		next, results, end := Apply(before, ops, Env{NowMS: 5})
		again, repeated, endAgain := Apply(before, ops, Env{NowMS: 5})
		require.Equal(t, end, endAgain)
		require.Equal(t, next, again)
		require.Equal(t, results, repeated)
		require.True(t, tidy(next), "%x", next)
		require.LessOrEqual(t, len(next), MaxBytes)
	})
}

// tidy tells whether a stored record holds what could have been written to it.
func tidy(stored []byte) bool {
	var r record
	if !r.decode(stored) {
		return false
	}
	for _, b := range r.bins {
		v, code := new(scope).checked(b.value)
		if code != OK || b.particle == ParticleNone || !bytes.Equal(v.data, b.data) {
			return false
		}
	}
	return true
}

// FuzzFilter gives a filter any bytes.
func FuzzFilter(f *testing.F) {
	var record []byte
	eachVector(f, func(kind string, line []byte) {
		if kind != "exp" {
			return
		}
		var o recorded
		require.NoError(f, json.Unmarshal(line, &o))
		arg, err := hex.DecodeString(o.Arg)
		require.NoError(f, err)
		h := next(arg)
		expression, _ := cut(arg[h.size:])
		record = o.bins(f)
		f.Add(record, expression)
	})
	f.Fuzz(func(t *testing.T, stored, expression []byte) {
		filter, code := NewFilter(expression)
		if code != OK {
			return
		}
		env := Env{NowMS: 7, UpdatedMS: 5, Set: "s", Digest: make([]byte, 20), Key: []byte{3, 'k'}}
		require.Equal(t, filter.Match(stored, env), filter.Match(stored, env))
	})
}
