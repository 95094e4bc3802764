package system

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
)

// inCluster runs a test in virtual time, on a new cluster.
func inCluster(t *testing.T, test func(*testing.T, *cluster.Cluster)) {
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, test)
}

// shellFailure runs a command that must fail, and returns its message.
func shellFailure(t *testing.T, c *cluster.Cluster, command string) string {
	out, errs, status := c.Shell(t.Context(), strings.Fields(command)...)
	require.NotZero(t, status, "%s: %s%s", command, out, errs)
	return errs
}

// consumeBriefly returns the batches that a worker receives within a few seconds.
func consumeBriefly(t *testing.T, inbox *client.Table, o client.ConsumeOptions) (batches [][]client.Change) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	err := inbox.ConsumeBatches(ctx, o, func(_ context.Context, batch []client.Change) error {
		batches = append(batches, batch)
		return nil
	})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	return batches
}

func countByValue(batches [][]client.Change) map[string]int {
	counts := map[string]int{}
	for _, batch := range batches {
		for _, c := range batch {
			counts[string(c.Value)]++
		}
	}
	return counts
}

func TestFeedAndGroupStartAtAPastTime(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, "table create inbox -e changes.keep=60,storage.shards=2")
		inbox := c.Connect().Table("inbox")
		writeAfterAPause := func(value string) client.GroupStart {
			time.Sleep(5 * time.Second)
			before := client.StartAt(time.Now().Add(-time.Second))
			fill(t, inbox, 10, value)
			return before
		}
		first, second := writeAfterAPause("first"), writeAfterAPause("second")
		shell(t, c, "shard split inbox.0")
		third := writeAfterAPause("third")

		o := client.ConsumeOptions{Group: "g", Start: second}
		require.Equal(t, map[string]int{"second": 10, "third": 10}, countByValue(consumeBriefly(t, inbox, o)))
		shell(t, c, fmt.Sprintf("group reset g --table inbox --yes --to %s", first))
		require.Equal(t, map[string]int{"first": 10, "second": 10, "third": 10}, countByValue(consumeBriefly(t, inbox, o)))
		web := &poller{t: t, c: c}
		require.Empty(t, web.post(fmt.Sprint("groups/g/reset?to=", third)))
		require.Equal(t, map[string]int{"third": 10}, countByValue(consumeBriefly(t, inbox, o)))
		require.Empty(t, web.post(fmt.Sprint("changes?start=", second)))
		require.Len(t, web.ids, 20)
		require.Contains(t, shell(t, c, fmt.Sprint("changes inbox -n 1 --start ", third)), "third")
		require.Contains(t, shell(t, c, "changes inbox -n 1 --start oldest"), "first")
		require.Contains(t, shellFailure(t, c, "changes inbox --start 2131-01-01T00:00:00Z"), "in the future")

		for range 90 { // only a consumer's requests advance the clock of an idle shard
			time.Sleep(time.Second)
			require.Empty(t, web.post(fmt.Sprint("changes?wait=0&start=", second)), "a cursor takes precedence")
		}
		require.ErrorIs(t, inbox.ResetGroup(t.Context(), "g", third), client.ErrChangesLost)
		require.ErrorContains(t, inbox.CreateGroup(t.Context(), "new", third), "retains its changes only since")
		require.NoError(t, inbox.CreateGroup(t.Context(), "g", third), "it exists")
		require.Contains(t, shellFailure(t, c, "group reset g --table inbox --to 1h --dry-run"), "only since")
		shell(t, c, "group create g --table inbox --start 1h --dry-run")
		shell(t, c, "group reset g --table inbox --to 30s --yes")
		web = &poller{t: t, c: c}
		require.Equal(t, "changes_lost", web.post(fmt.Sprint("changes?start=", third)))
		require.Equal(t, "changes_lost", web.send(http.MethodPut, fmt.Sprint("groups/new?start=", third)))
		require.Empty(t, web.send(http.MethodPut, fmt.Sprint("groups/g?start=", third)))
		require.NoError(t, inbox.ResetGroup(t.Context(), "g", client.StartAt(time.Now().Add(-80*time.Second))),
			"no change since then has been deleted")
	})
}

