package udf

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
)

func returned(t *testing.T, r *Record, body string) Value {
	t.Helper()
	out, err := callOf(body).Apply(r)
	require.NoError(t, err, body)
	return out.Result
}

func jsonOf(t *testing.T, v any) Value {
	b, err := json.Marshal(v)
	require.NoError(t, err)
	return value(t, string(b))
}

func TestListsAgainstModel(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		script, model := "local l = list()", []any{}
		grow := func(n int) { model = append(model, make([]any, max(n-len(model), 0))...) }
		for v := range 10 {
			i, step := 1+random.IntN(len(model)+2), ""
			switch within := min(i, len(model)); random.IntN(8) {
			case 0:
				step, model = "list.append(l, v)", append(model, v)
			case 1, 2:
				grow(i - 1)
				step, model = "list.insert(l, i, v)", slices.Insert(model, i-1, any(v))
			case 3:
				grow(i)
				step, model[i-1] = "l[i] = v", v
			case 4:
				step, model = "list.remove(l, i)", slices.Delete(model, min(i-1, within), within)
			case 5:
				step, model = "list.trim(l, i)", model[:min(i-1, within)]
			case 6:
				step, model = "list.concat(l, l)", append(model, model...)
			case 7:
				step, model = "l = list.merge(list.drop(l, i), list.take(l, i))", append(model[within:], model[:within]...)
			}
			script += fmt.Sprintf("\ni, v = %d, %d %s", i, v, step)
		}
		require.Equal(t, jsonOf(t, model).String(), returned(t, &Record{}, script+" return l").String(), script)
	}
}

// MessagePack changes its form at these sizes.
func TestValuesSurviveAScript(t *testing.T) {
	all := []any{true, false, 1.5, -1e300, []any{nil, []any{}, map[string]any{"a": nil}}, int64(math.MinInt64), int64(math.MaxInt64)}
	for _, bits := range []int{5, 7, 8, 15, 16, 31, 32} {
		all = append(all, 1<<bits-1, 1<<bits, -1<<bits, -1<<bits-1)
	}
	for _, n := range []int{0, 15, 16, 30, 31, 254, 255, 65534, 65535} {
		m := map[string]int{}
		for i := range min(n, 20) {
			m[fmt.Sprint(i)] = i
		}
		all = append(all, strings.Repeat("x", n), make([]int, min(n, 300)), m)
	}
	for _, v := range append(all, all) {
		want := jsonOf(t, v)
		require.Equal(t, want, returned(t, &Record{Bins: []Bin{{"v", want}}}, "return r.v"))
	}
}

func TestIntegersInBytes(t *testing.T) {
	for _, n := range []int64{0, 127, 128, -1, math.MinInt16, math.MaxInt64} {
		for form, want := range map[string][]byte{
			"int16": binary.BigEndian.AppendUint16(nil, uint16(n)), "int32_le": binary.LittleEndian.AppendUint32(nil, uint32(n)),
			"int64_be": binary.BigEndian.AppendUint64(nil, uint64(n)), "var_int": binary.AppendUvarint(nil, uint64(n)),
		} {
			script := fmt.Sprintf("local b = bytes() bytes.set_%[1]s(b, 2, %[2]d) bytes.append_%[1]s(b, (bytes.get_%[1]s(b, 2))) return b", form, n)
			require.Equal(t, slices.Concat([]byte{0}, want, want), returned(t, &Record{}, script).Data, script)
		}
	}
}

func TestMapsAgainstModel(t *testing.T) {
	keys := []string{`-1`, `2`, `10`, `""`, `"10"`, `"2"`, `"b"`, `blob("2")`} // in the order of the protocol
	random := rand.New(rand.NewPCG(7, 8))
	for range 100 {
		script, model := "local function blob(s) local b = bytes() bytes.append_string(b, s) return b end local m = map()", map[int]int{}
		for v := 1; v < 15; v++ {
			k, step := random.IntN(len(keys)), ""
			switch random.IntN(6) {
			case 0:
				step, model[k] = "m[k] = v", v
			case 1:
				step, model[k] = "map.remove(m, k)", 0
			case 2:
				step, model[k] = "m = map.merge(m, map{[k] = v})", v
			case 3:
				step, model[k] = "m = map.merge(m, map{[k] = v}, function(a, b) return 2 * a + b end)", 2*model[k]+v
			case 4:
				step, model[k] = "m = map.diff(m, map{[k] = v})", v*(1-min(model[k], 1))
			case 5:
				step = "map.clone(m)[k] = v"
			}
			script += fmt.Sprintf("\nk, v = %s, %d %s", keys[k], v, step)
		}
		want := []int{}
		for k := range keys {
			if model[k] != 0 {
				want = append(want, model[k])
			}
		}
		script += " local l = list() for k, v in map.pairs(m) do assert(m[k] == v) list.append(l, v) end assert(#m == #l) return l"
		require.Equal(t, jsonOf(t, want).String(), returned(t, &Record{}, script).String(), script)
	}
}

