package client_test

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

func TestEveryOperationOnRecordsHasBothForms(t *testing.T) {
	// These return handles or iterators, or concern sessions or consumer groups.
	others := []string{"Bins", "Changes", "Partitions",
		"PartitionScanner", "UnorderedScanners", "Scan", "QueryAll", "EndSession", "Sessions",
		"Consume", "ConsumeBatches",
		"Groups", "CreateGroup", "CreateGroupFor", "SetGroupOwner", "ResetGroup", "DeleteGroup", "Identify"}
	for _, handle := range []reflect.Type{reflect.TypeFor[*client.Table](), reflect.TypeFor[*client.Ordered](), reflect.TypeFor[*client.Txn]()} {
		for m := range handle.Methods() {
			if m.Type.NumIn() < 2 || m.Type.In(1) != reflect.TypeFor[context.Context]() || slices.Contains(others, m.Name) {
				continue
			}
			twin, async := strings.CutSuffix(m.Name, "Async")
			if !async {
				twin += "Async"
			}
			_, ok := handle.MethodByName(twin)
			require.True(t, ok, "%v has no %s", handle, twin)
		}
	}
}

func TestAsync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		require.Equal(t, 7, must(client.Async(t.Context(), func(context.Context) (int, error) { return 7, nil }).Wait(t.Context())))

		waiting := client.Async(t.Context(), func(ctx context.Context) (int, error) { <-ctx.Done(); return 0, ctx.Err() })
		synctest.Wait()
		require.ErrorIs(t, errOf(waiting.Result()), client.ErrPending)
		waiting.Cancel()
		require.ErrorIs(t, errOf(waiting.Wait(t.Context())), context.Canceled)

		require.ErrorIs(t, errOf(client.AsyncOn[int](t.Context(), nil, nil).Result()), client.ErrInvalidArgument)

		var panicked *client.PanicError
		require.ErrorAs(t, errOf(client.Async(t.Context(), func(context.Context) (int, error) { panic("no") }).Wait(t.Context())), &panicked)
	})
}

func TestAsynchronousFormsCopyTheirArguments(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, buffer := t.Context(), b("h")
		s.Put("temp", b("h"), b("h"), nil)
		var wiped kv.WipeRule
		answer(t, s, fakekv.Match{RPC: frame.RPCArionWipe}, func(q *arion.WipeRequest) frame.Message {
			wiped = must(kv.DecodeWipeRule(slices.Clone(q.Rule)))
			return &arion.WipeResponse{EndSlot: key.SlotCount}
		})
		s.OrderedSteps("ordered")
		o := s.tab.Client().Table("ordered").Ordered()

		expire, wipe, put := s.tab.ExpireAsync(ctx, buffer, buffer, time.Hour), s.tab.WipeAsync(ctx, client.Wipe{Prefix: buffer}), o.PutAsync(ctx, "k", buffer)
		buffer[0] = 'x'

		require.NoError(t, errOf(client.GatherValues(expire, wipe).Wait(ctx)))
		require.Equal(t, time.Hour, must(s.tab.TTL(ctx, b("h"), b("h"))))
		require.Equal(t, b("h"), wiped.Name)
		version := must(put.Wait(ctx))
		got := must(o.GetAsync(ctx, "k").Wait(ctx))
		require.Equal(t, []any{b("h"), version}, []any{got.Value, got.Version})
	})
}

func TestAsynchronousFormsOfOrderedTables(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		steps := s.OrderedSteps("ordered")
		ctx, o := t.Context(), s.tab.Client().Table("ordered").Ordered()
		for _, k := range []string{"a", "b", "c", "d"} {
			must(o.Put(ctx, k, nil))
		}
		require.ErrorIs(t, errOf(o.DeleteAsync(ctx, "d", client.IfVersion(99)).Wait(ctx)), client.ErrVersion)
		must(o.DeleteAsync(ctx, "d").Wait(ctx))
		require.Equal(t, "c", must(o.LastAsync(ctx, "").Wait(ctx)).Key)
		must(o.DeleteRangeAsync(ctx, "b", "c").Wait(ctx))
		require.Equal(t, "c", must(o.NearestAsync(ctx, "a", client.Higher).Wait(ctx)).Key)
		must(o.AppendAsync(ctx, "log", nil, []uint64{5}).Wait(ctx))
		require.Equal(t, []uint64{5}, steps.Sent()[len(steps.Sent())-1].Deltas)
	})
}

func TestOperationOfSeveralCallsWaitsForRoom(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{RPC: "PUT"}, 1, fakekv.Action{Delay: 200 * time.Millisecond})
		s.tab.SetAsync(t.Context(), b("h"), nil, nil)
		start := time.Now()
		expire := s.tab.ExpireAsync(t.Context(), b("h"), nil, time.Hour)
		require.Equal(t, 200*time.Millisecond, time.Since(start))
		must(expire.Wait(t.Context()))
	}, client.WithMaxInFlight(1, 1<<20, client.Block))
}
