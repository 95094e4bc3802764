package bins

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMalformedValuesAreNotWritten(t *testing.T) {
	place := func(text string) value { return geoText([]byte(text)) }
	for want, values := range map[uint8][]value{
		Parameter: {
			{ParticleInteger, make([]byte, 7)}, {ParticleFloat, make([]byte, 4)}, {ParticleBool, nil}, {ParticleBool, []byte{2}},
			{ParticleList, nil}, {ParticleList, pack(pairs{})}, {ParticleMap, pack(1)}, {ParticleGeo, []byte{0, 0}}, {5, nil}, {255, nil},
		},
		GeoInvalid: {
			{ParticleGeo, []byte{0, 0xff, 0xff}}, place(`{`), place(`{"type":"LineString","coordinates":[[0,0],[1,1]]}`),
			place(`{"type":"Point","coordinates":[181,0]}`), place(`{"type":"AeroCircle","coordinates":[[0,0],-1]}`),
			place(`{"type":"Polygon","coordinates":[[[0,0],[0,91],[1,1],[0,0]]]}`), place(`{"type":"MultiPolygon","coordinates":[]}`),
		},
	} {
		for _, v := range values {
			for _, op := range []byte{OpWrite, OpAdd} {
				_, _, code := attempt(t, nil, Op{Code: op, Name: "b", Particle: v.particle, Value: v.data})
				require.Equal(t, want, code, "%d %q", v.particle, v.data)
			}
		}
	}
}

// Bins are found in another way once there are more than few, which can change within a request.
func TestBinsAgainstAMap(t *testing.T) {
	d, want := newDice(12), map[string]value{}
	var stored []byte
	for range 50 {
		var ops []Op
		var reads []Result
		for i := range 60 {
			op := Op{Code: OpWrite, Name: fmt.Sprint(d.IntN(2 * few))}
			switch n := d.IntN(100); {
			case n == 0:
				op.Code = OpDeleteAll
				clear(want)
			case n < 25:
				delete(want, op.Name)
			case n < 50:
				if op.Code = OpRead; want[op.Name].data != nil {
					reads = append(reads, Result{i, op.Name, ParticleString, want[op.Name].data})
				}
			default:
				op.Code, op.Particle, op.Value = OpPrepend, ParticleString, bytes.Repeat([]byte{byte(n)}, n)
				want[op.Name] = textValue(string(op.Value) + string(want[op.Name].data))
			}
			ops = append(ops, op)
		}
		next, results, code := Apply(stored, ops, Env{})
		require.Equal(t, OK, code)
		require.Equal(t, reads, results)
		require.Equal(t, want, binsOf(t, next))
		stored = next
	}
}

func TestRecordsOfOtherClusters(t *testing.T) {
	with := func(particle byte, data []byte) []byte {
		return append(binary.AppendUvarint([]byte{formatVersion, 1, 'b', particle}, uint64(len(data))), data...)
	}
	deepest, _ := do(t, value{}, OpCDTModify, inPath, times(maxDepth, stepList|0x40, 0), list(1, nested(maxDepth, 0)))
	require.True(t, Valid(with(ParticleList, deepest.data)), "what clients can make must be taken")
	for name, b := range map[string][]byte{
		"nothing":                     nil,
		"deeper":                      with(ParticleList, pack(list(deepest))),
		"too large":                   with(ParticleBytes, make([]byte, LargestBytes)),
		"half a list":                 with(ParticleList, []byte{0x92, 0x91, 1}),
		"a number as a list":          with(ParticleList, pack(1)),
		"bytes behind a map":          with(ParticleMap, []byte{0x80, 1}),
		"a short number":              with(ParticleInteger, []byte{1}),
		"a good bin behind a bad one": append(with(ParticleList, nil), with(ParticleList, pack(list()))[1:]...),
	} {
		require.False(t, Valid(b), name)
	}
}

func TestDamagedFramingOfARecord(t *testing.T) {
	for name, b := range map[string]string{
		"another format":          "\x02\x01b\x03\x01x",
		"a length without an end": "\x01\x01b\x03\x80",
		"a length beyond 64 bits": "\x01\x01b\x03" + strings.Repeat("\xff", 10) + "\x01",
		"a bin without a type":    "\x01\x01b\x00\x00",
		"a type in a gap":         "\x01\x01b\x05\x00",
		"a type behind the last":  "\x01\x01b\x18\x00",
		"half a head of GeoJSON":  "\x01\x01b\x17\x02\x00\x00",
	} {
		require.False(t, Valid([]byte(b)), name)
		require.Equal(t, ServerError, codeOf([]byte(b), Op{Code: OpRead}), name)
	}
}
