package kv

import (
	"bytes"
	"errors"
	"math"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

var recordKey = key.AppendStored(nil, []byte("h"), []byte("s"))

// each has one write of every shape, and the bytes that are on disk.
var each = []struct {
	name    string
	write   Write
	encoded string
}{
	{"put", &Put{Key: recordKey, Value: []byte("v"), Expire: 7}, "\x01\x00\x00\x00\x07\x00\x00\x00\x06\x0c\xd1\x00\x01hsv"},
	{"put of nothing", &Put{Key: []byte{1, 2, 0, 0}, Value: []byte{}}, "\x01\x00\x00\x00\x00\x00\x00\x00\x04\x01\x02\x00\x00"},
	{"remove", &Remove{Key: recordKey}, "\x02\x0c\xd1\x00\x01hs"},
	{"add", &Add{Key: recordKey, Delta: -2, Expire: 7, KeepExpire: true}, "\x03\xff\xff\xff\xff\xff\xff\xff\xfe\x00\x00\x00\x07\x01\x0c\xd1\x00\x01hs"},
	{
		"mutate", &Mutate{HashKey: []byte("h"), Mutations: []Mutation{
			{Kind: KindPut, SortKey: []byte("a"), Value: []byte("v"), Expire: 7}, {Kind: KindRemove, SortKey: []byte("b")},
		}},
		"\x04\x00\x00\x00\x01h\x00" + "\x01\x00\x00\x00\x01a\x00\x00\x00\x07\x00\x00\x00\x01v" + "\x02\x00\x00\x00\x01b",
	},
	{
		"mutate if", &Mutate{
			HashKey: []byte("h"), If: Condition{Test: IfEqual, SortKey: []byte("c"), Operand: []byte("o"), Show: true},
			Mutations: []Mutation{{Kind: KindRemove, SortKey: []byte("b")}},
		},
		"\x04\x00\x00\x00\x01h\x0b\x01\x00\x00\x00\x01c\x00\x00\x00\x01o" + "\x02\x00\x00\x00\x01b",
	},
	{
		"txn", &Txn{
			HashKey: []byte("h"), If: []Condition{{Test: IfVersion, SortKey: []byte("a"), Operand: []byte("\x00\x00\x00\x00\x00\x00\x00\x09")}},
			Then: []Mutation{{Kind: KindRemoveRange, SortKey: []byte("b"), Value: []byte("c")}},
			Else: []Mutation{{Kind: KindGet, SortKey: []byte("a")}, {Kind: KindExpire, SortKey: []byte("d"), Expire: 5}},
		},
		"\x05\x00\x00\x00\x01h\x00\x00\x00\x01" + "\x13\x00\x00\x00\x00\x01a\x00\x00\x00\x08\x00\x00\x00\x00\x00\x00\x00\x09" +
			"\x00\x00\x00\x0b\x06\x00\x00\x00\x01b\x00\x00\x00\x01c" + "\x07\x00\x00\x00\x01a" + "\x0a\x00\x00\x00\x01d\x00\x00\x00\x05",
	},
	{"operate", &Operate{Key: []byte("\x01\x02h"), Ops: []byte(writeOp)}, "\x10\x00\x00\x03\x01\x02h" + writeOp},
	{
		"operate with all", &Operate{
			Key: []byte("\x01\x02h"), Mode: MustExist | GenerationEqual, Generation: 7, TTL: 9,
			Set: []byte("few"), UserKey: []byte("k"), Filter: []byte("f"), Ops: []byte(writeOp),
		},
		"\x10\x11\x0f\x03\x01\x02h" + "\x00\x07" + "\x00\x00\x00\x09" + "\x03few" + "\x00\x00\x00\x01k" + "\x00\x00\x00\x01f" + writeOp,
	},
	{"txn step", &TxnStep{Do: TxnOpen, Key: []byte("\x01\x02hash of twenty bytes"), ID: 1, Seconds: 2, Seen: 3, Digests: []byte("and one more of them")},
		"\x13\x05\x01\x02hash of twenty bytes\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x03and one more of them"},
	{"drop", &Drop{Slots: key.Slots{From: 1, To: 2}, BeforeMS: 3, Set: []byte("few")}, "\x11\x00\x00\x00\x01\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x03few"},
	{"wipe", &Wipe{Slots: key.Slots{From: 1, To: 2}, WipeRule: WipeRule{What: WipePrefix, Name: []byte("p"), Spare: []byte("s"), BeforeMS: 4}},
		"\x09\x00\x00\x00\x01\x00\x00\x00\x02\x03\x00\x00\x00\x00\x00\x00\x00\x04\x00\x00\x00\x01p\x00\x00\x00\x01s"},
	{"operate that removes", &Operate{Key: []byte("\x01\x02h"), Mode: RemoveRecord, Ops: []byte{}}, "\x10\x08\x00\x03\x01\x02h"},
	{
		"update", &Update{Partition: 0x8000, Steps: []Step{
			{Act: ActRemove, Key: []byte("\x00\x00k"), If: IfWhatever},
			{Act: ActRemoveRange, Key: []byte("\x00\x00"), End: []byte("\x00\x01")},
			{Act: ActOpenSession, Timeout: 2000, Identity: []byte("me")},
			{Act: ActBoundary},
			{Act: ActCloseSession, Session: 9},
		}},
		"\x08\x80\x00\x00" + "\x03\x00\x00\x00\x03\x00\x00k\xff\xff\xff\xff\xff\xff\xff\xfe" + "\x04\x00\x00\x00\x02\x00\x00\x00\x00\x00\x02\x00\x01" +
			"\x05\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x07\xd0\x00\x00\x00\x02me" + "\x07\x06\x00\x00\x00\x00\x00\x00\x00\x09",
	},
}

// writeOp writes "v" to the bin a.
const writeOp = "\x00\x00\x00\x06\x02\x03\x00\x01av"

func TestEncoding(t *testing.T) {
	for _, tt := range each {
		t.Run(tt.name, func(t *testing.T) {
			require.True(t, tt.write.Valid())
			b := tt.write.AppendTo([]byte("before"))[len("before"):]
			require.Equal(t, tt.encoded, string(b))
			require.Equal(t, len(b), tt.write.Size())
			require.NoError(t, Check(b))
			got, err := new(Decoder).Decode(b)
			require.NoError(t, err)
			require.Equal(t, tt.write, got)
			require.Equal(t, "hash of twenty bytes"[:len(HashKeyOf(got))], string(HashKeyOf(got)))
		})
	}
}

func TestDecodeRefuses(t *testing.T) {
	for _, tt := range each {
		for n := range len(tt.encoded) {
			cut := []byte(tt.encoded[:n])
			w, err := new(Decoder).Decode(cut)
			if err == nil { // the last field goes to the end
				require.Equal(t, string(cut), string(w.AppendTo(nil)))
				continue
			}
			require.ErrorIs(t, err, ErrMalformed)
		}
	}
	for name, b := range map[string]string{
		"kind 0":               "\x00",
		"kind 6":               "\x06\x00\x00",
		"key of 65535 bytes":   "\x02\x00\x00\xff\xff" + string(make([]byte, math.MaxUint16)),
		"keep is no flag":      "\x03\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x08\x00\x00\x00\x00",
		"block over the end":   "\x01\x00\x00\x00\x00\xff\xff\xff\xff\x00\x00",
		"unknown test":         "\x04\x00\x00\x00\x00\x14\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00",
		"no mutation":          "\x04\x00\x00\x00\x00\x00",
		"mutation of kind 3":   "\x04\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00",
		"hash key is too long": string(appendBlock([]byte{4}, make([]byte, key.MaxHashKeyLen+1))) + "\x00\x02\x00\x00\x00\x00",
	} {
		require.ErrorIs(t, Check([]byte(b)), ErrMalformed, name)
		_, err := new(Decoder).Decode([]byte(b))
		require.ErrorIs(t, err, ErrMalformed, name)
	}
}

func TestInvalid(t *testing.T) {
	one := []Mutation{{Kind: KindRemove}}
	for name, w := range map[string]Write{
		"put without a key":    &Put{},
		"remove, lying length": &Remove{Key: []byte{1, 2, 0, 9, 'x'}},
		"add, short key":       &Add{Key: []byte{1, 2, 0}},
		"mutate of nothing":    &Mutate{},
		"unknown mutation":     &Mutate{Mutations: []Mutation{{Kind: KindRemove}, {}}},
		"unknown test":         &Mutate{If: Condition{Test: endOfTests}, Mutations: one},
		"txn, no hash key":     &Txn{Then: one, Else: one},
		"txn, two slots":       &Txn{If: []Condition{{Test: IfExists, SortKey: []byte("other")}}, Then: one},
		"txn, unhashed range":  &Txn{Then: []Mutation{{Kind: KindRemoveRange}}},
		"txn, no test":         &Txn{HashKey: []byte("h"), If: []Condition{{}}},
		"txn, short version":   &Txn{HashKey: []byte("h"), If: []Condition{{Test: IfVersion, Operand: []byte{1}}}},
		"operate, no name":     &Operate{Key: []byte{1, 2}, Ops: []byte(writeOp)},
		"operate of nothing":   &Operate{Key: []byte("\x01\x02h")},
		"removes and writes":   &Operate{Key: []byte("\x01\x02h"), Mode: RemoveRecord, Ops: []byte(writeOp)},
		"half an operation":    &Operate{Key: []byte("\x01\x02h"), Ops: []byte(writeOp)[:8]},
		"name over the end":    &Operate{Key: []byte("\x01\x02h"), Ops: []byte("\x00\x00\x00\x04\x02\x03\x00\x01")},
		"generation for what":  &Operate{Key: []byte("\x01\x02h"), Generation: 1, Ops: []byte(writeOp)},
		"drop of no slots":     &Drop{},
		"wipe of what":         &Wipe{Slots: key.AllSlots},
		"hash key too long":    &Mutate{HashKey: make([]byte, key.MaxHashKeyLen+1), Mutations: one},
	} {
		require.False(t, w.Valid(), name)
	}
}

// TestDecodingMakesNoGarbage: it happens several times for each write and replica.
func TestDecodingMakesNoGarbage(t *testing.T) {
	var d Decoder
	for _, tt := range each {
		b := []byte(tt.encoded)
		n := testing.AllocsPerRun(100, func() {
			if _, err := d.Decode(b); err != nil || Check(b) != nil {
				t.Fatal(err)
			}
		})
		require.Zero(t, n, tt.name)
	}
}

// FuzzDecode: whatever decodes is valid, and was encoded that way and no other.
func FuzzDecode(f *testing.F) {
	for _, tt := range each {
		f.Add([]byte(tt.encoded))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var d Decoder
		w, err := d.Decode(b)
		if (err == nil) != (Check(b) == nil) {
			t.Fatalf("Check says %v, Decode %v", Check(b), err)
		}
		if err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatal(err)
			}
			return
		}
		if again := w.AppendTo(nil); !w.Valid() || !bytes.Equal(again, b) || w.Size() != len(b) {
			t.Fatalf("%v: got %x, want %x", reflect.TypeOf(w), again, b)
		}
	})
}

