package row

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
)

const (
	storedKey = "\x00\x10a digest of 20 bytes"
	nowSec    = 1000
)

var now = Now{MS: (key.EpochUnix + nowSec) * 1000, Sec: nowSec}

// Operations as the protocol has them.
const (
	writeB         = "\x00\x00\x00\x06\x02\x03\x00\x01bv"
	removeA        = "\x00\x00\x00\x05\x02\x00\x00\x01a"
	readA          = "\x00\x00\x00\x05\x01\x00\x00\x01a"
	appendBytesToA = "\x00\x00\x00\x06\x09\x04\x00\x01av" // fails, since it has text
	touch          = "\x00\x00\x00\x04\x0b\x00\x00\x00"
)

// Stored bins, and filters.
const (
	onlyA, onlyB, both = "\x01\x01a\x03\x01v", "\x01\x01b\x03\x01v", "\x01\x01a\x03\x01v\x01b\x03\x01v"
	never, always      = "\xc2", "\xc3"
)

func existing(generation uint16) *kv.Record {
	r := Row{Generation: generation, Set: []byte("set"), UserKey: []byte("\x03ann"), Bins: []byte(onlyA)}
	return &kv.Record{Value: r.AppendTo(nil), Expire: nowSec + 50, Version: 30, WriteTimeMS: now.MS - 7}
}

// write fills in what a request leaves out: the key, the set, and a write of the bin b.
func write(t *testing.T, w kv.Operate, before *kv.Record, now Now) (After, kv.Operated) {
	if w.Key = []byte(storedKey); w.Set == nil {
		w.Set = []byte("set")
	}
	if w.Ops == nil && w.Mode&kv.RemoveRecord == 0 {
		w.Ops = []byte(writeB)
	}
	require.True(t, w.Valid())
	after, out, err := Write(&w, before, now)
	require.NoError(t, err)
	require.Equal(t, out.Code != bins.OK, after.Keep)
	return after, out
}

func TestConditionsOfAWrite(t *testing.T) {
	for name, c := range map[string]struct {
		w               kv.Operate
		present, absent uint8
	}{
		"update only":       {kv.Operate{Mode: kv.MustExist}, bins.OK, bins.NotFound},
		"create only":       {kv.Operate{Mode: kv.MustNotExist}, RecordExists, bins.OK},
		"delete":            {kv.Operate{Mode: kv.RemoveRecord}, bins.OK, bins.NotFound},
		"touch":             {kv.Operate{Ops: []byte(writeB + touch)}, bins.OK, bins.NotFound},
		"its generation":    {kv.Operate{Mode: kv.GenerationEqual, Generation: 5}, bins.OK, Generation},
		"generation 0":      {kv.Operate{Mode: kv.GenerationEqual}, Generation, bins.OK},
		"greater":           {kv.Operate{Mode: kv.GenerationGreater, Generation: 6}, bins.OK, bins.OK},
		"not greater":       {kv.Operate{Mode: kv.GenerationGreater, Generation: 5}, Generation, bins.OK},
		"stale delete":      {kv.Operate{Mode: kv.RemoveRecord | kv.GenerationEqual, Generation: 4}, Generation, bins.NotFound},
		"its version":       {kv.Operate{IfVersion: new(uint64(30))}, bins.OK, Outdated},
		"version 0":         {kv.Operate{IfVersion: new(uint64(0))}, Outdated, bins.OK},
		"its key":           {kv.Operate{UserKey: []byte("\x03ann")}, bins.OK, bins.OK},
		"another key":       {kv.Operate{UserKey: []byte("\x04ann")}, KeyMismatch, bins.OK},
		"true filter":       {kv.Operate{Filter: []byte(always)}, bins.OK, bins.OK},
		"false filter":      {kv.Operate{Filter: []byte(never)}, FilteredOut, bins.OK},
		"broken filter":     {kv.Operate{Filter: []byte{0x91}}, FilteredOut, bins.OK},
		"filtered delete":   {kv.Operate{Mode: kv.RemoveRecord, Filter: []byte(never)}, FilteredOut, bins.NotFound},
		"failing operation": {kv.Operate{Ops: []byte(writeB + readA + appendBytesToA)}, bins.BinType, bins.OK},
	} {
		_, out := write(t, c.w, existing(5), now)
		require.Equal(t, c.present, out.Code, name)
		require.Empty(t, out.Results, name)
		_, out = write(t, c.w, nil, now)
		require.Equal(t, c.absent, out.Code, name)
	}
}