func TestBytesAgainstModel(t *testing.T) {
	random := rand.New(rand.NewPCG(9, 10))
	for range 100 {
		script, model := "local b = bytes()", []byte{}
		put := func(at int, data ...byte) {
			model = append(model, make([]byte, max(at+len(data)-len(model), 0))...)
			copy(model[at:], data)
		}
		for v := range byte(8) {
			at := random.IntN(len(model) + 3)
			switch random.IntN(5) {
			case 0:
				script += fmt.Sprintf(" b[%d] = %d", at+1, 250-v)
				put(at, 250-v)
			case 1:
				script += fmt.Sprintf(" bytes.set_string(b, %d, 'xyz')", at+1)
				put(at, 'x', 'y', 'z')
			case 2:
				script += fmt.Sprintf(" bytes.set_size(b, %d)", at)
				put(at)
				model = model[:at]
			case 3:
				script += fmt.Sprintf(" bytes.append_bytes(b, b, %d)", at)
				model = append(model, model[:min(at, len(model))]...)
			case 4:
				script += fmt.Sprintf(" b = bytes.get_bytes(b, %d, 4)", at+1)
				model = model[min(at, len(model)):min(at+4, len(model))]
			}
		}
		script += " assert(not (b[0] or b[#b + 1] or bytes.get_int16(b, #b) or bytes.set_byte(b, 0, 1))) return b"
		require.Equal(t, string(model), string(returned(t, &Record{}, script).Data), script)
	}
}

func TestOrderedCollectionsStayOrdered(t *testing.T) {
	r := &Record{Bins: []Bin{
		{"l", Value{bins.ParticleList, []byte("\x93\xc7\x00\x01\x01\x03")}},
		{"m", Value{bins.ParticleMap, []byte("\x82\xc7\x00\x01\xc0\xa2\x03b\x01")}},
	}}
	assert.Equal(t, "\x94\xc7\x00\x01\x01\x02\x03", string(returned(t, r, "list.append(r.l, #r.l) return r.l").Data))
	assert.Equal(t, "\x84\xc7\x00\x01\xc0\x07\x01\xa2\x03a\x03\xa2\x03b\x01", string(returned(t, r, "r.m[7] = #r.m r.m.a = 3 return r.m").Data))
}

func TestOpaqueValuesKeepTheirType(t *testing.T) {
	const point = `{"type":"Point","coordinates":[1,2]}`
	place := Value{bins.ParticleGeo, []byte("\x00\x00\x00" + point)}
	for _, v := range []Value{{bins.ParticleBytes, []byte{0xff}}, {bins.ParticleJava, []byte{1}}, {bins.ParticleErlang, []byte{2}}, place} {
		assert.Equal(t, v, returned(t, &Record{Bins: []Bin{{"v", v}}}, "return r.v"))
	}
	assert.Equal(t, place, returned(t, &Record{}, "return geojson('"+point+"')"))
	assert.Equal(t, point, string(returned(t, &Record{Bins: []Bin{{"v", place}}}, "return tostring(r.v)").Data))
}

// Clients read an integer as eight bytes, and a list as MessagePack, without looking.
func TestBytesCannotPoseAsOtherTypes(t *testing.T) {
	for _, particle := range []byte{bins.ParticleInteger, bins.ParticleFloat, bins.ParticleBool, bins.ParticleMap, bins.ParticleList} {
		out, err := callOf(fmt.Sprintf("local b = bytes() bytes.append_string(b, 'abc') bytes.set_type(b, %d) return b", particle)).Apply(&Record{})
		assert.True(t, err != nil || out.Result.Particle != particle, particle)
	}
}

func TestDeepestValue(t *testing.T) {
	const nest = "local v = 1 for _ = 1, %d do v = list{v} end return v"
	require.Equal(t, strings.Repeat("\x91", 64)+"\x01", string(returned(t, &Record{}, fmt.Sprintf(nest, 64)).Data))
	_, err := callOf(fmt.Sprintf(nest, 65)).Apply(&Record{})
	require.ErrorContains(t, err, "nested too deeply")
}

// Lua takes nil for an absent entry and false for a failed test, and compares userdata by identity.
// None of that may show in the collections.
func TestCollectionsWhereLuaHasOtherHabits(t *testing.T) {
	for name, tc := range map[string]struct{ body, want string }{
		"nil is a value of a map":   {`local m = map() m.a = nil return {#m, map.clone(m)}`, `[1,{"a":null}]`},
		"false is merged":           {`return map.merge(map{a = false}, map{a = true}, function(x) return x end)`, `{"a":false}`},
		"false is no difference":    {`return map.diff(map{a = false}, map{a = true})`, `{}`},
		"false is a value of a bin": {`r.b = false return r`, `{"b":false}`},
		"whole float as a key":      {`local m = map() m[2.0] = 1 m[2] = 5 return {#m, m[2.0]}`, `[1,5]`},
		"equal bytes are one key":   {`local m = map() m[bytes()] = 1 m[bytes()] = 2 m[""] = 3 return {#m, m[bytes()]}`, `[2,2]`},
		"length is no element":      {`return type(list{7}.n)`, `"nil"`},
		"names of hidden fields":    {`local m = map{n = 7, keys = 8, order = 9} return {#m, m}`, `[3,{"keys":8,"n":7,"order":9}]`},
		"list is joined to itself":  {`local l = list{1, 2} list.concat(l, l) return l`, `[1,2,1,2]`},
		"removal during iteration":  {`local m, s = map{a = 1, b = 2, c = 3}, "" for k in map.keys(m) do s = s .. k map.remove(m, "b") end return s`, `"ac"`},
	} {
		assert.Equal(t, tc.want, returned(t, &Record{}, tc.body).String(), name)
	}
}
