package kv

import (
	"bytes"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
)

// sampleBatch returns an update of the given number of records of one hash key.
func sampleBatch(t testing.TB, records int) *Batch {
	filter, err := expr.ParseFilter("n = 1")
	require.NoError(t, err)
	update, err := expr.ParseUpdate("n = 2")
	require.NoError(t, err)
	b := &Batch{Filter: filter.Encoded(), Update: update.Encoded(), MaxValue: 9}
	for i := range records {
		b.Keys = append(b.Keys, key.AppendStored(nil, []byte("h"), []byte(strconv.Itoa(i))))
	}
	slices.SortFunc(b.Keys, bytes.Compare)
	return b
}

// writesOfKinds22To24 returns the writes with their encodings.
func writesOfKinds22To24(t testing.TB) map[Write]string {
	const digest = "\x00\x01hash of twenty bytes"
	block := func(b []byte) string { return be32(byte(len(b))) + string(b) }
	update, removal := sampleBatch(t, 2), sampleBatch(t, 1)
	removal.Update, removal.MaxValue = []byte{}, 0
	first, second := block(update.Keys[0]), block(update.Keys[1])
	named := sampleBatch(t, 1)
	named.IDs = []WriteID{{Sender: 1, Sequence: 2, Fingerprint: 3}}
	ids := be32(0) + "\x03" + be32(0) + be32(1) + be32(0) + be32(2) + be32(0) + be32(3)
	edit := &Edit{HashKey: []byte("h"), Ops: []byte("\x25\x00\x00\x00\x00"), MaxValue: 9, Lazy: true, Whole: true}
	durable := Operate{Key: []byte(digest), Mode: RemoveRecord, Ops: []byte{}, Durable: true}
	large := durable
	large.MaxRecord = bins.LargestBytes
	return map[Write]string{
		update:   "\x16" + block(update.Filter) + block(update.Update) + be32(9) + first + second,
		removal:  "\x16" + block(update.Filter) + be32(0) + be32(0) + first,
		named:    "\x16" + block(update.Filter) + block(update.Update) + be32(9) + first + ids,
		edit:     "\x17" + be32(9) + be32(1) + "h\x25\x00\x00\x00\x00",
		&durable: "\x18\x10\x08\x00\x16" + digest,
		&large:   "\x18\x14\x00\x80\x00\x00\x08\x00\x16" + digest,
	}
}

func TestLayoutsOfKinds22To24(t *testing.T) {
	for w, encoded := range writesOfKinds22To24(t) {
		require.Equal(t, encoded, string(w.AppendTo(nil)))
		require.Equal(t, len(encoded), w.Size())
		got, err := new(Decoder).Decode([]byte(encoded))
		require.NoError(t, err)
		require.Equal(t, w, got)
	}
	require.Equal(t, 1024, MaxBatchRecords)
}

func FuzzKinds22To24(f *testing.F) {
	for _, encoded := range writesOfKinds22To24(f) {
		f.Add([]byte(encoded))
		f.Add([]byte(encoded[:len(encoded)-1]))
		f.Add([]byte("\x18" + encoded))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		w, err := new(Decoder).Decode(b)
		require.Equal(t, err, Check(b))
		if err == nil {
			require.True(t, w.Valid())
			require.Equal(t, b, w.AppendTo(nil))
		}
	})
}

func TestInvalidBatches(t *testing.T) {
	require.NoError(t, Check(sampleBatch(t, MaxBatchRecords).AppendTo(nil)))
	for name, spoil := range map[string]func(*Batch){
		"no keys":             func(b *Batch) { b.Keys = nil },
		"too many keys":       func(b *Batch) { *b = *sampleBatch(t, MaxBatchRecords+1) },
		"descending keys":     func(b *Batch) { slices.Reverse(b.Keys) },
		"a repeated key":      func(b *Batch) { b.Keys[1] = b.Keys[0] },
		"a malformed key":     func(b *Batch) { b.Keys[0] = []byte{0} },
		"a key's wrong slot":  func(b *Batch) { b.Keys = [][]byte{append([]byte{^b.Keys[0][0]}, b.Keys[0][1:]...)} },
		"no filter":           func(b *Batch) { b.Filter = nil },
		"a malformed update":  func(b *Batch) { b.Update = b.Filter },
		"a limit on a delete": func(b *Batch) { b.Update = nil },
		"too few IDs":         func(b *Batch) { b.IDs = []WriteID{NamedID("a", 1)} },
		"too many IDs":        func(b *Batch) { b.IDs = slices.Repeat([]WriteID{NamedID("a", 1)}, 3) },
		"an unnamed ID":       func(b *Batch) { b.IDs = []WriteID{NamedID("a", 1), {LifeSec: 1}} },
	} {
		b := sampleBatch(t, 2)
		spoil(b)
		require.False(t, b.Valid(), name)
		require.ErrorIs(t, Check(b.AppendTo(nil)), ErrMalformed, name)
	}
}

func TestATransactionStepCannotBeMarkedDurable(t *testing.T) {
	stored := []byte("\x00\x01hash of twenty bytes")
	s := &TxnStep{Do: TxnWrite, Key: stored, Write: Operate{Key: stored, Mode: RemoveRecord, Durable: true}}
	require.False(t, s.Valid())
	require.ErrorIs(t, Check(s.AppendTo(nil)), ErrMalformed)
}

func TestBatchResults(t *testing.T) {
	failed := func(results string) Outcome { return Outcome{Status: Invalid, Results: []byte(results)} }
	for _, c := range []struct {
		Outcome
		result BatchResult
		fault  object.Fault
	}{
		{Outcome{}, 0, object.None},
		{Outcome{Status: Unmet}, 1, object.None},
		{failed("\x05"), 7, object.TooLarge},
		{failed("\x43"), 69, PatchFault(expr.NotNumber)},
		{Outcome{Refusal: ErrIDTaken}, 255, object.None},
		{failed(""), 8, object.TooMuch},
		{failed("index entries"), 8, object.TooMuch},
	} {
		require.Equal(t, c.result, BatchResultOf(&c.Outcome))
		require.Equal(t, c.fault, c.result.Fault())
	}
}