// Rights go by the set that a request names, and the client chooses the digest. Not even a filter may
// learn anything of a record in another set.
func TestRecordOfAnotherSetIsOutOfReach(t *testing.T) {
	for _, set := range []string{"", "se", "sets"} {
		for _, w := range []kv.Operate{{}, {Mode: kv.RemoveRecord}, {Mode: kv.ReplaceBins}, {Filter: []byte(never)}} {
			w.Set = []byte(set)
			_, out := write(t, w, existing(5), now)
			require.Equal(t, bins.Parameter, out.Code)
		}
		out, err := Read(existing(5), &Request{Key: []byte(storedKey), Set: []byte(set), Ops: []bins.Op{{Code: bins.OpRead}}})
		require.NoError(t, err)
		require.Equal(t, bins.Parameter, out.Code)
		require.Empty(t, out.Results)
	}
}

func TestWhatAWriteLeaves(t *testing.T) {
	for i, c := range []struct {
		w          kv.Operate
		before     *kv.Record
		generation uint16
		key, bins  string
	}{
		{kv.Operate{UserKey: []byte("\x03bob")}, nil, 1, "\x03bob", onlyB},
		{kv.Operate{}, existing(5), 6, "\x03ann", both},
		{kv.Operate{}, existing(math.MaxUint16), 1, "\x03ann", both},
		{kv.Operate{Ops: []byte(touch)}, existing(5), 6, "\x03ann", onlyA},
		{kv.Operate{Mode: kv.ReplaceBins}, existing(5), 6, "\x03ann", onlyB},
		{kv.Operate{DropUserKey: true}, existing(5), 6, "", both},
		{kv.Operate{Mode: kv.SetGeneration, Generation: 2}, existing(5), 2, "\x03ann", both},
		{kv.Operate{Mode: kv.SetGeneration}, nil, 1, "", onlyB},
	} {
		after, out := write(t, c.w, c.before, now)
		got, err := Decode(after.Row.AppendTo(nil))
		require.NoError(t, err)
		require.Equal(t, Row{c.generation, []byte("set"), []byte(c.key), []byte(c.bins), false}, got, i)
		require.Equal(t, c.generation, out.Generation, i)
	}
	after, out := write(t, kv.Operate{Ops: []byte(readA + removeA)}, existing(5), now)
	require.True(t, after.Remove, "the record goes with its last bin")
	require.Equal(t, "v", string(out.Results[0].Value))
}

func TestExpiry(t *testing.T) {
	for _, c := range []struct{ ttl, ofTable, present, absent uint32 }{
		{10, 20, nowSec + 10, nowSec + 10},
		{kv.TTLDefault, 20, nowSec + 20, nowSec + 20},
		{kv.TTLDefault, 0, 0, 0},
		{kv.TTLNever, 20, 0, 0},
		{kv.TTLKeep, 20, nowSec + 50, nowSec + 20},
		{kv.TTLKeep, 0, nowSec + 50, 0},
		{kv.TTLKeep - 1, 0, math.MaxUint32, math.MaxUint32}, // not around into the past
	} {
		for before, want := range map[*kv.Record]uint32{existing(1): c.present, nil: c.absent} {
			after, out := write(t, kv.Operate{TTL: c.ttl}, before, Now{Sec: nowSec, DefaultTTL: c.ofTable})
			require.Equal(t, []uint32{want, want}, []uint32{after.Expire, out.Expire}, "%+v", c)
		}
	}
}

func TestTruncatedRecordLeavesNothingBehind(t *testing.T) {
	then := now
	then.Drops, _ = then.Drops.With([]byte("set"), now.MS, 31)
	w := kv.Operate{Mode: kv.MustNotExist, TTL: kv.TTLKeep, IfVersion: new(uint64(0))}
	after, _ := write(t, w, existing(5), then)
	require.Equal(t, After{Row: Row{Generation: 1, Set: []byte("set"), Bins: []byte(onlyB)}}, after)
}

// Sweeps read only the beginning of a value.
func TestDroppedByTheBeginningOfARow(t *testing.T) {
	r := Row{Set: make([]byte, 255), Bins: make([]byte, 100)}
	drops, _ := (*kv.Drops)(nil).With(r.Set, 10, 10)
	require.True(t, Dropped(drops, []byte(storedKey), r.AppendTo(nil)[:260], 9, 9))
	require.False(t, Dropped(drops, []byte(storedKey), existing(1).Value, 9, 9))
	require.False(t, Dropped(drops, []byte(storedKey), nil, 9, 9))
}

