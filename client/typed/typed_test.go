package typed_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// withTable runs a test in virtual time, on a table of numbers.
func withTable(t *testing.T, test func(*testing.T, *fakekv.Cluster, *typed.Table[float64])) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		cluster := fakekv.Start(t, fakekv.Options{Listen: n.Listen})
		cluster.CreateTable("temp", 4)
		c, err := client.Open(t.Context(), cluster.Metas(), client.WithDialer(n.Dial))
		require.NoError(t, err)
		defer c.Close()
		test(t, cluster, typed.New(c.Table("temp"), typed.JSON[float64]()))
	})
}

func increment(old float64, _ bool) (float64, error) { return old + 1, nil }

func requireValue(t *testing.T, numbers *typed.Table[float64], want float64) {
	t.Helper()
	got, err := numbers.Get(t.Context(), "h", "s")
	require.NoError(t, err)
	require.Equal(t, want, got)
}

func TestValuesPassTheCodec(t *testing.T) {
	withTable(t, func(t *testing.T, _ *fakekv.Cluster, numbers *typed.Table[float64]) {
		ctx, texts := t.Context(), typed.New(numbers.Raw(), typed.String())
		require.NoError(t, numbers.Set(ctx, "h", "s", 1.5))
		require.ErrorIs(t, numbers.Set(ctx, "h", "s", math.NaN()), typed.ErrCodec)
		requireValue(t, numbers, 1.5)
		data, err := typed.New(numbers.Raw(), typed.Bytes()).Get(ctx, "h", "s")
		require.NoError(t, err)
		require.Equal(t, []byte("1.5"), data)

		require.NoError(t, texts.Set(ctx, "h", "s", "no number"))
		_, err = numbers.Get(ctx, "h", "s")
		require.ErrorIs(t, err, typed.ErrCodec)
		require.ErrorContains(t, err, `decode temp "h" "s"`)
		_, err = numbers.Update(ctx, "h", "s", increment)
		require.ErrorIs(t, err, typed.ErrCodec, "it is not taken for a missing record")

		require.NoError(t, numbers.Del(ctx, "h", "s"))
		_, err = numbers.Get(ctx, "h", "s")
		require.ErrorIs(t, err, client.ErrNotFound)
	})
}

// keysOf lists the sort keys, with "!" behind those that came with an error.
func keysOf(records iter.Seq2[typed.Record[float64], error]) string {
	var keys []string
	for r, err := range records {
		if err != nil {
			r.SortKey += "!"
		}
		keys = append(keys, r.SortKey)
	}
	return strings.Join(keys, " ")
}

func TestScan(t *testing.T) {
	withTable(t, func(t *testing.T, cluster *fakekv.Cluster, numbers *typed.Table[float64]) {
		for _, k := range []string{"a", "b1", "b2", "c"} {
			require.NoError(t, numbers.Set(t.Context(), "h", k, 1))
		}
		cluster.Put("temp", []byte("h"), []byte("b3"), []byte("text"))
		for r, want := range map[typed.Range]string{
			{}:                                     "a b1 b2 b3! c",
			{From: "b1", Below: "b3"}:              "b1 b2",
			{Prefix: "b", Reverse: true}:           "b3! b2 b1",
			{Limit: 2}:                             "a b1",
			{Below: "b3", Reverse: true, Limit: 1}: "b2",
			{Limit: -1}:                            "!",
		} {
			records := numbers.Scan(t.Context(), "h", r)
			require.Equal(t, want, keysOf(records), "%+v", r)
			require.Equal(t, want, keysOf(records), "it can be iterated again")
		}
		require.Equal(t, "a b1 b2 b3! c", keysOf(numbers.All(t.Context())))
		cluster.DropTable("temp")
		require.Equal(t, "!", keysOf(numbers.Scan(t.Context(), "h", typed.Range{})))
		require.Equal(t, "!", keysOf(numbers.All(t.Context())))
	})
}

func TestConcurrentUpdatesLoseNothing(t *testing.T) {
	withTable(t, func(t *testing.T, cluster *fakekv.Cluster, numbers *typed.Table[float64]) {
		cluster.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Delay: time.Millisecond})
		var writers sync.WaitGroup
		for range 20 {
			writers.Go(func() {
				for range 5 {
					_, err := numbers.Update(t.Context(), "h", "s", increment)
					assert.NoError(t, err)
				}
			})
		}
		writers.Wait()
		requireValue(t, numbers, 100)
		require.Greater(t, cluster.Count(frame.RPCArionTxn), 100, "there were conflicts")
	})
}

func TestUpdateKeepsTheExpiry(t *testing.T) {
	withTable(t, func(t *testing.T, _ *fakekv.Cluster, numbers *typed.Table[float64]) {
		require.NoError(t, numbers.SetTTL(t.Context(), "h", "s", 1, time.Minute))
		for _, want := range []bool{true, true, false} {
			time.Sleep(25 * time.Second)
			_, err := numbers.Update(t.Context(), "h", "s", func(old float64, found bool) (float64, error) {
				assert.Equal(t, want, found)
				return old + 1, nil
			})
			require.NoError(t, err)
		}
		requireValue(t, numbers, 1)
	})
}

