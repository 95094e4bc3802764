package pegasus

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/binproto"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

var calls = []*WriteCall{Put, Remove, MultiPut, MultiRemove, Incr, CheckAndSet, CheckAndMutate}

func blob(s string) *base.Blob { return base.BlobOf([]byte(s)) }

var (
	encoded = key.Append(nil, []byte("h"), []byte("s"))
	stored  = key.AppendPlaced(nil, encoded)
)

func read(t testing.TB, c *WriteCall, m frame.Message) *Write {
	var w Write
	require.NoError(t, w.Read(c, frame.AppendMessage(nil, m)))
	return &w
}

func TestRequests(t *testing.T) {
	put := func(k, v string, expire uint32) kv.Mutation {
		return kv.Mutation{Kind: kv.KindPut, SortKey: []byte(k), Value: []byte(v), Expire: expire}
	}
	remove := func(k string) kv.Mutation { return kv.Mutation{Kind: kv.KindRemove, SortKey: []byte(k)} }
	tests := []struct {
		name          string
		recordRequest *WriteCall
		args          frame.Message
		want          kv.Write
	}{
		{"put", Put, &rrdb.UpdateRequest{Key: base.BlobOf(encoded), Value: blob("v"), ExpireTsSeconds: -5},
			&kv.Put{Key: stored, Value: []byte("v"), Expire: 1<<32 - 5}}, // unsigned: far in the future
		{"remove", Remove, base.BlobOf(encoded), &kv.Remove{Key: stored}},
		{"multi_put", MultiPut, &rrdb.MultiPutRequest{
			HashKey: blob("h"), Kvs: []*rrdb.KeyValue{{Key: blob("a"), Value: blob("1")}, {Key: blob("b"), Value: blob("2")}}, ExpireTsSeconds: 7,
		}, &kv.Mutate{HashKey: []byte("h"), Mutations: []kv.Mutation{put("a", "1", 7), put("b", "2", 7)}}},
		{"multi_remove", MultiRemove, &rrdb.MultiRemoveRequest{HashKey: blob("h"), SortKeys: []*base.Blob{blob("a"), blob("b")}, MaxCount: 1},
			&kv.Mutate{HashKey: []byte("h"), Mutations: []kv.Mutation{remove("a"), remove("b")}}},
		{"incr that keeps the expiry", Incr, &rrdb.IncrRequest{Key: base.BlobOf(encoded), Increment: -2}, &kv.Add{Key: stored, Delta: -2, KeepExpire: true}},
		{"incr that sets it", Incr, &rrdb.IncrRequest{Key: base.BlobOf(encoded), ExpireTsSeconds: 7}, &kv.Add{Key: stored, Expire: 7}},
		{"incr that clears it", Incr, &rrdb.IncrRequest{Key: base.BlobOf(encoded), ExpireTsSeconds: -7}, &kv.Add{Key: stored}},
		{"check_and_set", CheckAndSet, &rrdb.CheckAndSetRequest{
			HashKey: blob("h"), CheckSortKey: blob("c"), CheckType: rrdb.CasCheckType_CT_VALUE_BYTES_EQUAL, CheckOperand: blob("o"),
			SetSortKey: blob("ignored"), SetValue: blob("v"), SetExpireTsSeconds: 7,
		}, &kv.Mutate{
			HashKey: []byte("h"), If: kv.Condition{Test: kv.IfEqual, SortKey: []byte("c"), Operand: []byte("o")},
			Mutations: []kv.Mutation{put("c", "v", 7)},
		}},
		{"check_and_set of another record", CheckAndSet, &rrdb.CheckAndSetRequest{
			HashKey: blob("h"), CheckSortKey: blob("c"), CheckOperand: blob(""), SetDiffSortKey: true, SetSortKey: blob("t"), SetValue: blob("v"), ReturnCheckValue: true,
		}, &kv.Mutate{
			HashKey: []byte("h"), If: kv.Condition{Test: kv.IfAny, SortKey: []byte("c"), Operand: []byte{}, Show: true},
			Mutations: []kv.Mutation{put("t", "v", 0)},
		}},
		{"check_and_mutate", CheckAndMutate, &rrdb.CheckAndMutateRequest{
			HashKey: blob("h"), CheckSortKey: blob("c"), CheckType: rrdb.CasCheckType_CT_VALUE_INT_GREATER, CheckOperand: blob("5"),
			MutateList: []*rrdb.Mutate{
				{SortKey: blob("a"), Value: blob("1"), SetExpireTsSeconds: 7},
				{Operation: rrdb.MutateOperation_MO_DELETE, SortKey: blob("b"), Value: blob("ignored")},
			},
		}, &kv.Mutate{
			HashKey: []byte("h"), If: kv.Condition{Test: kv.IfIntGreater, SortKey: []byte("c"), Operand: []byte("5")},
			Mutations: []kv.Mutation{put("a", "1", 7), remove("b")},
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := read(t, tt.recordRequest, tt.args)
			require.Equal(t, tt.want, w.Op)
			require.True(t, w.Op.Valid())
			require.Equal(t, "h", string(kv.HashKeyOf(w.Op)))
		})
	}
}

