package apply

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// These tests say which write wins a conflict between clusters. That all clusters agree on the winner is
// checked in duplicate_test.go.

// foreignPut writes h/s in another table. An empty value is a delete.
func foreignPut(value string, atMS, table, version uint64) *kv.Duplicate {
	c := feed.Change{Kind: feed.Put, Key: enc("h", "s"), Value: []byte(value), TimeMS: atMS}
	if value == "" {
		c.Kind = feed.Remove
	}
	return &kv.Duplicate{Table: table, Slots: key.AllSlots, Page: c.AppendTo(nil, version)}
}

func sentEntry(sec uint32, duplication uint64, cursor string) []byte {
	return other(command.KindSent, sec, command.Sent{Duplication: duplication, Cursor: []byte(cursor)}.AppendTo(nil))
}

const keepDeletesSec = KeepDeletesMS / 1000

func TestConflictsGoByTimeThenTableThenVersion(t *testing.T) {
	at := stampAt(now)
	rising := []kv.Write{foreignPut("0", at-1, 9, 9), foreignPut("1", at, 4, 9), foreignPut("2", at, 6, 1), foreignPut("3", at, 6, 2), foreignPut("4", at+1, 1, 1)}
	for i, first := range rising {
		for j, second := range rising {
			r := newReplica(t)
			r.at(now, first, second)
			r.requireStored("h", "s", fmt.Sprint(max(i, j)), 0)
		}
		r := newReplica(t)
		r.Number = 5
		r.at(now, put("h", "s", "local", 0), first)
		_, value, _ := r.stored("h", "s")
		require.Equal(t, i < 2, value == "local", "a local write ranks by the number of its own table")
	}
}

func TestLocalWriteWinsOverWhatArrivedBeforeIt(t *testing.T) {
	for _, value := range []string{"theirs", ""} {
		r, fromTheFuture := newReplica(t), foreignPut(value, stampAt(now+60), 9, 1)
		r.at(now, fromTheFuture, put("h", "s", "ours", 0))
		r.do(fromTheFuture)
		r.requireStored("h", "s", "ours", 0)
	}
}

// Otherwise a write would circle between the clusters for ever.
func TestEchoesAndRepeatsMakeNoChange(t *testing.T) {
	r := newReplica(t)
	r.Number = 5
	version := r.followed(now, put("h", "s", "v", 0))[0].Version
	echo := feed.Change{Kind: feed.Put, Key: enc("h", "s"), Value: []byte("v"), TimeMS: stampAt(now), Origin: feed.Origin{Table: 5, Version: version}}
	changes := func(w kv.Write) []string { return r.changesOf(r.followed(now, w)[0].Version) }
	require.Empty(t, changes(&kv.Duplicate{Table: 9, Slots: key.AllSlots, Page: echo.AppendTo(nil, 77)}))

	theirs := foreignPut("w", stampAt(now+1), 9, 78)
	require.Equal(t, []string{"1 h/s=w was |"}, changes(theirs))
	require.Empty(t, changes(theirs))
}

func TestDeleteIsRememberedForADay(t *testing.T) {
	for after, records := range map[uint32]int{keepDeletesSec: 0, keepDeletesSec + 1: 1} {
		for _, compacted := range []bool{false, true} {
			r := newReplica(t)
			r.run(sentEntry(now, 1, "cursor"))
			r.at(now, put("h", "s", "v", 0), remove("h", "s"))
			r.run(sentEntry(now+after/2, 1, "cursor"), sentEntry(now+after, 1, "cursor"))
			if compacted {
				r.compact()
			}
			r.do(foreignPut("older", stampAt(now-1), 9, 1))
			require.Len(t, r.records(now+after, false), records, "after %d s, compacted: %t", after, compacted)
		}
	}
}

func TestTombstonesEndADayAfterDuplication(t *testing.T) {
	r := newReplica(t)
	r.run(sentEntry(now, 1, "cursor"))
	r.at(now+keepDeletesSec, put("h", "s", "v", 0), remove("h", "s"), remove("h", "never"))
	r.requireStored("h", "s", "", now+keepDeletesSec)
	r.requireAbsent("h", "never")

	r.at(now+keepDeletesSec+1, put("h", "s", "v", 0), remove("h", "s"))
	r.requireAbsent("h", "s")
	require.Equal(t, r.State().ClockSec(), r.State().PurgeSec())
}

// With times left in the future, compactions would purge records that have not expired.
func TestClockSetBackTakesThePurgeTimeWithIt(t *testing.T) {
	r := newReplica(t)
	r.run(sentEntry(now+1_000_000, 1, "cursor"))
	r.run(other(command.KindClockBack, now, nil))
	r.do(put("h", "s", "v", now+10))
	r.compact()
	r.requireStored("h", "s", "v", now+10)
	require.Equal(t, stampAt(now), r.State().DuplicatedMS)
}

