package thrift

import (
	"bytes"
	"fmt"
	"maps"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
	"github.com/arionkv/arion/test/thrifttest"
)

func TestAPipelineKeepsTheOrderOfEachHashKey(t *testing.T) {
	s, random := newSite(t, gatetest.Options{Shards: 2}), seed.Rand(t)
	scan := &store.StoreScanArgs{Table: table, Scanner: must(s.client("").GetUnorderedScanners(t.Context(), table, 1))[0]}
	var calls []exchange
	var states []map[string]string // before each call
	state := map[string]string{}
	for i := range 600 {
		states = append(states, maps.Clone(state))
		hashKey, sortKey := fmt.Append(nil, random.IntN(4)), fmt.Append(nil, random.IntN(3))
		switch {
		case i%50 == 49:
			calls = append(calls, exchange{"scan", scan, new(store.StoreScanResult)})
		case random.IntN(3) == 0:
			calls = append(calls, getting(hashKey, sortKey))
		default:
			calls = append(calls, putting(hashKey, sortKey, fmt.Append(nil, i)))
			state[fmt.Sprintf("%s/%s", hashKey, sortKey)] = fmt.Sprint(i)
		}
	}
	s.pipeline(calls...)
	for i, c := range calls {
		require.Nil(t, c.failure())
		switch result := c.result.(type) {
		case *store.StoreGetResult:
			a := c.args.(*store.StoreGetArgs)
			require.Equal(t, states[i][fmt.Sprintf("%s/%s", a.HashKey, a.SortKey)], string(result.Success.Value))
		case *store.StoreScanResult:
			for _, r := range result.Success.Records {
				require.Equal(t, states[i][fmt.Sprintf("%s/%s", r.HashKey, r.SortKey)], string(r.Value))
			}
		}
	}
}

func TestPipelinedPutsShareLogEntries(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	for _, hashKeys := range []int{1, 1000} {
		var calls []exchange
		for i := range 1000 {
			calls = append(calls, putting(fmt.Append(nil, i%hashKeys), fmt.Append(nil, i), k))
		}
		s.pipeline(calls...)
		entries := map[uint64]bool{}
		for _, c := range calls {
			require.Nil(t, c.failure())
			a, get := c.args.(*store.StorePutArgs), gatetest.GetCall("", "")
			get.Key = key.AppendStored(nil, a.HashKey, a.SortKey)
			entries[s.Must(t, get).Record.Version] = true
		}
		t.Logf("%d hash keys: %d entries", hashKeys, len(entries))
		require.Less(t, len(entries), len(calls))
	}
}

func TestJoinedPutsFailOneByOne(t *testing.T) {
	s := newSite(t, gatetest.Options{Envs: map[string]string{setting.MaxValueSize: "4096"}})
	var calls []exchange
	for i := range 50 {
		calls = append(calls, putting(h, fmt.Append(nil, i), make([]byte, 3000+i%2*3000)))
	}
	s.pipeline(calls...)
	for i, c := range calls {
		require.Equal(t, i%2 == 1, c.failure() != nil, "%d: %v", i, c.failure())
	}
}

func TestAPipelineOfLargeAnswersWaitsForMemory(t *testing.T) {
	skip.IfShort(t)
	s := newSite(t, gatetest.Options{})
	s.pipeline(putting(h, k, make([]byte, 1<<20)))
	const elsewhere = smallestBudget - 16<<20
	s.front.budget.Add(elsewhere)
	defer s.front.budget.Add(-elsewhere)
	var calls []exchange
	for range 15 {
		calls = append(calls, getting(h, k),
			exchange{"multi_get_range", &store.StoreMultiGetRangeArgs{Table: table, HashKey: h}, new(store.StoreScanResult)},
			exchange{"multi_get", &store.StoreMultiGetArgs{Table: table, HashKey: h, SortKeys: [][]byte{k}},
				new(store.StoreMultiGetResult)})
	}
	s.pipeline(calls...)
	for _, c := range calls {
		require.Nil(t, c.failure(), c.method)
	}
}

func TestACallIsChargedAsItArrives(t *testing.T) {
	s := newSite(t, gatetest.Options{Envs: map[string]string{setting.MaxValueSize: fmt.Sprint(16 << 20)}})
	calls := []exchange{getting(h, k), putting(h, k, make([]byte, 16<<20))}
	sent := encode(t, framed, calls...)
	const part = 100_000
	conn := s.send(sent[:part])
	s.Await("the charge", func() bool { return s.front.budget.Used() >= part })
	require.Less(t, s.front.budget.Used(), int64(3*part))
	must(conn.Write(sent[part:]))
	require.NoError(t, s.receive(conn, calls...))
	require.Nil(t, calls[1].failure())
}