// TestEveryCheckTypeHasItsTest: the names say the same, in other words.
func TestEveryCheckTypeHasItsTest(t *testing.T) {
	seen := map[kv.Test]bool{}
	for i := range rrdb.CasCheckType_CT_VALUE_INT_GREATER + 1 {
		w := read(t, CheckAndSet, &rrdb.CheckAndSetRequest{CheckType: i})
		test := w.Op.(*kv.Mutate).If.Test
		require.NotEqual(t, kv.NoTest, test, i)
		require.False(t, seen[test], i)
		require.True(t, w.Op.Valid())
		seen[test] = true
	}
	require.Len(t, seen, int(kv.IfIntGreater))
}

func TestRefused(t *testing.T) {
	long := strings.Repeat("x", 65535)
	lying := base.BlobOf([]byte{0, 9, 'x'})
	tests := []struct {
		name          string
		recordRequest *WriteCall
		args          []byte
	}{
		{"put without a key", Put, []byte{0}},
		{"put, short key", Put, frame.AppendMessage(nil, &rrdb.UpdateRequest{Key: blob("\x00")})},
		{"put, lying length", Put, frame.AppendMessage(nil, &rrdb.UpdateRequest{Key: lying})},
		{"put, length 65535", Put, frame.AppendMessage(nil, &rrdb.UpdateRequest{Key: blob("\xff\xff" + long)})},
		{"remove, empty key", Remove, frame.AppendMessage(nil, blob(""))},
		{"remove, lying length", Remove, frame.AppendMessage(nil, lying)},
		{"multi_put of nothing", MultiPut, frame.AppendMessage(nil, &rrdb.MultiPutRequest{HashKey: blob("h")})},
		{"multi_put, hash key too long", MultiPut, frame.AppendMessage(nil, &rrdb.MultiPutRequest{HashKey: blob(long), Kvs: []*rrdb.KeyValue{{}}})},
		{"multi_remove of nothing", MultiRemove, frame.AppendMessage(nil, &rrdb.MultiRemoveRequest{HashKey: blob("h")})},
		{"multi_remove, hash key too long", MultiRemove, frame.AppendMessage(nil, &rrdb.MultiRemoveRequest{HashKey: blob(long), SortKeys: []*base.Blob{blob("a")}})},
		{"incr, lying length", Incr, frame.AppendMessage(nil, &rrdb.IncrRequest{Key: lying})},
		{"check_and_set, type 18", CheckAndSet, frame.AppendMessage(nil, &rrdb.CheckAndSetRequest{CheckType: 18, ReturnCheckValue: true})},
		{"check_and_set, type -1", CheckAndSet, frame.AppendMessage(nil, &rrdb.CheckAndSetRequest{CheckType: -1})},
		{"check_and_set, hash key too long", CheckAndSet, frame.AppendMessage(nil, &rrdb.CheckAndSetRequest{HashKey: blob(long)})},
		{"check_and_mutate of nothing", CheckAndMutate, frame.AppendMessage(nil, &rrdb.CheckAndMutateRequest{ReturnCheckValue: true})},
		{"check_and_mutate, operation 2", CheckAndMutate, frame.AppendMessage(nil, &rrdb.CheckAndMutateRequest{MutateList: []*rrdb.Mutate{{}, {Operation: 2}}})},
		{"check_and_mutate, type 99", CheckAndMutate, frame.AppendMessage(nil, &rrdb.CheckAndMutateRequest{CheckType: 99, MutateList: []*rrdb.Mutate{{}}})},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var w Write
			require.NoError(t, w.Read(tt.recordRequest, tt.args))
			require.False(t, w.Op.Valid())
			reply := w.Reply(Origin{}, kv.Outcome{Status: kv.Invalid}).(interface {
				GetError() int32
				GetDecree() int64
			})
			require.EqualValues(t, 4, reply.GetError())
			require.EqualValues(t, -1, reply.GetDecree())
		})
	}
}

