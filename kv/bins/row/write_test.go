package row

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
)

// The protocol fixes the order of the checks, and clients act on the code: they retry after a wrong
// generation, but not after a filter. This request has every fault, and loses one at a time.
func TestFirstFailedCheckDecidesTheCode(t *testing.T) {
	w := kv.Operate{
		IfVersion:  new(uint64(29)),
		Mode:       kv.MustNotExist | kv.GenerationEqual,
		Generation: 4,
		Set:        []byte("other"),
		Filter:     []byte(never),
		UserKey:    []byte("\x03bob"),
		TTL:        7,
		Ops:        []byte(readA + appendBytesToA),
	}
	for _, fault := range []struct {
		name string
		code uint8
		mend func()
	}{
		{"version", Outdated, func() { w.IfVersion = nil }},
		{"create only", RecordExists, func() { w.Mode &^= kv.MustNotExist }},
		{"generation", Generation, func() { w.Generation = 5 }},
		{"set", bins.Parameter, func() { w.Set = []byte("set") }},
		{"filter", FilteredOut, func() { w.Filter = nil }},
		{"user key", KeyMismatch, func() { w.UserKey = nil }},
		{"operation", bins.BinType, func() { w.Ops = []byte(writeB) }},
	} {
		_, out := write(t, w, existing(5), now)
		require.Equal(t, kv.Operated{Code: fault.code, Generation: 5, Expire: nowSec + 50}, out, fault.name)
		fault.mend()
	}
	_, out := write(t, w, existing(5), now)
	require.Equal(t, kv.Operated{Generation: 6, Expire: nowSec + 7}, out)
}

// A missing record is reported as missing, not as one with the wrong generation.
func TestAbsenceComesBeforeTheGeneration(t *testing.T) {
	for name, w := range map[string]kv.Operate{
		"update only": {Mode: kv.GenerationEqual | kv.MustExist, Generation: 5},
		"touch":       {Mode: kv.GenerationEqual, Generation: 5, Ops: []byte(touch)},
	} {
		_, out := write(t, w, nil, now)
		require.Equal(t, kv.Operated{Code: bins.NotFound}, out, name)
	}
}

// Clients take a generation of 0 in the answer to mean that the record is gone.
func TestRemovedRecordHasNoGenerationOrExpiry(t *testing.T) {
	for name, w := range map[string]kv.Operate{
		"delete":   {Mode: kv.RemoveRecord},
		"last bin": {Ops: []byte(removeA), TTL: 7},
	} {
		after, out := write(t, w, existing(5), now)
		require.Equal(t, After{Remove: true}, after, name)
		require.Zero(t, out, name)
	}
}

// Sending the key is a choice of each request, so a record can get it long after its creation.
func TestRecordWithoutAKeyAdoptsTheFirstThatIsSent(t *testing.T) {
	created, _ := write(t, kv.Operate{}, nil, now)
	before := &kv.Record{Value: created.Row.AppendTo(nil)}

	after, _ := write(t, kv.Operate{UserKey: []byte("\x03bob")}, before, now)
	require.Equal(t, "\x03bob", string(after.Row.UserKey))
}

// A replace starts without bins, but its filter is about the record that it would replace.
func TestFilterOfAReplaceSeesTheOldBins(t *testing.T) {
	const aIsText = "\x93\x01\x92\x52\xa1a\x03"
	after, _ := write(t, kv.Operate{Mode: kv.ReplaceBins, Filter: []byte(aIsText)}, existing(5), now)
	require.Equal(t, onlyB, string(after.Row.Bins))
}

// Expressions among the operations see the metadata from before the write. A new record has only
// what the request says of it.
func TestMetadataDuringAWrite(t *testing.T) {
	for _, c := range []struct {
		name       string
		expression string
		before     *kv.Record
		want       string
	}{
		{"set of a new record", "\x91\x46", nil, `"set"`},
		{"key of a new record", "\x92\x50\x03", nil, `"ann"`},
		{"TTL of a new record", "\x91\x45", nil, "-1"},
		{"TTL of an old record", "\x91\x45", existing(5), "50"},
	} {
		t.Run(c.name, func(t *testing.T) {
			op := "\x07\x00\x00\x01x\x91" + c.expression
			ops := append(binary.BigEndian.AppendUint32([]byte(writeB), uint32(len(op))), op...)

			_, out := write(t, kv.Operate{Ops: ops, TTL: 7, UserKey: []byte("\x03ann")}, c.before, now)
			require.Len(t, out.Results, 1)
			require.Equal(t, c.want, string(bins.AppendJSON(nil, out.Results[0].Particle, out.Results[0].Value)))
		})
	}
}

// An unfinished search must not pass for a filter that is false, or for a negated one that is true.
func TestWriteFailsWhenItsPatternsExceedTheMeter(t *testing.T) {
	const noMatch = "\x92\x12\x94\x07\x03\xa8[\x00-\U0010ffff]\xa1\x03"
	metered := now
	metered.Meter = new(bins.Meter)
	for writes := 0; !metered.Meter.Exceeded(); writes++ { // they share the meter, so that each is cheap
		require.Less(t, writes, 1000)
		_, out := write(t, kv.Operate{Filter: []byte(noMatch)}, existing(1), metered)
		require.Equal(t, map[bool]uint8{false: bins.OK, true: bins.Parameter}[metered.Meter.Exceeded()], out.Code)
	}
}
