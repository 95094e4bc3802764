package client_test

import (
	"context"
	"errors"
	"maps"
	"math"
	"testing"
	"time"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

// rawResult is a result of any bytes.
type rawResult string

func (rawResult) Read(context.Context, thrift.TProtocol) error { return errors.ErrUnsupported }

func (r rawResult) Write(ctx context.Context, p thrift.TProtocol) (err error) {
	for i := 0; i < len(r) && err == nil; i++ {
		err = p.WriteByte(ctx, int8(r[i]))
	}
	return err
}

// everyCall makes one call for each decoder of replies, and gives their errors by name.
func everyCall(ctx context.Context, tab *client.Table) (reads, writes map[string]error) {
	h := b("h")
	reads = map[string]error{
		"get":       errOf(tab.Get(ctx, h, h)),
		"exist":     errOf(tab.Exist(ctx, h, h)),
		"ttl":       errOf(tab.TTL(ctx, h, h)),
		"count":     errOf(tab.SortKeyCount(ctx, h)),
		"sort keys": errOf(tab.GetSortKeys(ctx, h, client.MultiGetOptions{})),
		"batch":     errOf(tab.BatchGet(ctx, []client.Key{{HashKey: h}})),
		"scan":      errOf(tab.Scan(h, client.Range{}, client.ScanOptions{Reuse: true}).Next(ctx)),
		"record":    errOf(tab.GetRecord(ctx, h, h)),
		"changes":   errOf(tab.Changes(ctx, client.ChangesOptions{})),
		"ordered":   errOf(tab.Ordered().Get(ctx, "k")),
	}
	writes = map[string]error{
		"set":       tab.Set(ctx, h, h, h),
		"incr":      errOf(tab.Incr(ctx, h, h, 1)),
		"exchange":  errOf(tab.CompareExchange(ctx, h, h, h, h, 0)),
		"txn":       errOf(tab.Txn(h).Then(client.DeleteMutation(h)).Commit(ctx)),
		"wipe":      tab.Wipe(ctx, client.Wipe{All: true}),
		"update":    tab.Ordered().Delete(ctx, "k"),
		"duplicate": errOf(toolapi.Of(tab).Duplicate(ctx, 0, 1, nil)),
		"pegasus": toolapi.Of(tab).DuplicateToPegasus(ctx, 1,
			[]feed.Change{{Kind: feed.Remove, Key: key.AppendStored(nil, h, h)}}),
	}
	return reads, writes
}

func TestUndecodableReplies(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Reply: rawResult("\x0b\x00\x63\x7f\xff\xff\xff")}) // a string of 2 GB
		reads, writes := everyCall(t.Context(), s.tab)
		maps.Copy(reads, writes)
		for name, err := range reads {
			assert.ErrorIs(t, err, client.ErrProtocol, name)
			assert.Equal(t, writes[name] != nil, client.IsUnknownOutcome(err), name)
		}
	})
}

func TestFailedStorageIsNeverSuccess(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Reply: rawResult("\x08\x00\x01\x00\x00\x00\x05\x00")}) // field 1 = I/O error
		reads, writes := everyCall(t.Context(), s.tab)
		maps.Copy(reads, writes)
		for name, err := range reads {
			want := client.ErrStorage
			if name == "changes" || name == "duplicate" || name == "update" { // these fail in other ways, and lack their result
				want = client.ErrProtocol
			}
			assert.ErrorIs(t, err, want, name)
		}
	})
}

func TestRepliesWithoutFields(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Reply: rawResult("\x00")})
		reads, writes := everyCall(t.Context(), s.tab)
		for _, err := range []error{reads["record"], reads["changes"], writes["duplicate"], writes["update"], writes["wipe"]} {
			require.ErrorIs(t, err, client.ErrProtocol)
		}
	})
}

func TestTTLBeyondTheProtocolIsRefused(t *testing.T) {
	const year = 365 * 24 * time.Hour
	simulate(t, func(t *testing.T, s *sim) {
		for _, ttl := range []time.Duration{150 * year, math.MaxInt64, math.MinInt64} {
			assert.ErrorIs(t, s.tab.SetTTL(t.Context(), b("h"), nil, nil, ttl), client.ErrInvalidArgument, ttl)
		}
		require.NoError(t, s.tab.SetTTL(t.Context(), b("h"), nil, nil, 100*year))
		// To an increment, expiry times after 2084 would mean "take the TTL away".
		assert.ErrorIs(t, errOf(s.tab.IncrTTL(t.Context(), b("h"), nil, 1, 100*year)), client.ErrInvalidArgument)
	})
}

func TestAnyNumberOfScannersCoversTheTable(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		entries, _ := entriesOf(40, 40)
		must(s.tab.BatchSet(t.Context(), entries))
		for _, n := range []int{5, 7, 1 << 32} {
			rows := 0
			for _, scanner := range must(s.tab.UnorderedScanners(t.Context(), n, client.ScanOptions{})) {
				rows += len(collect(t, scanner))
			}
			require.Equal(t, len(entries), rows, "%d scanners", n)
		}
	})
}

// Slots divide by powers of two only. A scan of another table would miss partitions.
func TestScanOfOddPartitionsIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		routing := must(toolapi.Of(s.tab.Client()).QueryRouting(t.Context(), "temp"))
		s.reply(frame.RPCQueryConfig, &admin.QueryCfgResponse{Err: routing.Err, AppID: routing.AppID, PartitionCount: 6, Partitions: routing.Partitions[:6]})
		scanner := must(s.tab.UnorderedScanners(t.Context(), 1, client.ScanOptions{}))[0]
		require.ErrorIs(t, errOf(scanner.Next(t.Context())), client.ErrNotSupported)
	})
}

func TestDuplicateTellsSplitsFromRefusals(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.reply(frame.RPCArionDuplicate, &arion.DuplicateResponse{Err: base.ErrorCodeOf(code.ChildRegistered)})
		require.ErrorIs(t, errOf(toolapi.Of(s.tab).Duplicate(t.Context(), 0, 1, nil)), toolapi.ErrShardSplit)
		s.reply(frame.RPCArionDuplicate, &arion.DuplicateResponse{Err: base.ErrorCodeOf(code.OperationDisabled), Hint: "takes no changes"})
		_, err := toolapi.Of(s.tab).Duplicate(t.Context(), 0, 1, nil)
		require.ErrorIs(t, err, client.ErrDisabled)
		require.ErrorContains(t, err, "takes no changes")
	})
}