func TestNotTheArguments(t *testing.T) {
	for i, c := range calls {
		for _, args := range [][]byte{nil, {12}, {12, 0, 1, 0x7f, 0xff, 0xff, 0xff}, []byte("GET / HTTP/1.1")} {
			require.Error(t, new(Write).Read(c, args), "call %d with %q", i, args)
		}
	}
}

func TestReplies(t *testing.T) {
	from := Origin{TableID: 2, PartitionIndex: 3, Server: "h:1"}
	removal := &rrdb.MultiRemoveRequest{SortKeys: []*base.Blob{blob("a"), blob("a")}}
	seen := kv.Shown{Asked: true, Exists: true, Value: []byte("v")}
	tests := []struct {
		name          string
		recordRequest *WriteCall
		args          frame.Message
		out           kv.Outcome
		want          frame.Message
	}{
		{"put", Put, &rrdb.UpdateRequest{}, kv.Outcome{Version: 9}, &rrdb.UpdateResponse{AppID: 2, PartitionIndex: 3, Decree: 9, Server: "h:1"}},
		{"multi_remove", MultiRemove, removal, kv.Outcome{Version: 9}, &rrdb.MultiRemoveResponse{Count: 2, AppID: 2, PartitionIndex: 3, Decree: 9, Server: "h:1"}},
		{"multi_remove refused", MultiRemove, removal, kv.Outcome{Status: kv.Invalid}, &rrdb.MultiRemoveResponse{Error: 4, AppID: 2, PartitionIndex: 3, Decree: -1, Server: "h:1"}},
		{"incr", Incr, &rrdb.IncrRequest{}, kv.Outcome{Version: 9, Sum: -5}, &rrdb.IncrResponse{NewValue_: -5, AppID: 2, PartitionIndex: 3, Decree: 9, Server: "h:1"}},
		{"check_and_set", CheckAndSet, &rrdb.CheckAndSetRequest{}, kv.Outcome{Version: 9}, &rrdb.CheckAndSetResponse{AppID: 2, PartitionIndex: 3, Decree: 9, Server: "h:1"}},
		{"check_and_set, no record", CheckAndSet, &rrdb.CheckAndSetRequest{}, kv.Outcome{Status: kv.Unmet, Version: 9, Shown: kv.Shown{Asked: true}},
			&rrdb.CheckAndSetResponse{Error: 13, CheckValueReturned: true, AppID: 2, PartitionIndex: 3, Decree: 9, Server: "h:1"}},
		{"check_and_mutate", CheckAndMutate, &rrdb.CheckAndMutateRequest{}, kv.Outcome{Status: kv.Unmet, Version: 9, Shown: seen},
			&rrdb.CheckAndMutateResponse{Error: 13, CheckValueReturned: true, CheckValueExist: true, CheckValue: blob("v"), AppID: 2, PartitionIndex: 3, Decree: 9, Server: "h:1"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			require.Equal(t, tt.want, read(t, tt.recordRequest, tt.args).Reply(from, tt.out))
		})
	}
}

