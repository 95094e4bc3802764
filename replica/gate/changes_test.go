package gate_test

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/test/gatetest"
)

func follow(user string, after feed.Position) gate.Follow {
	return gate.Follow{Who: gatetest.User(user), Table: gatetest.Table, After: after, MaxBytes: 1 << 20, Afford: func(int) bool { return true }}
}

func TestChangesOfAPart(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	present, err := n.Gate.Changes(t.Context(), follow("ada", feed.Position{}))
	require.NoError(t, err)
	for _, hashKey := range []string{"secret", "apple"} {
		var writer sync.WaitGroup
		writer.Go(func() { put("root", hashKey, "v").at(t, n) })
		got, err := n.Gate.Changes(t.Context(), follow("ada", present.At))
		writer.Wait()
		require.NoError(t, err)
		require.Greater(t, got.At.Version, present.At.Version, "also past what is hidden")
		got, err = n.Gate.Changes(t.Context(), follow("ada", present.At))
		require.NoError(t, err)
		require.Equal(t, hashKey == "apple", bytes.Contains(got.Page, []byte(hashKey)))
		present = got
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	f := follow("ada", present.At)
	got, err := n.Gate.Changes(ended, f)
	require.NoError(t, err, "to find nothing in time is no error")
	require.Empty(t, got.Page)
	f.Afford = func(int) bool { return false }
	_, err = n.Gate.Changes(ended, f)
	require.ErrorIs(t, err, kv.ErrBusy)
}

func TestRefusedChanges(t *testing.T) {
	leader, follower := node(t, gatetest.Options{}), gatetest.Start(t, gatetest.Options{Follows: true})
	leader.Guard.Meter(gatetest.User("fay")).Answered(len(spree), time.Now())
	for user, want := range map[string]error{"dan": kv.ErrForbidden, "eve": kv.ErrUnknown, "fay": auth.ErrQuota, "bob": kv.ErrDenied /* none are kept */} {
		_, err := leader.Gate.Changes(t.Context(), follow(user, feed.Position{}))
		require.ErrorIs(t, err, want, user)
	}
	_, err := follower.Gate.Changes(t.Context(), follow("", feed.Position{}))
	require.ErrorIs(t, err, kv.ErrNotLeader)
}

func TestWhatIsTakenFromAnotherCluster(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.DenyClients: "timeout*write"}}) // it stands by
	for _, tc := range []struct {
		user   string
		sender kv.Sender
		ahead  time.Duration
		want   error
	}{
		{"bob", kv.SenderRecords, 0, kv.ErrForbidden},
		{"ada", kv.SenderRecords, 0, kv.ErrForbidden},
		{"dan", kv.SenderBins, 0, kv.ErrInvalid},
		{"dan", kv.SenderRecords, time.Hour, kv.ErrBusy},
		{"dan", kv.SenderRecords, 0, nil},
	} {
		var changes feed.Writer
		changes.Reset(uint64(time.Now().Add(tc.ahead).UnixMilli()))
		changes.Put(stored("apple"), []byte("v"), 0, false)
		w, done := &kv.Duplicate{Sender: tc.sender, Table: 5, Slots: key.AllSlots, Page: feed.AppendBatch(nil, 1, changes.Bytes())}, make(chan error, 1)
		n.Gate.Duplicate(gatetest.User(tc.user), gatetest.Table, 0, 5, w, func(_ gate.Duplicated, err error) { done <- err })
		require.ErrorIs(t, <-done, tc.want, tc)
		require.Equal(t, tc.want == nil, get("bob", "apple").at(t, n).value == "v", tc)
	}
}

func TestQuotaCountsOnlyChangesThatAreSent(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	present, err := n.Gate.Changes(t.Context(), follow("bob", feed.Position{}))
	require.NoError(t, err)
	put("root", "a", spree).at(t, n)
	for i, want := range []error{kv.ErrBusy, nil, auth.ErrQuota} {
		f := follow("fay", present.At)
		f.Afford = func(int) bool { return i > 0 }
		_, err := n.Gate.Changes(t.Context(), f)
		require.ErrorIs(t, err, want, i)
	}
}

func TestFollowerOfChangesLearnsOfASplit(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	before, err := n.Gate.Changes(t.Context(), follow("bob", feed.Position{}))
	require.NoError(t, err)
	require.Equal(t, key.AllSlots, before.Slots)
	n.Split()
	f := follow("bob", before.At)
	after, err := n.Gate.Changes(t.Context(), f)
	require.NoError(t, err)
	require.Equal(t, key.Slots{To: gatetest.SplitSlot}, after.Slots)
	f.Slot = gatetest.SplitSlot
	_, err = n.Gate.Changes(t.Context(), f)
	require.ErrorIs(t, err, kv.ErrForeign)
}

// The answer must not be kv.ErrDenied, from which an embedded reader concludes that the table is empty.
func TestDenialOfReadsPausesTheFeed(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	before, err := n.Gate.Changes(t.Context(), follow("bob", feed.Position{}))
	require.NoError(t, err)
	put("root", "apple", "v").at(t, n)
	for _, deny := range []string{"timeout*read", "reconfig*all", "standby*all", "standby*write", ""} {
		n.Set(setting.DenyClients, deny)
		f := follow("bob", before.At)
		for _, f.Copy = range []bool{false, true} {
			got, err := n.Gate.Changes(t.Context(), f)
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
	first, err := n.Gate.Changes(t.Context(), follow("bob", feed.Position{}))
	require.NoError(t, err)
	put("root", "apple", "v").at(t, n)
	next, err := n.Gate.Changes(t.Context(), follow("bob", first.At))
	require.NoError(t, err)
	require.Contains(t, string(next.Page), "apple")
}

// Embedded readers measure their lag by UntilMS. It has to advance while nobody writes.
func TestTimeOfAnIdleFeedAdvances(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}})
	first, err := n.Gate.Changes(t.Context(), follow("bob", feed.Position{}))
	require.NoError(t, err)
	at := first.At
	n.Await("a later time", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 1200*time.Millisecond)
		defer cancel()
		got, err := n.Gate.Changes(ctx, follow("bob", at))
		require.NoError(t, err, "the end of the wait is no error")
		require.Empty(t, got.Page)
		at = got.At
		return got.UntilMS > first.UntilMS
	})
}
