package changefeed_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/changefeed"
	"github.com/arionkv/arion/test/gatetest"
)

func TestRightsOfGroups(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	ask := func(user string, do group.Action, name string) (group.Reply, error) {
		q := group.Request{Do: do, Group: name, Worker: "w", Ranges: group.Ranges{{Slots: key.AllSlots, At: feed.Position{History: 1}}}}
		return changefeed.Coordinate(t.Context(), n.Gate, &changefeed.GroupCall{Who: gatetest.User(user), Table: gatetest.Table, Request: q})
	}
	for _, step := range []struct {
		user string
		do   group.Action
		name string
		want error
	}{
		{"root", group.Create, "all", nil}, {"bob", group.Claim, "all", nil}, {"dan", group.Claim, "all", kv.ErrForbidden},
		{"dan", group.List, "", kv.ErrForbidden}, {"bob", group.Reset, "all", kv.ErrForbidden}, {"bob", group.Delete, "all", kv.ErrForbidden},
		{"ada", group.Claim, "all", kv.ErrInvalid}, {"ada", group.Create, "part", nil},
		{"bob", group.Claim, "part", kv.ErrForbidden},
		{"root", group.Reset, "part", nil}, {"ada", group.Claim, "part", nil}, {"bob", group.Create, "a b", kv.ErrInvalid},
	} {
		_, err := ask(step.user, step.do, step.name)
		require.ErrorIs(t, err, step.want, step)
	}
	for user, want := range map[string]int{"ada": 1, "bob": 2} {
		r, err := ask(user, group.List, "")
		require.NoError(t, err)
		require.Len(t, r.Groups, want, user)
	}
}

func TestOnlyItsOwnerConsumesAGroup(t *testing.T) {
	n := gatetest.Start(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}, Rules: `{"users": {
		"ada": {"grants": [{"role": "reader", "tables": "t"}]},
		"bob": {"grants": [{"role": "reader", "tables": "t"}]},
		"ops": {"grants": [{"role": "operator", "tables": "*"}]}}}`})
	start, err := changefeed.Read(t.Context(), n.Gate, gatetest.Follow("ops", feed.Position{}))
	require.NoError(t, err, "a reset needs the position")
	_, err = changefeed.Read(t.Context(), n.Gate, gatetest.Follow("ops", start.At))
	require.ErrorIs(t, err, kv.ErrForbidden)
	for _, step := range []struct {
		user  string
		do    group.Action
		owner string
		want  error
	}{
		{"bob", group.CreateOwned, "ada", kv.ErrForbidden}, {"bob", group.CreateOwned, "bob", nil},
		{"ada", group.CreateOwned, "ada", kv.ErrInvalid}, {"ada", group.Claim, "", kv.ErrForbidden},
		{"ada", group.Commit, "", kv.ErrForbidden}, {"ada", group.SetOwner, "ada", kv.ErrForbidden},
		{"ada", group.Delete, "", kv.ErrForbidden}, {"bob", group.Claim, "", nil}, {"bob", group.Reset, "", nil},
		{"ops", group.List, "", nil}, {"ops", group.Reset, "", nil}, {"ops", group.SetOwner, "ada", nil},
		{"bob", group.Commit, "", kv.ErrForbidden}, {"ada", group.Claim, "", nil},
		{"ops", group.SetOwner, "", nil}, {"bob", group.Claim, "", nil}, {"ops", group.Claim, "", kv.ErrForbidden},
	} {
		call := &changefeed.GroupCall{Who: gatetest.User(step.user), Table: gatetest.Table, Request: group.Request{
			Do: step.do, Group: "g", Worker: "w", Owner: step.owner,
			Ranges: group.Ranges{{Slots: key.AllSlots, At: start.At}},
		}}
		_, err := changefeed.Coordinate(t.Context(), n.Gate, call)
		require.ErrorIs(t, err, step.want, step)
	}
}

func TestPlacesDoNotDependOnRights(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	start, err := changefeed.Read(t.Context(), n.Gate, gatetest.Follow("bob", feed.Position{}))
	require.NoError(t, err)
	require.NoError(t, n.FromPegasus("root", 0, gatetest.PageOf(time.Now(), "v", "b1", "a1", "b2", "a2")))
	placesFor := func(user string) map[string]int {
		f := gatetest.Follow(user, start.At)
		f.Details = true
		out, err := changefeed.Read(t.Context(), n.Gate, f)
		require.NoError(t, err)
		places := map[string]int{}
		require.NoError(t, feed.EachBatch(out.Page, func(_ uint64, batch []byte) error {
			place := 0
			return feed.Read(batch, func(c *feed.Change) error {
				place += 1 + c.Skipped
				_, hashKey, _, err := key.DecodeStored(c.Key)
				places[string(hashKey)] = place
				return err
			})
		}))
		return places
	}
	require.Equal(t, map[string]int{"b1": 1, "a1": 2, "b2": 3, "a2": 4}, placesFor("bob"))
	require.Equal(t, map[string]int{"a1": 2, "a2": 4}, placesFor("ada"))
}
