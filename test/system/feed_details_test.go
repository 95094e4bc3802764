package system

import (
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/fakekv"
)

func describe(c *client.Change) string { return fmt.Sprintf("%s %s>%s", c.Kind, c.OldValue, c.Value) }

// checkDetails writes a table, lets a record expire by pass, and reads the changes in each way.
func checkDetails(t *testing.T, inbox *client.Table, pass func(time.Duration)) {
	ctx, k := t.Context(), []byte("k")
	inDetail := []string{"put >1", "put 1>2", "expire 2>", "put >3", "delete 3>"}
	feeds := map[*client.Changes][]string{}
	for details, want := range map[bool][]string{false: {"put >1", "put >2", "put >3", "delete >"}, true: inDetail} {
		changes, err := inbox.Changes(ctx, client.ChangesOptions{Details: details})
		require.NoError(t, err)
		feeds[changes] = want
	}
	require.NoError(t, inbox.Set(ctx, k, k, []byte("1")))
	require.NoError(t, inbox.SetTTL(ctx, k, k, []byte("2"), 5*time.Second))
	pass(8 * time.Second)
	require.NoError(t, inbox.Set(ctx, k, k, []byte("3")))
	require.NoError(t, inbox.Del(ctx, k, k))
	for changes, want := range feeds {
		var got []string
		for c, err := range changes.All() {
			require.NoError(t, err)
			if got = append(got, describe(&c)); c.Kind == client.ChangeDelete {
				break
			}
		}
		require.Equal(t, want, got)
		require.NoError(t, changes.Close())
	}
	var got []string
	giveUp := func(_ client.Change, _ int, err error) error { return err }
	err := inbox.Consume(ctx, client.ConsumeOptions{Group: "g", Start: client.StartOldest, OnError: giveUp}, func(_ context.Context, c client.Change) error {
		if got = append(got, describe(&c)); c.Kind == client.ChangeDelete {
			return errKilled
		}
		return nil
	})
	require.ErrorIs(t, err, errKilled)
	require.Equal(t, inDetail, got)
}

func TestOnlyConsumersThatAskGetDetails(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, createInbox)
		checkDetails(t, c.Connect().Table("inbox"), time.Sleep)
	})
}

func TestFakeClusterHasTheSameFeed(t *testing.T) {
	fake := fakekv.Start(t, fakekv.Options{})
	fake.CreateTable("inbox", 8)
	conn := cluster.Connect(t, fake.Metas())
	require.NoError(t, admin.New(conn).SetEnvs(t.Context(), "inbox", map[string]string{"changes.old_values": "true", "changes.expiries": "true"}))
	checkDetails(t, conn.Table("inbox"), fake.Advance)
}
