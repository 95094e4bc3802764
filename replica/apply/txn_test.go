package apply

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

func ifVersion(version uint64, then ...kv.Mutation) kv.Write {
	return &kv.Txn{HashKey: []byte("h"), If: []kv.Condition{when(kv.IfVersion, "s", string(number(int64(version))), false)}, Then: then}
}

func TestOneOfTwoWritersByVersionWins(t *testing.T) {
	r, version := newReplica(t), uint64(0)
	for range 2 { // to create it, and to change it
		outs := r.at(now, ifVersion(version, set("s", "first", now+5)), ifVersion(version, set("s", "second", 0)))
		require.Equal(t, []kv.Status{kv.OK, kv.Unmet}, []kv.Status{outs[0].Status, outs[1].Status})
		version = outs[0].Version
	}
	outs := r.at(now+5, ifVersion(version), ifVersion(0))
	require.Equal(t, []kv.Status{kv.Unmet, kv.OK}, []kv.Status{outs[0].Status, outs[1].Status}, "it has expired")
}

// A client goes on from the version of its own write, or of a get in a Txn.
func TestVersionTellsOfALaterWriteInTheSameEntry(t *testing.T) {
	change := feed.Change{Kind: feed.Put, Key: enc("h", "s"), Value: []byte("2")}
	for _, theirs := range []kv.Write{
		put("h", "s", "2", 0), incr("h", "s", 1, 0), mutate("h", set("s", "2", 0)), txnOf(set("s", "2", 0)),
		&kv.Duplicate{Sender: kv.SenderPegasus, Slots: key.AllSlots, Page: change.AppendTo(nil, 1)},
	} {
		r := newReplica(t)
		outs := r.followed(now, ifVersion(0, set("s", "1", 0)), put("other", "s", "v", 0), theirs)
		require.Equal(t, kv.Unmet, r.followed(now, ifVersion(outs[0].Version))[0].Status, "%T", theirs)
		require.Equal(t, []string{"1 h/s=1 |", "1 other/s=v |"}, r.changesOf(outs[0].Version))
		require.Equal(t, []string{"1 h/s=2 was |"}, r.changesOf(outs[2].Version))

		read := r.at(now, put("h", "s", "1", 0), txnOf(kv.Mutation{Kind: kv.KindGet, SortKey: []byte("s")}), theirs)[1].Got[0]
		require.Equal(t, kv.Unmet, r.do(ifVersion(read.Version)).Status, "%T", theirs)
	}
}

func TestOpenRangeEndsWithItsHashKey(t *testing.T) {
	r := newReplica(t)
	neighbour := enc("h", "")
	neighbour[len(neighbour)-1]++ // another hash key in the same slot
	r.at(now, put("h", "a", "1", 0), put("h", "b", "2", 0), put("h", "\xff\xff", "3", 0), &kv.Put{Key: neighbour})
	r.do(txnOf(kv.Mutation{Kind: kv.KindRemoveRange, SortKey: []byte("b")}))
	require.Equal(t, []string{string(enc("h", "a")), string(neighbour)}, slices.Sorted(maps.Keys(r.rows())))
}

func removeRange(from, to string) kv.Mutation {
	return kv.Mutation{Kind: kv.KindRemoveRange, SortKey: []byte(from), Value: []byte(to)}
}

func get(sortKey string) kv.Mutation { return kv.Mutation{Kind: kv.KindGet, SortKey: []byte(sortKey)} }

func TestTxnReadsARangeOnce(t *testing.T) {
	r := newReplica(t)
	r.do(mutate("h", set("a", "", 0), set("b", "", 0), set("c", "", 0), set("d", "", 0)))
	require.Equal(t, 3, r.rowsReadBy(txnOf(removeRange("a", "d"))))
}

func TestRangeOfATxnSeesTheStepsBeforeIt(t *testing.T) {
	r := newReplica(t)
	r.do(mutate("h", set("c", "old", 0), set("d", "old", 0), set("e", "old", 0)))
	out := r.followed(now, txnOf(
		set("a", "1", 0), set("b", "2", 0), set("c", "3", 0), drop("d"), set("f", "4", 0),
		removeRange("b", "f"), removeRange("b", "f"), removeRange("f", "a"), set("e", "5", 0),
	))[0]
	require.Equal(t, []string{
		"1 h/a=1", "1 h/b=2", "1 h/c=3 was", "2 h/d= was", "1 h/f=4",
		"2 h/b= was", "2 h/c= was", "2 h/e= was", "1 h/e=5 |",
	}, r.changesOf(out.Version), "each live record is removed once, in the order of keys")
	require.Len(t, r.rows(), 3)
}

func TestFirstFailingConditionDecidesATxn(t *testing.T) {
	holds, fails, senseless := when(kv.IfExists, "s", "", false), when(kv.IfAbsent, "s", "", false), when(kv.IfIntLess, "s", "1", false)
	for _, c := range []struct {
		conditions []kv.Condition
		status     kv.Status
		value      string
	}{
		{nil, kv.OK, "then"},
		{[]kv.Condition{holds, holds}, kv.OK, "then"},
		{[]kv.Condition{holds, fails}, kv.Unmet, "else"},
		{[]kv.Condition{fails, senseless}, kv.Unmet, "else"},
		{[]kv.Condition{senseless, fails}, kv.Invalid, "text"},
	} {
		r := newReplica(t)
		r.do(put("h", "s", "text", 0))
		out := r.do(&kv.Txn{HashKey: []byte("h"), If: c.conditions, Then: []kv.Mutation{set("s", "then", 0)}, Else: []kv.Mutation{set("s", "else", 0)}})
		require.Equal(t, c.status, out.Status)
		r.requireStored("h", "s", c.value, 0)
	}
}

func TestGetsOfATxnReturnWholeRecordsInOrder(t *testing.T) {
	r := newReplica(t)
	r.do(mutate("h", set("a", "first", now+9), set("b", "other", 0), set("expired", "v", now+1)))
	prolong := func(sortKey string) kv.Mutation {
		return kv.Mutation{Kind: kv.KindExpire, SortKey: []byte(sortKey), Expire: now + 50}
	}
	out := r.at(now+1, txnOf(get("a"), prolong("a"), get("b"), get("a"), prolong("expired"), get("expired")))[0]
	require.Equal(t, []kv.Got{
		{Exists: true, Record: kv.Record{Value: []byte("first"), Expire: now + 9, Version: 1, WriteTimeMS: stampAt(now)}},
		{Exists: true, Record: kv.Record{Value: []byte("other"), Version: 1, WriteTimeMS: stampAt(now)}},
		{Exists: true, Record: kv.Record{Value: []byte("first"), Expire: now + 50, Version: 2, WriteTimeMS: stampAt(now + 1)}},
		{},
	}, out.Got)
}
