package client_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// A wipe of another cluster is about the slots of its shard there, and loses against later writes.
func TestDuplicatedWipeSparesWhatTheServerSpares(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		f := s.Feed("temp", setting.ModelRecords)
		f.Split(0x4000)
		f.Split(0x8000)
		c, slots := follow(t, s, client.ChangesOptions{}), key.Slots{From: 0x6000, To: 0xa000}
		for _, offset := range []int64{0, -2, 2} {
			now, rule := time.Now().UnixMilli(), kv.WipeRule{What: kv.WipeAll}
			if offset != 0 {
				rule.BeforeMS = uint64(now + offset)
			}
			f.Append(feed.Change{Kind: feed.Wipe, Key: rule.AppendTo(nil), Slots: slots, Origin: feed.Origin{Table: 7, Version: 1}})
			drops, _ := new(kv.Drops).WithForeignWipe(rule, 2, uint64(now), slots)
			wipes := catchUp(c)
			require.Len(t, wipes, 2, "the first shard is not concerned")
			for i := range 200 {
				h, written := b(fmt.Sprint(i)), now-3+int64(i%7)
				gone := slices.ContainsFunc(wipes, func(c client.Change) bool { return c.Wipes(h, nil, time.UnixMilli(written)) })
				require.Equal(t, drops.Wiped(key.AppendStored(nil, h, nil), 1, uint64(written)), gone, "record %d, offset %d", i, offset)
			}
		}
	})
}

// The consumer learns of a split from a page. Without that it could not place those of the new shard.
func TestDamagedPageStartsNoSecondFollower(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Feed("temp", setting.ModelRecords)
		first := follow(t, s, client.ChangesOptions{})
		require.NoError(t, first.Close())
		synctest.Wait()
		damaged := s.reply(frame.RPCArionChanges, &arion.ChangesResponse{Err: base.ErrorCodeOf(code.OK), EndSlot: 0x8000, Page: b("\x01\x7f")})
		c := follow(t, s, client.ChangesOptions{Cursor: first.Cursor()})
		synctest.Wait()
		require.ErrorIs(t, errOf(c.Next()), client.ErrProtocol)
		require.Equal(t, 1, damaged.Hits())
	})
}
