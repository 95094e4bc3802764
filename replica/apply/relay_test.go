package apply

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// These tests say what a table passes on, through its own feed, of the changes that other clusters send.

// relayed applies a write and returns the changes that it leaves in the feed.
func (r *replica) relayed(w kv.Write) (all []feed.Change) {
	batch, found, err := r.engine.Get(ChangesKey(r.followed(now, w)[0].Version), nil)
	if require.NoError(r.t, err); found {
		require.NoError(r.t, feed.Read(batch, func(c *feed.Change) error { all = append(all, *c); return nil }))
	}
	return all
}

// sentBy9 is a page of the table 9 with changes of its version 7.
func sentBy9(sender kv.Sender, changes ...feed.Change) *kv.Duplicate {
	d := &kv.Duplicate{Sender: sender, Table: 9, Slots: key.AllSlots}
	for _, c := range changes {
		d.Page = c.AppendTo(d.Page, 7)
	}
	return d
}

var wipeOfAll = (&kv.WipeRule{What: kv.WipeAll}).AppendTo(nil)

func TestForeignChangesArePassedOnOnceWithTheirOrigin(t *testing.T) {
	for _, origin := range []feed.Origin{{}, {Table: 8, Version: 3}} {
		for _, c := range []feed.Change{
			{Kind: feed.Put, Key: enc("h", "new"), Value: []byte("v"), Expire: now + 99},
			{Kind: feed.Put, Key: enc("h", "old"), Value: []byte{}, Existed: true},
			{Kind: feed.Remove, Key: enc("h", "old"), Existed: true},
			{Kind: feed.Wipe, Key: wipeOfAll, Slots: upper},
			{Kind: feed.Drop, Key: []byte("set"), Slots: upper},
		} {
			r := newReplica(t)
			r.do(put("h", "old", "v", 0))
			c.TimeMS, c.Origin = stampAt(now+5), origin
			d := sentBy9(kv.SenderRecords, c)
			if c.Kind == feed.Drop {
				d.Sender = kv.SenderBins
			}
			c.Origin, c.Ends = cmp.Or(origin, feed.Origin{Table: 9, Version: 7}), true
			require.Equal(t, []feed.Change{c}, r.relayed(d))
			require.Greater(t, r.State().ClockMS, c.TimeMS)
			require.Empty(t, r.relayed(d), "delivered again")
		}
	}
}

func TestPutThatExpiredOnItsWayIsPassedOnAsADelete(t *testing.T) {
	r := newReplica(t)
	r.at(now-9, put("h", "old", "v", 0))
	expired := feed.Change{Kind: feed.Put, Key: enc("h", "old"), Value: []byte("late"), Expire: now - 1, TimeMS: stampAt(now - 5)}
	require.Equal(t, feed.Remove, r.relayed(sentBy9(kv.SenderRecords, expired))[0].Kind)
	r.requireStored("h", "old", "", now)

	expired.Key = enc("h", "never here")
	require.Empty(t, r.relayed(sentBy9(kv.SenderRecords, expired)))
	r.requireStored("h", "never here", "", now)
}

func TestTableThatOnlyReceivesKeepsTombstonesButNoFeed(t *testing.T) {
	r, theirs := newReplica(t), foreignPut("v", stampAt(now), 9, 1)
	r.at(now, theirs, remove("h", "s"))
	r.at(now+60, theirs)
	require.Empty(t, r.records(now+60, false))
	require.Zero(t, r.State().ChangesBytes)
}

func TestDeleteByACopyIsDatedBeforeTheCopy(t *testing.T) {
	r, began := newReplica(t), stampAt(now+5)
	r.at(now, put("h", "a", "v", 0), put("h", "b", "v", 0), put("h", "s", "v", 0))
	// The page is not in the order of its keys, and its writes are older than those here.
	d := sentBy9(kv.SenderRecords, feed.Change{Kind: feed.Put, Key: enc("h", "b")}, feed.Change{Kind: feed.Put, Key: enc("h", "a")})
	d.Copied = kv.Copied{From: enc("h", ""), To: key.StoredEnd, BeganMS: began, Known: 1}
	want := feed.Change{Kind: feed.Remove, Key: enc("h", "s"), TimeMS: began - 1, Origin: feed.Origin{Table: 9}, Existed: true, Ends: true}
	require.Equal(t, []feed.Change{want}, r.relayed(d))
	require.Equal(t, began, r.State().ClockMS, "so that a local write wins over it")

	r.do(foreignPut("written during the copy", began, 9, 8))
	r.requireStored("h", "s", "written during the copy", 0)
}

// A tombstone would be later than the truncation, and delete what a third cluster has written in between.
func TestCopyMakesNoDeleteOfATruncatedRecord(t *testing.T) {
	r, d := newReplica(t), sentBy9(kv.SenderBins)
	r.at(now, plainAdd(), &kv.Drop{Slots: key.AllSlots})
	d.Copied = kv.Copied{From: []byte{0, 0}, To: key.StoredEnd, BeganMS: stampAt(now + 5), Known: 1}
	require.Empty(t, r.relayed(d))
}

func TestCopyBringsTheWipesOfItsSender(t *testing.T) {
	from, to := newReplica(t), newReplica(t)
	from.at(now+1, wipeName("s"))
	to.at(now+1, put("as old as the wipe", "s", "v", 0))
	to.at(now+2, put("newer", "s", "v", 0))
	to.do(&kv.Duplicate{Table: 9, Slots: key.AllSlots, Page: AppendRules(nil, from.State().Drops, key.AllSlots, 1)})
	require.Equal(t, map[string]string{fmt.Sprintf("%q", enc("newer", "s")): "v until 0"}, to.records(now+2, false))
}

// Other clusters know a wipe by its time alone.
func TestWipeSeparatesWritesOfTheSameMillisecond(t *testing.T) {
	r := newReplica(t)
	r.at(now, put("before", "s", "v", 0), wipeName("s"), put("after", "s", "v", 0))
	for hashKey, outdated := range map[string]bool{"before": true, "after": false} {
		h, _, _ := r.stored(hashKey, "s")
		require.Equal(t, outdated, r.State().Drops.Outdates(enc(hashKey, "s"), h.WriteTimeMS), hashKey)
	}
}
