package changefeed_test

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/changefeed"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestChangesOfAPart(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	present, err := changefeed.Read(t.Context(), n.Gate, gatetest.Follow("ada", feed.Position{}))
	require.NoError(t, err)
	for _, hashKey := range []string{"secret", "apple"} {
		var writer sync.WaitGroup
		writer.Go(func() { n.Must(t, gatetest.PutCall("root", hashKey, "v")) })
		got, err := changefeed.Read(t.Context(), n.Gate, gatetest.Follow("ada", present.At))
		writer.Wait()
		require.NoError(t, err)
		require.Greater(t, got.At.Version, present.At.Version, "also past what is hidden")
		got, err = changefeed.Read(t.Context(), n.Gate, gatetest.Follow("ada", present.At))
		require.NoError(t, err)
		require.Equal(t, hashKey == "apple", bytes.Contains(got.Page, []byte(hashKey)))
		present = got
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	f := gatetest.Follow("ada", present.At)
	got, err := changefeed.Read(ended, n.Gate, f)
	require.NoError(t, err, "to find nothing in time is no error")
	require.Empty(t, got.Page)
	f.Afford = func(int) bool { return false }
	_, err = changefeed.Read(ended, n.Gate, f)
	require.ErrorIs(t, err, kv.ErrBusy)
}

func TestRefusedChanges(t *testing.T) {
	leader, follower := node(t, gatetest.Options{}), gatetest.Start(t, gatetest.Options{Follows: true})
	leader.Guard.Meter(gatetest.User("fay")).Answered(len(spree), time.Now())
	for user, want := range map[string]error{"dan": kv.ErrForbidden, "eve": kv.ErrUnknown, "fay": auth.ErrQuota, "bob": kv.ErrDenied /* none are kept */} {
		_, err := changefeed.Read(t.Context(), leader.Gate, gatetest.Follow(user, feed.Position{}))
		require.ErrorIs(t, err, want, user)
	}
	_, err := changefeed.Read(t.Context(), follower.Gate, gatetest.Follow("", feed.Position{}))
	require.ErrorIs(t, err, kv.ErrNotLeader)
}

func TestQuotaCountsOnlyChangesThatAreSent(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	present, err := changefeed.Read(t.Context(), n.Gate, gatetest.Follow("bob", feed.Position{}))
	require.NoError(t, err)
	n.Must(t, gatetest.PutCall("root", "a", spree))
	for i, want := range []error{kv.ErrBusy, nil, auth.ErrQuota} {
		f := gatetest.Follow("fay", present.At)
		f.Afford = func(int) bool { return i > 0 }
		_, err := changefeed.Read(t.Context(), n.Gate, f)
		require.ErrorIs(t, err, want, i)
	}
}

func TestFollowerOfChangesLearnsOfASplit(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	before, err := changefeed.Read(t.Context(), n.Gate, gatetest.Follow("bob", feed.Position{}))
	require.NoError(t, err)
	require.Equal(t, key.AllSlots, before.Slots)
	n.Split()
	f := gatetest.Follow("bob", before.At)
	after, err := changefeed.Read(t.Context(), n.Gate, f)
	require.NoError(t, err)
	require.Equal(t, key.Slots{To: gatetest.SplitSlot}, after.Slots)
	f.Slot = gatetest.SplitSlot
	_, err = changefeed.Read(t.Context(), n.Gate, f)
	require.ErrorIs(t, err, kv.ErrForeign)
}

// The answer must not be kv.ErrDenied, from which an embedded reader concludes that the table is empty.
func TestDenialOfReadsPausesTheFeed(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	before, err := changefeed.Read(t.Context(), n.Gate, gatetest.Follow("bob", feed.Position{}))
	require.NoError(t, err)
	n.Must(t, gatetest.PutCall("root", "apple", "v"))
	for _, deny := range []string{"timeout*read", "reconfig*all", "standby*all", "standby*write", ""} {
		n.Set(setting.DenyClients, deny)
		f := gatetest.Follow("bob", before.At)
		for _, f.Copy = range []bool{false, true} {
			got, err := changefeed.Read(t.Context(), n.Gate, f)
			if deny == "" || deny == "standby*write" {
				require.NoError(t, err)
				require.Contains(t, string(got.Page), "apple")
			} else {
				require.Equal(t, kv.ErrBusy, kv.Class(err), deny)
				require.Empty(t, got.Page)
			}
		}
	}
}

func TestFeedBeginsWithoutAWriteOnceItIsTurnedOn(t *testing.T) {
	n := node(t, gatetest.Options{})
	n.Set(setting.KeepChanges, "3600")
	first, err := changefeed.Read(t.Context(), n.Gate, gatetest.Follow("bob", feed.Position{}))
	require.NoError(t, err)
	n.Must(t, gatetest.PutCall("root", "apple", "v"))
	next, err := changefeed.Read(t.Context(), n.Gate, gatetest.Follow("bob", first.At))
	require.NoError(t, err)
	require.Contains(t, string(next.Page), "apple")
}

// Embedded readers measure their lag by UntilMS. It has to advance while nobody writes.
func TestTimeOfAnIdleFeedAdvances(t *testing.T) {
	skip.IfShort(t)
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	first, err := changefeed.Read(t.Context(), n.Gate, gatetest.Follow("bob", feed.Position{}))
	require.NoError(t, err)
	at := first.At
	n.Await("a later time", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 1200*time.Millisecond)
		defer cancel()
		got, err := changefeed.Read(ctx, n.Gate, gatetest.Follow("bob", at))
		require.NoError(t, err, "the end of the wait is no error")
		require.Empty(t, got.Page)
		at = got.At
		return got.UntilMS > first.UntilMS
	})
}

func node(t *testing.T, o gatetest.Options) *gatetest.Node {
	t.Parallel()
	o.Rules = gatetest.Users
	return gatetest.Start(t, o)
}

// spree uses up the quota of the user fay.
var spree = strings.Repeat("x", 10_000)
