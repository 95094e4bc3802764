package released

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
)

var lastRelease = flag.String("released.last", "", "the program of the last release; see make test-full PART=upgrade")

func needLastRelease(t *testing.T) {
	if *lastRelease == "" {
		t.Skip("needs a build of the last release; make test-full PART=upgrade makes one")
	}
}

// TestRollingUpgrade takes the steps of docs/operating/upgrading.md with a running cluster of the last release.
func TestRollingUpgrade(t *testing.T) {
	needLastRelease(t)
	present := cluster.Binary(t)
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Metas: 3, Binary: *lastRelease})
	operator := &site{t: t, dir: p.Dir, program: present}
	shell := func(script string) string {
		return operator.run("shell", "--meta", strings.Join(p.Metas(), ","), "--yes", "--timeout", "1m", "-e", script)
	}
	const textsID = 1
	shell("create texts --model bins")
	shell("create counters -p 8 -e storage.shards=4")
	c := cluster.Connect(t, p.Metas())
	var addresses []string
	for _, name := range p.Replicas() {
		addresses = append(addresses, p.Addr(name))
	}
	load := startCounting(t, c.Table("counters"), addresses)

	shell("create orders -p 8 -e storage.shards=4; index create orders by_total total")
	for total := range 10 {
		order := fmt.Appendf(nil, `{"total":%d}`, total)
		require.NoError(t, c.Table("orders").Set(t.Context(), order, nil, order))
	}
	// The shells of both releases query servers of both releases.
	query := func() {
		for _, program := range []string{*lastRelease, present} {
			user := &site{t: t, dir: p.Dir, program: program}
			found := user.run("--meta", strings.Join(p.Metas(), ","), "--timeout", "1m", "-q",
				"query", "orders", "--where", "total >= 3")
			require.Equal(t, 7, strings.Count(found, "=>"), found)
		}
	}

	restart := func(name, program string) {
		p.Use(program)
		if slices.Contains(p.MetaNames(), name) {
			require.NoError(t, p.Restart(name))
		} else {
			ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
			defer cancel()
			require.NoError(t, admin.New(c).RestartNode(ctx, p.Addr(name), func() error { return p.Restart(name) }))
		}
		load.awaitProgress("after the restart of " + name)
		query()
	}
	for _, name := range slices.Concat(p.MetaNames(), p.Replicas()) {
		restart(name, present)
	}
	for _, name := range []string{"replica2", "meta2"} {
		restart(name, *lastRelease)
		if name == "replica2" { // the old server has to read the entries, snapshots and splits of the new ones
			shell("shard split counters.0; job wait split:counters.0")
			operator.changeTexts(c)
			operator.requireEqualReplicas(c, p, textsID)
		}
		restart(name, present)
	}
	double := func() error {
		all := client.Query{Where: "total >= 3"}
		_, err := c.Table("orders").UpdateWhere(t.Context(), all, client.Update{Set: "total *= 2"}, client.BulkOptions{})
		return err
	}
	shell("cluster finalize")
	load.awaitProgress("after cluster finalize")
	cluster.Eventually(t, waitTimeout, "a computed update", double)
	query()
	load.stop()
	t.Log(shell("cluster versions"))
}

// counter is a record that one caller increments.
type counter struct {
	incr                  func(context.Context) (int64, error)
	acknowledged, unknown atomic.Int64
}

// counting is a load that checks every answer: no acknowledged increment is lost, and none counts twice.
type counting struct {
	t        *testing.T
	counters []*counter
	stop     func()
}

// startCounting increments through the Go client, and over HTTP at each server, which forwards to the others.
func startCounting(t *testing.T, table *client.Table, addresses []string) *counting {
	load := &counting{t: t}
	for i := range 16 {
		key := fmt.Sprint("counter", i)
		c := &counter{incr: func(ctx context.Context) (int64, error) { return table.Incr(ctx, []byte(key), []byte("n"), 1) }}
		if i%2 == 1 {
			url := fmt.Sprintf("http://%s/api/v1/tables/counters/records/%s/n/increment", addresses[i%len(addresses)], key)
			c.incr = func(ctx context.Context) (int64, error) { return incrOverHTTP(ctx, url) }
		}
		load.counters = append(load.counters, c)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for _, c := range load.counters {
		running.Go(func() { c.run(ctx, t) })
	}
	load.stop = func() { cancel(); running.Wait() }
	t.Cleanup(load.stop)
	load.awaitProgress("at the start")
	return load
}

func (c *counter) run(ctx context.Context, t *testing.T) {
	var last int64
	for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		value, err := c.incr(ctx)
		if err != nil {
			c.unknown.Add(1)
			continue
		}
		if !assert.Greater(t, value, last, "an increment was lost") || !assert.LessOrEqual(t, value, c.acknowledged.Add(1)+c.unknown.Load(), "an increment counted twice") {
			return
		}
		last = value
	}
}

func (l *counting) awaitProgress(when string) {
	var acknowledged, unknown int64
	var wanted []int64
	for _, c := range l.counters {
		wanted = append(wanted, c.acknowledged.Load()+100)
	}
	for i, c := range l.counters {
		cluster.Eventually(l.t, waitTimeout, "writes "+when, func() error {
			if c.acknowledged.Load() < wanted[i] {
				return fmt.Errorf("counter %d stands still", i)
			}
			return nil
		})
		acknowledged, unknown = acknowledged+c.acknowledged.Load(), unknown+c.unknown.Load()
	}
	l.t.Logf("%s: %d increments acknowledged, %d failed", when, acknowledged, unknown)
}

func incrOverHTTP(ctx context.Context, url string) (int64, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.TrimSpace(string(body)), 10, 64) // the body of an error is no number
}
