package system

import (
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
)

func TestWorkerWithAnotherFilterWaitsForTheOthers(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, createInbox)
		inbox := c.Connect().Table("inbox")
		write := func(status string) {
			for i := range 40 {
				value := fmt.Appendf(nil, `{"status":%q}`, status)
				require.NoError(t, inbox.Set(t.Context(), fmt.Append(nil, status, i), nil, value))
			}
		}
		ignore := func(context.Context, client.Change) error { return nil }
		all := startWorker(t, c, client.ConsumeOptions{Group: "g"}, ignore)
		within(t, time.Minute, "the first claim", sharedBy(t, inbox, 1))
		open := startWorker(t, c, client.ConsumeOptions{Group: "g", Filter: `status = "open"`}, ignore)
		const poll = "groups/g/poll?worker=web&wait=0&where=status%3D%22open%22"
		web := &poller{t: t, c: c}
		require.Equal(t, "unavailable", web.post(poll))
		require.Contains(t, string(web.body), "different filter")
		time.Sleep(5 * time.Second)
		write("paid")
		within(t, time.Minute, "the paid orders", func() bool { return all.received.Load() == 40 })

		all.stop()
		write("open")
		within(t, time.Minute, "the open orders", func() bool { return open.received.Load() == 40 })
		require.Empty(t, web.post(poll), "the same filter over HTTP")
	})
}
