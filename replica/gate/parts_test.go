package gate

import (
	"bytes"
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

func TestFenceOfOrderedWrites(t *testing.T) {
	f := fence{readable("/a/*", "/one"), setting.ModelOrdered, "ada"}
	for _, tc := range []struct {
		act      kv.Act
		from, to string
		session  int64
		admitted bool
	}{
		{kv.ActPut, "/a/b/c", "", kv.NoSession, true},
		{kv.ActPut, "/b/a", "", kv.NoSession, false},
		{kv.ActPut, "/one", "", sessionID("ada", 1), true},
		{kv.ActPut, "/one", "", sessionID("bob", 1), false},
		{kv.ActAppend, "/one", "", kv.NoSession, false},
		{kv.ActRemove, "/a", "", 0, false},
		{kv.ActRemoveRange, "/a/", "/a//", 0, true},
		{kv.ActRemoveRange, "/a/x", "/a/x/y", 0, false}, // /b/x lies between them
		{kv.ActOpenSession, "", "", 0, true},
		{kv.ActOpenSession, "", "", 7, false},
		{kv.ActCloseSession, "", "", 7, false},
	} {
		step := kv.Step{Act: tc.act, Key: key.AppendOrdered(nil, tc.from), End: key.AppendOrdered(nil, tc.to), Session: tc.session}
		require.Equal(t, tc.admitted, f.admitsWrite(&kv.Update{Steps: []kv.Step{step}}), "%+v", tc)
	}
	require.False(t, f.admitsWrite(&kv.Wipe{}))
	require.False(t, f.hasKey(key.AppendNumbered(nil, 0, key.RowChange, 1)), "a get would not filter the events")
}

func TestFenceOfSetsInFeeds(t *testing.T) {
	f := fence{readable("carts"), setting.ModelBins, "ada"}
	for set, shown := range map[string]bool{"carts": true, "cards": false} {
		require.Equal(t, shown, f.showsChange(&feed.Change{Kind: feed.Put, Value: (&row.Row{Set: []byte(set)}).AppendTo(nil)}))
		require.Equal(t, shown, f.showsChange(&feed.Change{Kind: feed.Drop, Key: []byte(set)}))
	}
}

func TestFenceOfRecordWrites(t *testing.T) {
	f := fence{readable("eu:*", "own"), setting.ModelRecords, "ada"}
	for hashKey, want := range map[string]bool{"eu:": true, "eu:7": true, "own": true, "eu": false, "owner": false, "": false} {
		h := []byte(hashKey)
		k := key.AppendStored(nil, h, []byte("eu:7")) // a sort key names no part
		for _, w := range []kv.Write{&kv.Put{Key: k}, &kv.Remove{Key: k}, &kv.Add{Key: k}, &kv.Mutate{HashKey: h}, &kv.Txn{HashKey: h}} {
			require.Equal(t, want, f.admitsWrite(w), "%T of %q", w, hashKey)
		}
		for _, kind := range []feed.Kind{feed.Put, feed.Remove} {
			require.Equal(t, want, f.showsChange(&feed.Change{Kind: kind, Key: k}), hashKey)
		}
	}
	for _, w := range []kv.Write{&kv.Duplicate{}, &kv.Drop{Set: []byte("own")}, &kv.Put{Key: []byte("own")}, nil} {
		require.False(t, f.admitsWrite(w), "%T", w)
	}
	require.False(t, f.admitsQuery(&kv.Find{}), "nothing would filter its rows")
	require.True(t, f.showsChange(&feed.Change{Kind: feed.Wipe}), "or a follower would keep what is gone")
}

// keysUpTo returns all keys of at most n characters out of "/ab".
func keysUpTo(n int) []string {
	keys := []string{""}
	for i := 0; len(keys[i]) < n; i++ {
		keys = append(keys, keys[i]+"/", keys[i]+"a", keys[i]+"b")
	}
	return keys
}

// No range that is admitted holds a key of others, and none that holds an own key is kept secret.
func TestFenceOfAllShortRanges(t *testing.T) {
	for _, natural := range []bool{false, true} {
		var keys [][]byte
		for _, k := range keysUpTo(4) {
			if keys = append(keys, key.AppendOrdered(nil, k)); natural {
				key.Flatten(keys[len(keys)-1])
			}
		}
		slices.SortFunc(keys, bytes.Compare)
		for _, prefix := range []string{"a", "/a/", "a//"} {
			checkRanges(t, keys, prefix)
		}
	}
}

func checkRanges(t *testing.T, sorted [][]byte, prefix string) {
	f, admitted := fence{readable(prefix + "*"), setting.ModelOrdered, "ada"}, 0
	for i, from := range sorted {
		own := 0
		for j := i + 1; j < len(sorted); j++ {
			if bytes.HasPrefix(key.AppendUnordered(nil, sorted[j-1]), []byte(prefix)) {
				own++
			}
			if f.admitsStep(&kv.Step{Act: kv.ActRemoveRange, Key: from, End: sorted[j]}) {
				admitted++
				require.Equal(t, j-i, own, "%q to %q for %s*", from, sorted[j], prefix)
			}
			if own > 0 && f.ownEvents(kv.AppendEvent(nil, &kv.Event{What: kv.RemovedRange, Key: from, End: sorted[j]})) == nil {
				t.Fatalf("%s* is not told of %q to %q", prefix, from, sorted[j])
			}
		}
	}
	require.Positive(t, admitted, prefix)
}

// Arion's own client can ask for any row of an ordered table.
func TestFenceOfOrderedRows(t *testing.T) {
	f := fence{readable("a*"), setting.ModelOrdered, "ada"}
	own, other := key.AppendOrdered(nil, "a/1"), key.AppendOrdered(nil, "secret")
	records := slices.Clip(key.AppendRow(nil, 0, key.RowRecord))
	for name, c := range map[string]struct {
		row   []byte
		shown bool
	}{
		"own record":           {append(records, own...), true},
		"other record":         {append(records, other...), false},
		"entry of own record":  {append(key.AppendIndex(nil, 0, "x", other), own...), true},
		"entry of other":       {append(key.AppendIndex(nil, 0, "a", own), other...), false},
		"own session":          {key.AppendNumbered(nil, 0, key.RowSession, uint64(sessionID("ada", 1))), true},
		"other session":        {key.AppendNumbered(nil, 0, key.RowSession, uint64(sessionID("bob", 1))), false},
		"what a session owns":  {append(key.AppendNumbered(nil, 0, key.RowOwned, 1), other...), false},
		"outcome of any write": {key.AppendNumbered(nil, 0, key.RowOnce, 1), false},
	} {
		require.Equal(t, c.shown, f.shows(c.row, &kv.Record{}), name)
		for n := range c.row {
			require.True(t, !f.hasKey(c.row[:n]) || c.shown, "%d bytes of %s", n, name)
		}
	}
	require.False(t, f.admitsQuery(&kv.Lookup{Prefix: append(records, own...), Keys: [][]byte{other}}))
}

func TestFenceChecksEveryKeyOfALookup(t *testing.T) {
	f := fence{Parts: readable("a*"), model: setting.ModelRecords}
	own, other := key.AppendStored(nil, []byte("a"), []byte("b")), key.AppendStored(nil, []byte("b"), []byte("a"))
	require.True(t, f.admitsQuery(&kv.Lookup{Keys: [][]byte{own, own}}))
	for _, keys := range [][][]byte{{own, other}, {other, own}, {own, own[:3]}} {
		require.False(t, f.admitsQuery(&kv.Lookup{Keys: keys}))
	}
	f.model = setting.ModelOrdered
	require.False(t, f.admitsStep(&kv.Step{Act: 200, Key: key.AppendOrdered(nil, "a")}), "a kind of step that is added later")
}

// A deletion of bins does not name its set. Withheld, it would leave the record in a consumer's copy.
func TestFeedOfOneSetHasAllDeletionsThatMayConcernIt(t *testing.T) {
	f := fence{readable("carts"), setting.ModelBins, "ada"}
	require.True(t, f.showsChange(&feed.Change{Kind: feed.Remove, Key: make([]byte, key.SlotLen+kv.DigestLen)}))
	require.True(t, f.showsChange(&feed.Change{Kind: feed.Drop}), "of all sets")
	require.False(t, f.showsChange(&feed.Change{Kind: feed.Put, Value: []byte("no row")}), "a value of an unknown set")
}

// A subscriber resumes by the number of the last row, so rows are emptied and not left out.
func TestRowOfNotificationsKeepsOnlyTheCallersEvents(t *testing.T) {
	f := fence{readable("a*"), setting.ModelOrdered, "ada"}
	event := func(k string) []byte {
		return kv.AppendEvent(nil, &kv.Event{What: kv.Created, Key: key.AppendOrdered(nil, k)})
	}
	own, secret := event("apple"), event("secret")
	for name, tc := range map[string]struct{ stored, want []byte }{
		"mixed":          {slices.Concat(secret, own, secret), own},
		"only of others": {secret, nil},
		"damaged":        {slices.Concat(own, secret[:len(secret)/2]), own},
	} {
		r := kv.Record{Value: bytes.Clone(tc.stored)}
		borrowed := r.Value
		require.True(t, f.shows(key.AppendNumbered(nil, 0, key.RowChange, 1), &r), name)
		require.Equal(t, tc.want, r.Value, name)
		require.Equal(t, tc.stored, borrowed, "%s: the bytes belong to the engine", name)
	}
}

// readable returns the right to read the parts of a table that match the patterns.
func readable(patterns ...string) acl.Parts {
	var user acl.User
	for _, part := range patterns {
		user.Grants = append(user.Grants, acl.Granted{Role: "reader", Tables: "t", Part: part})
	}
	rights := (&acl.Rules{Users: map[string]acl.User{"ada": user}}).Effective("ada", nil, netip.Addr{})
	parts, _ := rights.Parts(acl.Read, "t")
	return parts
}

func TestSessionIDsAreExactInJavaScript(t *testing.T) {
	for below := range uint32(1000) {
		require.Less(t, sessionID("ada", ^below), int64(1)<<53)
	}
}