func TestRefusedCallsGetAnAnswer(t *testing.T) {
	s, ctx := newSite(t, gatetest.Options{}), t.Context()
	for _, d := range thrifttest.Dialects {
		c := thrifttest.Open(t, s.dial(""), d)
		put, get := putting(h, k, k), getting(h, k)
		_, err := c.Client_().Call(ctx, "mutateRow", put.args, put.result)
		var exception thrift.TApplicationException
		require.ErrorAs(t, err, &exception)
		require.EqualValues(t, thrift.UNKNOWN_METHOD, exception.TypeId())

		must(c.Client_().Call(ctx, "get", put.args, get.result)) // with fields that get does not have
		require.Equal(t, store.ErrorCode_NOT_SUPPORTED, get.failure().Code)
		s.fails(store.ErrorCode_TOO_LARGE, c.MultiRemove(ctx, table, h, make([][]byte, maxItems+1), nil))
		s.fails(store.ErrorCode_TOO_LARGE, c.Put(ctx, table, h, k, make([]byte, 2<<20), nil))
		require.False(t, must(c.Exists(ctx, table, h, k)), "the connection goes on")

		c = thrifttest.Open(t, s.dial(""), d)
		require.ErrorContains(t, c.Put(ctx, table, h, k, make([]byte, maxCallBytes), nil), "larger than 20 MiB")
		require.Equal(t, d.Framed, thrifttest.Err(c.Exists(ctx, table, h, k)) == nil)
	}
	header := thrift.NewTHeaderProtocolConf(thrift.NewStreamTransportRW(s.dial("")), nil)
	require.NoError(t, new(thrift.TStandardClient).Send(ctx, header, 1, "get", getting(h, k).args))
	_, kind, _, err := header.ReadMessageBegin(ctx)
	require.NoError(t, err)
	require.Equal(t, thrift.EXCEPTION, kind)
}

func TestAListOfAnotherTypeIsRefused(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	args := &store.StoreMultiRemoveArgs{Table: table, HashKey: h, SortKeys: [][]byte{{}}}
	remove := exchange{"multi_remove", args, new(store.StoreMultiRemoveResult)}
	sent := bytes.Replace(encode(t, framed, remove),
		[]byte{thrift.LIST, 0, 3, thrift.STRING}, []byte{thrift.LIST, 0, 3, thrift.I32}, 1)
	require.ErrorContains(t, s.receive(s.send(sent), remove), "items of type I32")
}

func TestAWriteIsChargedForEachCopyOfItsHashKey(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	args := &store.StoreMultiRemoveArgs{Table: table, HashKey: make([]byte, 10_000), SortKeys: make([][]byte, 100)}
	c := newSession(s.front, s.dial(""), nil).newCall()
	c.prepare(message{args: args})
	defer c.release()
	require.NoError(t, c.multiRemove(args))
	require.GreaterOrEqual(t, s.front.budget.Used(), int64(1_000_000))
}

func TestAPipelinedCheckReservesTheValueThatItReturns(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	args := &store.StoreCheckAndSetArgs{
		Table: table, HashKey: h, Item: &store.Item{SortKey: k, Value: k},
		Check: &store.Check{SortKey: k, Kind: store.CheckKind_MISSING, ReturnValue: new(true)},
	}
	c := newSession(s.front, s.dial(""), nil).newCall()
	c.prepare(message{args: args})
	c.oldest = make(chan struct{}, 1)
	c.oldest <- struct{}{}
	defer c.release()
	require.NoError(t, c.checkAndSet(args))
	require.GreaterOrEqual(t, s.front.budget.Used(), int64(1<<20))
	require.Len(t, c.oldest, 1, "it does not wait for earlier calls")

	s.front.budget.Add(smallestBudget / 2)
	defer s.front.budget.Add(-smallestBudget / 2)
	require.NoError(t, c.checkAndSet(args))
	require.Empty(t, c.oldest, "it waits for them while memory is short")
}

func TestAFrameMayBeginLikeAerospike(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	put := putting(h, k, make([]byte, 4+128<<10-len(encode(t, framed, putting(h, k, nil)))))
	require.True(t, bytes.HasPrefix(encode(t, framed, put), []byte{0, 2, 0, 0}))
	s.pipeline(put)
	require.Nil(t, put.failure())
	require.False(t, s.front.Match([]byte{0, 2, 0, 0, 0}))
}

func TestAPanicEndsOneCall(t *testing.T) {
	methods["faulty"] = define(writesKey, store.NewStoreGetArgs, func(*call, *store.StoreGetArgs) error { panic("bug") })
	t.Cleanup(func() { delete(methods, "faulty") })
	faulty, next := getting(h, k), putting(h, k, k)
	faulty.method = "faulty"
	newSite(t, gatetest.Options{}).pipeline(faulty, next)
	require.Equal(t, store.ErrorCode_INTERNAL_ERROR, faulty.failure().Code)
	require.True(t, faulty.failure().MaybeApplied)
	require.Nil(t, next.failure())
}
