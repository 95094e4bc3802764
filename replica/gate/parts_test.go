package gate

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/shard"
)

func TestFenceOfOrderedWrites(t *testing.T) {
	f := fence{auth.ReadableParts([]string{"/a/*", "/one"}), setting.ModelOrdered, "ada"}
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
	f := fence{auth.ReadableParts([]string{"carts"}), setting.ModelBins, "ada"}
	for set, shown := range map[string]bool{"carts": true, "cards": false} {
		require.Equal(t, shown, f.showsChange(&feed.Change{Kind: feed.Put, Value: (&row.Row{Set: []byte(set)}).AppendTo(nil)}))
		require.Equal(t, shown, f.showsChange(&feed.Change{Kind: feed.Drop, Key: []byte(set)}))
	}
}

// oneByOne copies sorted keys, one to a page.
type oneByOne struct {
	source
	keys [][]byte
}

func (s oneByOne) CopyFrom(_ feed.Position, from []byte, _ int) (shard.Changes, error) {
	i, _ := slices.BinarySearchFunc(s.keys, from, bytes.Compare)
	if i == len(s.keys) {
		return shard.Changes{}, nil
	}
	return shard.Changes{Page: (&feed.Change{Kind: feed.Put, Key: s.keys[i]}).AppendTo(nil, 1), Next: append(bytes.Clone(s.keys[i]), 0)}, nil
}

func TestCopyTellsNoHiddenKey(t *testing.T) {
	var s oneByOne
	for i := range 60 {
		s.keys = append(s.keys, key.Append([]byte{0, byte(i / 7)}, []byte([]string{"hidden", "public", "secret"}[i%3]), []byte{byte(i)}))
	}
	slices.SortFunc(s.keys, bytes.Compare)
	f, shown := Follow{Copy: true}, 0
	for more := true; more; more = len(f.From) > 0 {
		out, err := f.read(s, fence{Parts: auth.ReadableParts([]string{"public"})})
		require.NoError(t, err)
		require.NotRegexp(t, "hidden|secret", string(out.Page)+string(out.Next))
		f.From, shown = out.Next, shown+bytes.Count(out.Page, []byte("public"))
	}
	require.Equal(t, 20, shown)
}
