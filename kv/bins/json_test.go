package bins

import (
	"encoding/binary"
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