// Rights on a part of a table are checked against this key, so it must be exact.
func TestHashKeyOf(t *testing.T) {
	stored := key.AppendStored(nil, []byte("ann"), []byte("city"))
	for _, c := range []struct {
		name  string
		write Write
		want  string
	}{
		{"put", &Put{Key: stored}, "ann"},
		{"remove", &Remove{Key: stored}, "ann"},
		{"add", &Add{Key: stored}, "ann"},
		{"mutate", &Mutate{HashKey: []byte("ann")}, "ann"},
		{"txn", &Txn{HashKey: []byte("ann")}, "ann"},
		{"operate", &Operate{Key: []byte("\x01\x02digest")}, "digest"},
		{"txn step", &TxnStep{Key: []byte("\x01\x02digest")}, "digest"},
		{"key that is cut short", &Put{Key: stored[:5]}, ""},
		{"half a slot", &Operate{Key: []byte{1}}, ""},
		{"wipe", &Wipe{WipeRule: WipeRule{Name: stored}}, ""},
	} {
		require.Equal(t, c.want, string(HashKeyOf(c.write)), c.name)
	}
}

// Decoded fields point into a log entry that is also sent to other replicas. Appending to one must
// not overwrite what follows it.
func TestDecodedFieldsHaveNoSpareCapacity(t *testing.T) {
	encoded := (&Put{Key: recordKey, Value: []byte("v")}).AppendTo(nil)
	entry := append(bytes.Clone(encoded), "next write"...)
	w, err := new(Decoder).Decode(entry[:len(encoded)])
	require.NoError(t, err)

	_ = append(w.(*Put).Key, '!')
	_ = append(w.(*Put).Value, '!')
	require.Equal(t, string(encoded)+"next write", string(entry))
}
