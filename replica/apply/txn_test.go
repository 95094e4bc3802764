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