// TestSmallCallsMakeNoGarbage: a Write is used for one request after the other.
func TestSmallCallsMakeNoGarbage(t *testing.T) {
	put := frame.AppendMessage(nil, &rrdb.UpdateRequest{Key: base.BlobOf(encoded), Value: blob("v")})
	remove := frame.AppendMessage(nil, base.BlobOf(encoded))
	var w Write
	n := testing.AllocsPerRun(100, func() {
		if w.Read(Put, put) != nil || w.Read(Remove, remove) != nil {
			t.Fatal("no arguments")
		}
		w.Reply(Origin{}, kv.Outcome{})
	})
	require.Zero(t, n)
}

// FuzzDecodePut holds the hand-written decoder to the generated one.
func FuzzDecodePut(f *testing.F) {
	yes := true
	f.Add(frame.AppendMessage(nil, &rrdb.UpdateRequest{Key: blob("k"), Value: blob("v"), ExpireTsSeconds: -1}))
	f.Add(frame.AppendMessage(nil, &rrdb.UpdateRequest{
		Key: blob("k"), Type: new(rrdb.UpdateType), CheckValueReturned: &yes, CheckValueExist: &yes, CheckValue: blob("c"),
	}))
	f.Add([]byte{11, 0, 1, 0, 0, 0, 1, 'k', 0})              // the key tagged as string is skipped
	f.Add([]byte{12, 0, 9, 8, 0, 1, 0, 0, 0, 1, 0, 0})       // an unknown struct
	f.Add([]byte{8, 0, 1, 0, 0, 0, 1, 12, 0, 3, 0, 0, 0})    // tags swapped
	f.Add([]byte{12, 0, 1, 0xff, 0xff, 0xff, 0xff, 0, 0})    // negative length
	f.Add([]byte{15, 0, 1, 12, 0x7f, 0xff, 0xff, 0xff, 'x'}) // long list
	f.Fuzz(func(t *testing.T, args []byte) {
		var want rrdb.UpdateRequest
		wantErr := frame.Decode(args, &want)
		var r binproto.Reader
		got, err := decodePut(&r, args)
		require.Equal(t, wantErr == nil, err == nil, "%v, generated code says %v", err, wantErr)
		if err != nil {
			return
		}
		require.Equal(t, string(want.Key.Bytes()), string(got.Key))
		require.Equal(t, string(want.Value.Bytes()), string(got.Value))
		require.Equal(t, uint32(want.ExpireTsSeconds), got.Expire)
	})
}

// FuzzWrite: what is valid may be logged, and comes back from the log the same.
func FuzzWrite(f *testing.F) {
	f.Add(uint8(0), frame.AppendMessage(nil, &rrdb.UpdateRequest{Key: base.BlobOf(encoded)}))
	f.Add(uint8(2), frame.AppendMessage(nil, &rrdb.MultiPutRequest{HashKey: blob("h"), Kvs: []*rrdb.KeyValue{{Key: blob("a")}}}))
	f.Add(uint8(5), frame.AppendMessage(nil, &rrdb.CheckAndSetRequest{HashKey: blob("h")}))
	f.Add(uint8(6), frame.AppendMessage(nil, &rrdb.CheckAndMutateRequest{MutateList: []*rrdb.Mutate{{Operation: 1}}}))
	f.Fuzz(func(t *testing.T, recordRequest uint8, args []byte) {
		var w Write
		if w.Read(calls[int(recordRequest)%len(calls)], args) != nil {
			return
		}
		kv.HashKeyOf(w.Op)
		w.Reply(Origin{}, kv.Outcome{Status: kv.Invalid})
		if err := kv.Check(w.Op.AppendTo(nil)); w.Op.Valid() {
			require.NoError(t, err)
		}
	})
}