func TestFeedCannotStartBeforeItsTableGotItsName(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster.Cluster) {
		now := func() client.GroupStart {
			time.Sleep(time.Second)
			defer time.Sleep(time.Second)
			return client.StartAt(time.Now())
		}
		table := func(name string) *client.Table { return c.Connect().Table(name) }
		groups := 0
		delivers := func(start client.GroupStart, want map[string]int) {
			groups++
			o := client.ConsumeOptions{Group: fmt.Sprint("g", groups), Start: start}
			require.Equal(t, want, countByValue(consumeBriefly(t, table("inbox"), o)))
		}
		beforeCreation := now()
		shell(t, c, "table create inbox -e changes.keep=3600,storage.shards=2")
		fill(t, table("inbox"), 10, "first")
		delivers(beforeCreation, map[string]int{"first": 10})

		for _, replace := range [][]string{
			{"table swap inbox next --yes"},
			{"table rename inbox older", "table rename next inbox"},
		} {
			shell(t, c, "table create next -e changes.keep=3600,storage.shards=2")
			fill(t, table("next"), 10, "loaded")
			before := now()
			fill(t, table("inbox"), 10, "omitted")
			for _, command := range replace {
				shell(t, c, command)
			}
			after := now()
			fill(t, table("inbox"), 10, "new")

			_, err := table("inbox").Changes(t.Context(), client.ChangesOptions{Start: before})
			require.ErrorIs(t, err, client.ErrChangesLost, replace)
			_, since, _ := strings.Cut(err.Error(), "has had its name only since ")
			since, _, _ = strings.Cut(since, ",")
			require.ErrorIs(t, table("inbox").CreateGroup(t.Context(), "late", before), client.ErrChangesLost)
			require.Equal(t, "changes_lost", (&poller{t: t, c: c}).post(fmt.Sprint("changes?start=", before)))
			delivers(client.GroupStart(since), map[string]int{"new": 10})
			shell(t, c, "shard split inbox.0")
			delivers(after, map[string]int{"new": 10})
			if len(replace) == 1 {
				shell(t, c, "table drop next --yes")
			}
		}

		before := now()
		fill(t, table("inbox"), 10, "last")
		shell(t, c, "table drop inbox --yes")
		shell(t, c, "table recall inbox")
		delivers(before, map[string]int{"last": 10})

		// Another table has the name between the drop and the recall.
		for _, release := range []string{"table rename inbox gone", "table drop inbox --yes"} {
			first, err := admin.New(c.Connect()).GetTable(t.Context(), "inbox")
			require.NoError(t, err)
			shell(t, c, "table drop inbox --yes")
			shell(t, c, "table create inbox -e changes.keep=3600")
			before = now()
			fill(t, table("inbox"), 10, "omitted")
			shell(t, c, release)
			shell(t, c, fmt.Sprint("table recall ", first.ID))
			_, err = table("inbox").Changes(t.Context(), client.ChangesOptions{Start: before})
			require.ErrorIs(t, err, client.ErrChangesLost, release)
			after := now()
			fill(t, table("inbox"), 10, "recalled")
			delivers(after, map[string]int{"recalled": 10})
		}
	})
}

func TestWipeIsABatchOfItsOwn(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, "table create inbox -e changes.keep=3600,storage.shards=1")
		inbox := c.Connect().Table("inbox")
		fill(t, inbox, 3, "before")
		shell(t, c, "clear_data --table inbox --yes")
		fill(t, inbox, 2, "after")
		var got []string
		for _, batch := range consumeBriefly(t, inbox, client.ConsumeOptions{Group: "g", Start: client.StartOldest}) {
			got = append(got, fmt.Sprint(len(batch), " ", batch[0].Kind))
		}
		require.Equal(t, []string{"3 put", "1 wipe", "2 put"}, got)
	})
}
