package client_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

func TestDuplicateGoesToTheShardOfItsSlot(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		const slot, sender = 0xa123, uint64(math.MaxUint64 - 1)
		changes := &kv.Duplicate{Table: 9, Slots: key.AllSlots}
		answer(t, s, fakekv.Match{RPC: frame.RPCArionDuplicate, Partition: 1 + int(key.PartitionAt(slot, 8))}, func(q *arion.DuplicateRequest) frame.Message {
			assert.Equal(t, []any{int32(slot), sender, changes.AppendTo(nil)}, []any{q.Slot, uint64(q.Table), q.Changes})
			return &arion.DuplicateResponse{
				Err: base.ErrorCodeOf(code.OK), Table: -1, FirstSlot: 0x8000, EndSlot: key.SlotCount,
				History: 3, Known: 4, CopyNext: b("next"), Hidden: new(false),
			}
		})
		s.refuse(frame.RPCArionDuplicate, 1, code.Timeout) // changes may come twice
		want := toolapi.Duplicated{Table: math.MaxUint64, Slots: key.Slots{From: 0x8000, To: key.SlotCount},
			History: 3, Known: 4, Next: b("next")}
		require.Equal(t, want, must(toolapi.Of(s.tab).Duplicate(t.Context(), slot, sender, changes)))
	})
}

func TestReceiverThatIgnoresTheChecksIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.reply(frame.RPCArionDuplicate, &arion.DuplicateResponse{Err: base.ErrorCodeOf(code.OK), CopyNext: []byte{}})
		_, err := toolapi.Of(s.tab).DuplicateRules(t.Context(), 0, b("a wipe"), nil)
		require.ErrorIs(t, err, client.ErrProtocol)
		require.ErrorContains(t, err, "upgrade this server")
	})
}

func TestDuplicateToPegasus(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, kept, gone := t.Context(), key.AppendStored(nil, b("h"), b("kept")), key.AppendStored(nil, b("h"), b("gone"))
		changes := []feed.Change{
			{Kind: feed.Put, Key: gone, TimeMS: 5}, {Kind: feed.Remove, Key: gone, TimeMS: 5},
			{Kind: feed.Put, Key: kept, TimeMS: 5, Value: b("v"), Expire: uint32(time.Now().Unix() + 60 - key.EpochUnix)},
		}
		answer(t, s, fakekv.Match{RPC: "DUPLICATE"}, func(q *rrdb.DuplicateRequest) frame.Message {
			for _, e := range q.Entries {
				assert.EqualValues(t, 5000, e.GetTimestamp(), "microseconds")
			}
			return nil
		})
		require.ErrorContains(t, toolapi.Of(s.tab).DuplicateToPegasus(ctx, fakekv.PeerID+1, changes),
			"cluster id is unconfigured")
		require.NoError(t, toolapi.Of(s.tab).DuplicateToPegasus(ctx, fakekv.PeerID, changes))
		require.Equal(t, []client.Record{{SortKey: b("kept"), Value: b("v")}}, must(s.tab.MultiGetRange(ctx, b("h"), client.RangeOptions{})).Records)
		require.Equal(t, time.Minute, must(s.tab.TTL(ctx, b("h"), b("kept"))))
		err := toolapi.Of(s.tab).DuplicateToPegasus(ctx, fakekv.PeerID, []feed.Change{{Key: b("x")}})
		require.ErrorIs(t, err, client.ErrInvalidArgument)
	})
}