func TestUpdateThatFails(t *testing.T) {
	withTable(t, func(t *testing.T, cluster *fakekv.Cluster, numbers *typed.Table[float64]) {
		ctx, refusal := t.Context(), errors.New("too poor")
		require.NoError(t, numbers.Set(ctx, "h", "s", 1))
		_, err := numbers.Update(ctx, "h", "s", func(float64, bool) (float64, error) { return 9, refusal })
		require.ErrorIs(t, err, refusal)

		overtaken := func(float64, bool) (float64, error) { return 9, numbers.Set(ctx, "h", "s", 1) }
		_, err = numbers.Update(ctx, "h", "s", overtaken)
		require.ErrorIs(t, err, client.ErrConflict)
		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_, err = numbers.Update(short, "h", "s", overtaken)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		requireValue(t, numbers, 1)

		cluster.Script(fakekv.Match{RPC: "TXN"}, 1, fakekv.Action{Apply: true, Disconnect: true})
		_, err = numbers.Update(ctx, "h", "s", increment)
		require.True(t, client.IsUnknownOutcome(err))
		requireValue(t, numbers, 2)
	})
}

func FuzzKeysSortAsTheirValues(f *testing.F) {
	edges := []int64{math.MinInt64, -10, -9, -1, 0, 9, 10, 999_999_999, 1_000_000_000, math.MaxInt64}
	for _, a := range edges {
		for _, b := range edges {
			f.Add(a, b)
		}
	}
	f.Fuzz(func(t *testing.T, a, b int64) {
		require.Equal(t, cmp.Compare(a, b), strings.Compare(typed.IntKey(a), typed.IntKey(b)))
		n, err := typed.ParseIntKey(typed.IntKey(a))
		require.NoError(t, err)
		require.Equal(t, a, n)

		first, second := time.Unix(0, a).In(time.FixedZone("", 5*3600)), time.Unix(0, b)
		require.Equal(t, cmp.Compare(a, b), strings.Compare(typed.TimeKey(first), typed.TimeKey(second)))
		at, err := typed.ParseTimeKey(typed.TimeKey(first) + "/id")
		require.NoError(t, err)
		require.True(t, at.Equal(first))
	})
}

func TestFormsOfKeys(t *testing.T) {
	require.Equal(t, "0000000000000000042", typed.IntKey(42))
	require.Equal(t, "-9223372036854775807", typed.IntKey(-1))
	for _, other := range []string{"", "42", "-1", "+000000000000000042", "--000000000000000042", "9999999999999999999"} {
		_, err := typed.ParseIntKey(other)
		require.Error(t, err, other)
	}
	_, err := typed.ParseTimeKey("2026-01-01")
	require.Error(t, err)
}

func TestParallelScanDeliversEachRecordOnce(t *testing.T) {
	withTable(t, func(t *testing.T, _ *fakekv.Cluster, numbers *typed.Table[float64]) {
		ctx := t.Context()
		var want, got []float64
		for i := range 50 {
			want = append(want, float64(i))
			require.NoError(t, numbers.Set(ctx, fmt.Sprint(i), "s", float64(i)))
		}
		parts, err := numbers.ParallelScan(ctx, 3)
		require.NoError(t, err)
		require.Len(t, parts, 3)
		values := make(chan float64, len(want))
		var workers sync.WaitGroup
		for _, part := range parts {
			workers.Go(func() {
				for r, err := range part {
					assert.NoError(t, err)
					values <- r.Value
				}
			})
		}
		workers.Wait()
		close(values)
		for v := range values {
			got = append(got, v)
		}
		require.ElementsMatch(t, want, got)

		var again error
		for _, again = range parts[0] { //nolint:revive // the loop only keeps the error
		}
		require.ErrorIs(t, again, client.ErrScannerClosed)
		_, err = numbers.ParallelScan(ctx, 0)
		require.ErrorIs(t, err, client.ErrInvalidArgument)
	})
}

func TestCountersBesideDocuments(t *testing.T) {
	withTable(t, func(t *testing.T, _ *fakekv.Cluster, numbers *typed.Table[float64]) {
		type message struct{ Text string }
		ctx, messages := t.Context(), typed.New(numbers.Raw(), typed.JSON[message]())
		var want, got []string
		for i := range 20 {
			user := fmt.Sprint("user", i)
			want = append(want, user)
			require.NoError(t, messages.Set(ctx, user, "message/1", message{user}))
			_, err := messages.Incr(ctx, user, "unread", 3)
			require.NoError(t, err)
		}
		unread, err := messages.IncrAsync(ctx, "user1", "unread", -1).Wait(ctx)
		require.NoError(t, err)
		require.EqualValues(t, 2, unread)
		stored, err := numbers.Get(ctx, "user1", "unread")
		require.NoError(t, err)
		require.EqualValues(t, 2, stored)
		_, err = messages.Incr(ctx, "user1", "message/1", 1)
		require.ErrorIs(t, err, client.ErrInvalidArgument)

		parts, err := messages.ParallelScanPrefix(ctx, 3, "message/")
		require.NoError(t, err)
		for _, part := range parts {
			for r, err := range part {
				require.NoError(t, err)
				got = append(got, r.Value.Text)
			}
		}
		require.ElementsMatch(t, want, got)
	})
}
