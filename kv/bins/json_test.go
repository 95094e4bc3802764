package bins

import (
	"encoding/binary"
	"encoding/json"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestJSON: what is written can be read again, and gives the same value.
func TestJSON(t *testing.T) {
	u64 := func(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
	list := appendTyped(appendInteger(appendHead(nil, kindList, 2, ordered), -5), ParticleString, []byte("a"))
	object := appendFloat(appendTyped(appendHead(nil, kindMap, 1, 0), ParticleString, []byte("k")), 2)
	pairs := append(appendInteger(appendHead(nil, kindMap, 1, ordered), 7), 0xc0)
	marked := appendInteger(appendTyped(appendHead(nil, kindMap, 1, 0), ParticleString, []byte("b64")), 1)
	for _, c := range []struct {
		particle byte
		data     []byte
		want     string
	}{
		{ParticleInteger, u64(math.MaxUint64), `-1`},
		{ParticleFloat, u64(math.Float64bits(3)), `3.0`},
		{ParticleFloat, u64(math.Float64bits(math.Inf(-1))), `{"float":"-Inf"}`},
		{ParticleString, []byte("<é>\n"), `"<é>\n"`},
		{ParticleString, []byte{0xff}, `{"b64":"/w==","type":3}`},
		{ParticleBytes, []byte{1, 2}, `{"b64":"AQI="}`},
		{9, []byte{1, 2}, `{"b64":"AQI=","type":9}`},
		{ParticleBool, []byte{1}, `true`},
		{ParticleGeo, append(make([]byte, geoHead), `{"type":"Point"}`...), `{"geo":"{\"type\":\"Point\"}"}`},
		{ParticleHLL, []byte{1}, `{"hll":"AQ=="}`},
		{ParticleList, list, `{"list":[-5,"a"],"flags":1}`},
		{ParticleMap, object, `{"k":2.0}`},
		{ParticleMap, pairs, `{"map":[[7,null]],"flags":1}`},
		{ParticleMap, marked, `{"map":[["b64",1]]}`},
	} {
		got := AppendJSON(nil, c.particle, c.data)
		require.Equal(t, c.want, string(got))
		particle, data, err := ParseJSON(got)
		require.NoError(t, err)
		require.Equal(t, c.particle, particle, c.want)
		require.Equal(t, c.data, data, c.want)
	}
	for _, bad := range []string{``, `{"b64":1}`, `{"map":[1]}`, `99999999999999999999`, `[`, `1 Main Street`, `2026-12-25`, `[1]]`, `{"list":"AQ=="}`} {
		_, _, err := ParseJSON([]byte(bad))
		require.ErrorIs(t, err, ErrJSON, bad)
	}
	require.Equal(t, `{"b64":"/w==","type":20}`, string(AppendJSON(nil, ParticleList, []byte{0xff})))
}

// An export that is imported again gives the same bytes.
func TestJSONOfRandomValues(t *testing.T) {
	d := newDice(13)
	for range 500 {
		v := listOf(d.argument('l'), d.argument('m'), d.argument('t'), d.argument('k'), pairs{"a", d.value(2), "b", 1e21})
		text := AppendJSON(nil, v.particle, v.data)
		particle, data, err := ParseJSON(text)
		require.NoError(t, err, "%s", text)
		require.Equal(t, v, value{particle, data}, "%s", text)
	}
}

// Tools show whatever a server has sent.
func FuzzAppendJSON(f *testing.F) {
	for _, v := range []any{list(wildcard), list(plain("x")), pairs{nil, 1}, nested(maxJSONDepth+1, 1), raw("\x92\x01"), 1} {
		for _, particle := range []byte{ParticleList, ParticleInteger, ParticleGeo, 99} {
			f.Add(particle, pack(v))
		}
	}
	f.Fuzz(func(t *testing.T, particle byte, data []byte) {
		text := append(AppendJSON([]byte("["), particle, data), ']')
		require.True(t, json.Valid(text), "%s", text)
	})
}

func TestWhatHasNoFormInJSONIsShownAsBytes(t *testing.T) {
	for _, v := range []value{
		{ParticleMap, pack(1)}, {ParticleList, []byte{0x90, 1}}, {ParticleList, []byte{0x91, 0x91}},
		listOf(wildcard), listOf(nested(maxJSONDepth, 1)), {ParticleFloat, []byte{1}},
	} {
		var shown struct {
			B64  []byte
			Type byte
		}
		require.NoError(t, json.Unmarshal(AppendJSON(nil, v.particle, v.data), &shown))
		require.Equal(t, v, value{shown.Type, shown.B64})
	}
}

func TestJSONOfOddKeysAndNumbers(t *testing.T) {
	for text, v := range map[string]value{
		`{"float":"NaN"}`:                       float(math.NaN()),
		`-0.0`:                                  float(math.Copysign(0, -1)),
		`{"map":[[{"b64":"/w==","type":3},1]]}`: alone(pairs{"\xff", 1}),
	} {
		require.Equal(t, text, string(AppendJSON(nil, v.particle, v.data)))
		particle, data, err := ParseJSON([]byte(text))
		require.NoError(t, err)
		require.Equal(t, v, value{particle, data})
	}
}

func TestTaggedJSONNeedsTheRightContent(t *testing.T) {
	for _, text := range []string{`{"map":"x"}`, `{"geo":[]}`, `{"float":"x"}`, `{"hll":"!"}`, `{"b64":"","type":1}`, `{"b64":"","type":24}`} {
		_, _, err := ParseJSON([]byte("[" + text + "]"))
		require.ErrorIs(t, err, ErrJSON, text)
	}
}

// An ordinary object may happen to have a member called "list" or "geo". Taking it for a tagged
// value would silently drop its other members.
func TestTaggedJSONLosesNoMember(t *testing.T) {
	for text, member := range map[string]string{
		`{"list":[1,2],"owner":"ann"}`: "owner",
		`{"geo":"EU","map":[]}`:        "map",
		`{"hll":"AQ==","type":4}`:      "type",
		`{"b64":"AQ==","flags":1}`:     "flags",
		`{"b64":"AQ==","type":"text"}`: "type",
		`{"list":[],"flags":256}`:      "flags",
	} {
		_, _, err := ParseJSON([]byte(text))
		require.ErrorIs(t, err, ErrJSON, text)
		require.ErrorContains(t, err, `with "`+member)
	}
}