func TestReadsAndWritesSeeTheSameMetadata(t *testing.T) {
	for name, filter := range map[string]string{
		"7 ms since the update": "\x93\x01\x91\x43\x07",
		"50 s to live":          "\x93\x01\x91\x45\x32",
		"the set":               "\x93\x01\x91\x46\xa4\x03set",
		"the key":               "\x93\x01\x92\x50\x03\xa4\x03ann",
		"the digest modulo 256": "\x93\x01\x92\x40\xcd\x01\x00y",
	} {
		for text, want := range map[string]uint8{filter: bins.OK, "\x92\x12" + filter: FilteredOut} {
			_, out := write(t, kv.Operate{Filter: []byte(text)}, existing(5), now)
			require.Equal(t, want, out.Code, name)
			f, _ := bins.NewFilter([]byte(text))
			out, err := Read(existing(5), &Request{Key: []byte(storedKey), Set: []byte("set"), Filter: f, NowMS: now.MS})
			require.NoError(t, err)
			require.Equal(t, kv.Operated{Code: want, Generation: 5, Expire: nowSec + 50}, out, name)
		}
	}
}

func TestDamagedRows(t *testing.T) {
	const head = "\x01\x00\x05\x03set\x04\x03ann"
	require.Equal(t, head+onlyA, string(existing(5).Value))
	damaged := []string{"\x02" + head[1:], "\x01\x00\x05\x00" + strings.Repeat("\xff", 9) + "\x01"}
	for n := range len(head) {
		damaged = append(damaged, head[:n])
	}
	for _, b := range damaged {
		_, err := Read(&kv.Record{Value: []byte(b)}, &Request{})
		require.ErrorIs(t, err, ErrMalformed, "%q", b)
		_, _, err = Write(&kv.Operate{}, &kv.Record{Value: []byte(b)}, now)
		require.ErrorIs(t, err, ErrMalformed, "%q", b)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(existing(5).Value)
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := Decode(b); err == nil {
			again, err := Decode(r.AppendTo(nil))
			require.NoError(t, err)
			require.Equal(t, r, again)
		}
	})
}

// A read returns values only if every check and every operation has passed. Generation and expiry
// are returned in any case.
func TestRead(t *testing.T) {
	a := bins.Op{Code: bins.OpRead, Name: "a"}
	sizeOfA := bins.Op{Code: bins.OpCDTRead, Name: "a", Value: []byte("\x91\x10")}
	rejecting, _ := bins.NewFilter([]byte(never))
	for _, c := range []struct {
		name    string
		request Request
		code    uint8
		results []bins.Result
	}{
		{"header only", Request{}, bins.OK, nil},
		{"one bin", Request{Ops: []bins.Op{a}}, bins.OK, []bins.Result{{Name: "a", Particle: bins.ParticleString, Value: []byte("v")}}},
		{"failing operation", Request{Ops: []bins.Op{a, sizeOfA}}, bins.BinType, nil},
		{"filtered", Request{Ops: []bins.Op{a}, Filter: rejecting}, FilteredOut, nil},
		{"another key", Request{Ops: []bins.Op{a}, UserKey: []byte("\x03bob")}, KeyMismatch, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.request.Key, c.request.Set = []byte(storedKey), []byte("set")
			out, err := Read(existing(5), &c.request)
			require.NoError(t, err)
			require.Equal(t, kv.Operated{Code: c.code, Generation: 5, Expire: nowSec + 50, Results: c.results}, out)
		})
	}
}

// Reads ask Dropped, and writes judge for themselves. If the two differed, a write would revive the
// bins of a record that reads have reported as gone.
func TestReadsAndWritesAgreeOnTruncations(t *testing.T) {
	rec := existing(5)
	for _, c := range []struct {
		name              string
		beforeMS, version uint64
		slots             key.Slots
		gone              bool
	}{
		{"older record", rec.WriteTimeMS + 1, rec.Version + 1, key.AllSlots, true},
		{"same millisecond", rec.WriteTimeMS, rec.Version + 1, key.AllSlots, false},
		{"same version", rec.WriteTimeMS + 1, rec.Version, key.AllSlots, false},
		{"other slots", rec.WriteTimeMS + 1, rec.Version + 1, key.Slots{To: 0x10}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			then := now
			then.Drops, _ = then.Drops.WithForeign([]byte("set"), c.beforeMS, c.version, c.slots)

			require.Equal(t, c.gone, Dropped(then.Drops, []byte(storedKey), rec.Value, rec.Version, rec.WriteTimeMS))
			_, out := write(t, kv.Operate{Mode: kv.MustExist}, rec, then)
			require.Equal(t, c.gone, out.Code == bins.NotFound)
		})
	}
}
