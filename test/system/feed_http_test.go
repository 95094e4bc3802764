package system

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
)

// poller asks the servers in turn, and keeps its cursor.
type poller struct {
	t       *testing.T
	c       *cluster.Cluster
	calls   int
	cursor  string
	ids     []string
	wipeIDs []string
	body    []byte // of the last answer
}

// post returns the code of the error, if any.
func (p *poller) post(path string) string { return p.send(http.MethodPost, path) }

func (p *poller) send(method, path string) string {
	web := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return p.c.Dial(ctx, addr) },
	}}
	body, servers := "", p.c.Replicas()
	if p.cursor != "" {
		body = fmt.Sprintf(`{"cursor":%q}`, p.cursor)
	}
	p.calls++
	url := "http://" + p.c.Addr(servers[p.calls%len(servers)]) + "/api/v1/tables/inbox/" + path
	request, err := http.NewRequestWithContext(p.t.Context(), method, url, strings.NewReader(body))
	require.NoError(p.t, err)
	resp, err := web.Do(request)
	require.NoError(p.t, err)
	defer resp.Body.Close()
	answer := struct {
		Code, Cursor string
		Changes      []struct {
			ID     string
			WipeID string `json:"wipe_id"`
		}
	}{Cursor: p.cursor}
	if resp.StatusCode != http.StatusNoContent {
		p.body, err = io.ReadAll(resp.Body)
		require.NoError(p.t, err)
		require.NoError(p.t, json.Unmarshal(p.body, &answer))
	}
	p.cursor = answer.Cursor
	for _, c := range answer.Changes {
		p.ids = append(p.ids, c.ID)
		p.wipeIDs = append(p.wipeIDs, c.WipeID)
	}
	return answer.Code
}

func TestHTTPDeliversWhatGoDoes(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, createInbox)
		inbox := c.Connect().Table("inbox")
		fill(t, inbox, 20, "copied")
		changes, err := inbox.Changes(t.Context(), client.ChangesOptions{Copy: true, Details: true})
		require.NoError(t, err)
		defer func() { require.NoError(t, changes.Close()) }()
		var want []string
		alone, a, b := &poller{t: t, c: c}, &poller{t: t, c: c}, &poller{t: t, c: c}
		reach := func(n int) {
			for change, err := range changes.All() {
				require.NoError(t, err)
				if want = append(want, change.ID()); len(want) == n {
					break
				}
			}
			within(t, time.Minute, "polling", func() bool {
				for p, path := range map[*poller]string{alone: "changes?", a: "groups/g/poll?worker=a&", b: "groups/g/poll?worker=b&"} {
					require.Contains(t, []string{"", "unavailable"}, p.post(path+"start=copy&limit=4&wait=0"))
				}
				return len(alone.ids) >= n && len(a.ids)+len(b.ids) >= n
			})
		}
		reach(20)
		for i := range 20 { // three changes share a version
			shell(t, c, fmt.Sprintf("multi_set --table inbox u%d a 1 b 2 c 3", i))
		}
		reach(30)
		shell(t, c, "shard split inbox.0")
		time.Sleep(5 * time.Second)
		fill(t, inbox, 20, "split")
		reach(100)
		require.ElementsMatch(t, want, alone.ids)
		require.ElementsMatch(t, want, append(a.ids, b.ids...))

		require.Empty(t, a.post("groups/g/commit?worker=a"))
		require.Empty(t, b.post("groups/g/poll?worker=b&wait=12"))
		require.Equal(t, "fenced", a.post("groups/g/commit?worker=a"))
		require.True(t, sharedBy(t, inbox, 1)())
		require.Empty(t, b.post("groups/g/leave?worker=b"))
		for _, path := range []string{"changes", "groups/g/poll?worker=b", "groups/g/poll?worker=a&start=then"} {
			require.Equal(t, "invalid", a.post(path), path)
		}
		require.Equal(t, "invalid", (&poller{t: t, c: c}).post("groups/g/poll"))
		shell(t, c, "group delete g --table inbox")
		require.Equal(t, "no_group", a.post("groups/g/poll?worker=a"))
		shell(t, c, "table create other")
		shell(t, c, "table swap inbox other")
		within(t, time.Minute, "the swap", func() bool { return alone.post("changes?wait=0") == "changes_lost" })
	})
}

// With one replica, some server lacks the table.
func TestListingsNeedNoMetaServer(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Metas: 1, Replicas: 2, Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, "table create inbox -r 1 -e storage.shards=1")
		fill(t, c.Connect().Table("inbox"), 1, "listed")
		time.Sleep(5 * time.Second)
		p := &poller{t: t, c: c}
		for range c.Replicas() {
			require.Empty(t, p.send(http.MethodGet, "identity"))
		}
		c.Kill(c.MetaNames()...)
		for range c.Replicas() {
			require.Empty(t, p.send(http.MethodGet, "records"), "%s", p.body)
			require.Contains(t, string(p.body), "listed")
		}
	})
}