func TestEachDuplicationHasItsCursor(t *testing.T) {
	r := newReplica(t)
	r.run(sentEntry(now, 1, "old"), sentEntry(now, 2, "two"), sentEntry(now, 3, "three"), sentEntry(now, 1, "new"), sentEntry(now+9, 3, ""))
	for id, want := range map[uint64]string{1: "new", 2: "two", 3: ""} {
		got, found, err := r.engine.Get(SentKey(id), nil)
		require.NoError(t, err)
		require.Equal(t, []any{want, want != ""}, []any{string(got), found})
	}
	require.Equal(t, stampAt(now), r.State().DuplicatedMS, "the end of a duplication does not prolong tombstones")
}

func TestWritesOfPegasusApplyInOrderAndAreMarked(t *testing.T) {
	r := newReplica(t)
	d := &kv.Duplicate{Sender: kv.SenderPegasus, Slots: key.AllSlots}
	for i, value := range []string{"first", "", "last"} {
		d.Page = append(d.Page, foreignPut(value, stampAt(now+50-uint32(i)), 0, 1).Page...)
	}
	r.followed(now, d, put("h", "local", "v", 0))
	r.requireStored("h", "s", "last", 0)
	require.Equal(t, stampAt(now), r.State().ClockMS, "their times mean nothing")

	batch, _, err := r.engine.Get(ChangesKey(1), nil)
	require.NoError(t, err)
	var marks []bool
	require.NoError(t, feed.Read(batch, func(c *feed.Change) error { marks = append(marks, c.FromPegasus); return nil }))
	require.Equal(t, []bool{true, true, true, false}, marks)
}

func TestCopyDeletesOnlyWhatTheSenderHad(t *testing.T) {
	const sender, third, known = 9, 8, 10
	began, r := stampAt(now), newReplica(t)
	cases := map[string]struct {
		h     record.Header
		stays bool
	}{
		"ours, delivered":         {record.Header{Index: known}, false},
		"ours, not yet delivered": {record.Header{Index: known + 1}, true},
		"of a third, delivered":   {record.Header{Index: known, Origin: record.Origin{Table: third}}, false},
		"of a third, not yet":     {record.Header{Index: known + 1, Origin: record.Origin{Table: third}}, true},
		"theirs, before the copy": {record.Header{Index: known + 1, WriteTimeMS: began - 1, Origin: record.Origin{Table: sender}}, false},
		"theirs, since it began":  {record.Header{Index: known, WriteTimeMS: began, Origin: record.Origin{Table: sender}}, true},
		"s":                       {record.Header{Index: known, WriteTimeMS: began}, true}, // is in the copy
		"a key before the range":  {record.Header{Index: known}, true},
		"z":                       {record.Header{Index: known}, true}, // is where the range ends
	}
	var b engine.Batch
	for name, c := range cases {
		b.PutHeader(enc("h", name), c.h, []byte("v"))
	}
	require.NoError(t, r.engine.Apply(&b))
	d := foreignPut("older", began-5, sender, 1)
	d.Copied = kv.Copied{From: enc("h", "b"), To: enc("h", "z"), BeganMS: began, Known: known}
	require.Nil(t, r.do(d).Next)
	for name, c := range cases {
		_, value, _ := r.stored("h", name)
		require.Equal(t, c.stays, value == "v", name)
	}
}

func TestCopyOverManyRecordsGoesOnInAnotherEntry(t *testing.T) {
	r := newReplica(t)
	var b engine.Batch
	for i := range maxCleared {
		b.PutHeader(enc("h", fmt.Sprintf("%05d", i)), record.Header{Index: 9}, nil)
	}
	b.PutHeader(enc("h", "last"), record.Header{Index: 1}, []byte("v"))
	require.NoError(t, r.engine.Apply(&b))

	d := &kv.Duplicate{Table: 9, Slots: key.AllSlots, Copied: kv.Copied{From: enc("h", ""), To: key.StoredEnd, BeganMS: stampAt(now), Known: 1}}
	d.Copied.From = r.do(d).Next
	require.Equal(t, enc("h", "last"), d.Copied.From)
	r.requireStored("h", "last", "v", 0)
	require.Nil(t, r.do(d).Next)
	r.requireStored("h", "last", "", now)
}

// The receiver refuses a page with a rule that reaches beyond the page's slots.
func TestRulesOfACopyAreCutToItsSlots(t *testing.T) {
	d, _ := (*kv.Drops)(nil).With([]byte("everywhere"), 1, 1)
	d, _ = d.WithForeign([]byte("overlapping"), 2, 2, key.Slots{From: 5, To: 15})
	d, _ = d.WithForeign([]byte("adjacent"), 3, 3, key.Slots{From: 20, To: 30})
	page := kv.Duplicate{Sender: kv.SenderBins, Table: 9, Slots: key.Slots{From: 10, To: 20}}
	page.Page = AppendRules(nil, d, page.Slots, 7)
	require.True(t, page.Valid())

	var got []string
	require.NoError(t, page.Each(func(version uint64, c *feed.Change) error {
		got = append(got, fmt.Sprintf("%d: %s before %d in %d-%d", version, c.Key, c.TimeMS, c.Slots.From, c.Slots.To))
		return nil
	}))
	require.Equal(t, []string{"7: everywhere before 1 in 10-20", "7: overlapping before 2 in 10-15"}, got)
}
