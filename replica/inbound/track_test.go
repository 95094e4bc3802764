package inbound_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/inbound"
	"github.com/arionkv/arion/test/gatetest"
)

func TestNotesClaimNoMoreThanHasArrived(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.ModelName: "bins"}})
	var here inbound.Duplicated
	cannotTell := func() error {
		done := make(chan error, 1)
		from, to := txn.ProgressNotes()
		n.Inbound.DuplicateNotes(gatetest.User("root"), gatetest.Table, 0, from, to, func(d inbound.Duplicated, err error) {
			here = d
			done <- err
		})
		require.NoError(t, <-done)
		var a txn.Arrivals
		page := kv.Duplicate{Page: here.Notes}
		require.NoError(t, page.Each(func(_ uint64, c *feed.Change) error { return a.Take(here.Slots, c.Key, c.Value) }))
		_, _, err := a.Marks(here.NowMS)
		return err
	}
	ago := func(d time.Duration) uint64 { return uint64(time.Now().Add(-d).UnixMilli()) }
	send := func(page []byte, track kv.Track) error {
		require.NoError(t, duplicate(n, "root", &kv.Duplicate{Sender: kv.SenderBins, Table: 5, Slots: key.AllSlots, Page: page, Track: track}))
		return cannotTell()
	}
	settled := func(ms, history uint64) kv.Track {
		return kv.Track{On: true, SettledMS: ms, Slots: key.AllSlots, Table: here.Table, History: history}
	}
	require.ErrorIs(t, cannotTell(), txn.ErrNoNotes)
	require.ErrorIs(t, send(nil, settled(ago(0), here.History+1)), txn.ErrNotReported, "earlier pages went to another shard")
	require.ErrorIs(t, send(nil, settled(ago(-time.Hour), here.History)), txn.ErrNotReported, "the sender's clock is ahead")
	require.NoError(t, send(nil, settled(ago(time.Hour), here.History)))

	removal := feed.Change{Kind: feed.Remove, Key: make([]byte, key.SlotLen+kv.DigestLen), TimeMS: ago(time.Minute)}
	require.ErrorIs(t, send(removal.AppendTo(nil, 1), kv.Track{}), txn.ErrUnmarked, "as from a copy or an earlier release")
	require.NoError(t, send(nil, settled(ago(0), here.History)))
	require.NoError(t, send(nil, settled(ago(time.Hour), here.History)), "a late request")

	removal.Origin = feed.Origin{Table: 6, Version: 1}
	require.ErrorIs(t, send(removal.AppendTo(nil, 2), kv.Track{On: true}), txn.ErrNotReported, "relayed from a third table")
}
