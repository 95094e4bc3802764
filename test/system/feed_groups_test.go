package system

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/seed"
)

const createInbox = "table create inbox -e changes.keep=3600,changes.old_values=true,changes.expiries=true,storage.shards=2"

type handler = func(context.Context, client.Change) error

// countUnread is the recipe of docs/reference/changes.md.
func countUnread(counts *client.Table) handler {
	return func(ctx context.Context, change client.Change) error {
		var by int64
		if string(change.Value) == "unread" {
			by++
		}
		if string(change.OldValue) == "unread" {
			by--
		}
		if by == 0 {
			return nil
		}
		done := []byte("done:" + change.ID())
		_, err := counts.Txn(change.HashKey).If(client.IsAbsent(done)).
			Then(client.PutMutation(done, nil, 48*time.Hour), client.IncrMutation([]byte("unread"), by)).Commit(ctx)
		return err
	}
}

func TestManualHasTheTestedRecipe(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/changes.md")
	require.NoError(t, err)
	source, err := os.ReadFile("feed_groups_test.go")
	require.NoError(t, err)
	recipe := regexp.MustCompile(`(?s)var by int64.*?return err`)
	require.Equal(t, strings.Fields(string(recipe.Find(source))), strings.Fields(string(recipe.Find(page))))
}

// worker has a client of its own.
type worker struct {
	conn     *client.Client
	cancel   func()
	ended    chan struct{}
	err      error
	received atomic.Int64
}

func startWorker(t *testing.T, c *cluster.Cluster, o client.ConsumeOptions, handle handler) *worker {
	ctx, cancel := context.WithCancel(t.Context())
	w := &worker{conn: c.Connect(), cancel: cancel, ended: make(chan struct{})}
	go func() {
		defer close(w.ended)
		w.err = w.conn.Table("inbox").Consume(ctx, o, func(ctx context.Context, change client.Change) error {
			w.received.Add(1)
			return handle(ctx, change)
		})
	}()
	t.Cleanup(w.stop)
	return w
}

func (w *worker) stop() {
	w.cancel()
	<-w.ended
}

// kill leaves the worker no way to commit or to leave.
func (w *worker) kill() {
	_ = w.conn.Close()
	w.stop()
}

func within(t *testing.T, d time.Duration, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(d); !holds(); time.Sleep(200 * time.Millisecond) {
		require.True(t, time.Now().Before(end), "%s has taken over %v", what, d)
	}
}

// sharedBy reports whether the only group has n workers with equal shares.
func sharedBy(t *testing.T, inbox *client.Table, n int) func() bool {
	return func() bool {
		groups, err := inbox.Groups(t.Context())
		equal := err == nil && len(groups) == 1 && len(groups[0].Workers) == n
		for i := 0; equal && i < n; i++ {
			equal = groups[0].Workers[i].Slots >= 1<<16/n
		}
		return equal
	}
}

// journal checks that changes first arrive in the order of their hash key.
type journal struct {
	t  *testing.T
	mu sync.Mutex

	seen              map[string]bool
	last              map[string]uint64
	repeats, expiries int
}

func newJournal(t *testing.T) *journal {
	return &journal{t: t, seen: map[string]bool{}, last: map[string]uint64{}}
}

func (j *journal) note(_ context.Context, c client.Change) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.seen[c.ID()] {
		j.repeats++
		return nil
	}
	if c.Kind == client.ChangeExpire {
		j.expiries++
		assert.WithinRange(j.t, c.Stamp, c.Expires, c.Expires.Add(time.Minute))
	}
	order := c.Version<<16 + uint64(c.Place)
	assert.Greater(j.t, order, j.last[string(c.HashKey)])
	j.seen[c.ID()], j.last[string(c.HashKey)] = true, order
	return nil
}

func (j *journal) has(n int) func() bool {
	return func() bool {
		j.mu.Lock()
		defer j.mu.Unlock()
		return len(j.seen) == n
	}
}

func TestThreeWorkersKeepExactUnreadCounts(t *testing.T) {
	const users, messages, longestTTL = 120, 3, 12
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, createInbox)
		shell(t, c, "table create counts -e storage.shards=1")
		conn, random, j := c.Connect(), seed.Rand(t), newJournal(t)
		inbox, counts := conn.Table("inbox"), conn.Table("counts")
		start := func() *worker {
			return startWorker(t, c, client.ConsumeOptions{Group: "unread"}, func(ctx context.Context, change client.Change) error {
				return errors.Join(j.note(ctx, change), countUnread(counts)(ctx, change))
			})
		}
		write := func() {
			var writers sync.WaitGroup
			for user := range users {
				message, ttl := []byte{byte(random.IntN(messages))}, time.Duration(random.IntN(3)*longestTTL/2)*time.Second
				unread := client.PutMutation(message, []byte("unread"), ttl)
				m := []client.Mutation{unread, unread, unread, client.PutMutation(message, []byte("read"), ttl), client.DeleteMutation(message)}[random.IntN(5)]
				writers.Go(func() { _, _ = inbox.Txn(fmt.Append(nil, "user", user)).Then(m).Commit(t.Context()) }) // any outcome will do
			}
			writers.Wait()
			time.Sleep(100 * time.Millisecond)
		}
		workers := []*worker{start(), start(), start()}
		requireThirds := func() {
			within(t, 20*time.Second, "sharing", sharedBy(t, inbox, 3))
			time.Sleep(2 * time.Second)
			for _, w := range workers {
				w.received.Store(0)
			}
			write()
			write()
			time.Sleep(time.Second)
			total := workers[0].received.Load() + workers[1].received.Load() + workers[2].received.Load()
			for _, w := range workers {
				require.InDelta(t, 1.0/3, float64(w.received.Load())/float64(total), 0.12)
			}
		}
		requireThirds()

		write()
		workers[0].kill()
		within(t, 15*time.Second, "the move of a dead worker's share", sharedBy(t, inbox, 2))
		workers[0] = start()
		write()
		shell(t, c, "shard split inbox.0")
		write()
		workers[1].kill()
		workers[1] = start()
		within(t, time.Minute, "the split", func() bool { return strings.Contains(shell(t, c, "shard list inbox"), "4000") })
		write()
		c.Kill(firstLeader(t, c))
		write()
		requireThirds()

		time.Sleep((longestTTL + 5) * time.Second)
		for user := range users {
			hashKey, want := fmt.Append(nil, "user", user), 0
			for message := range byte(messages) {
				if valueOf(t, inbox, hashKey, []byte{message}) == "unread" {
					want++
				}
			}
			got, _ := strconv.Atoi(valueOf(t, counts, hashKey, []byte("unread"))) // 0 if there is none
			require.Equal(t, want, got, "%s", hashKey)
		}
		for _, w := range workers {
			w.stop()
			require.ErrorIs(t, w.err, context.Canceled)
		}
		require.Greater(t, j.expiries, users)
		t.Logf("%d changes, %d of them expiries; %d repeats", len(j.seen), j.expiries, j.repeats)
	})
}

func valueOf(t *testing.T, table *client.Table, hashKey, sortKey []byte) string {
	value, err := table.Get(t.Context(), hashKey, sortKey)
	if !errors.Is(err, client.ErrNotFound) {
		require.NoError(t, err)
	}
	return string(value)
}

// firstLeader returns the server that coordinates the groups.
func firstLeader(t *testing.T, c *cluster.Cluster) string {
	leader := regexp.MustCompile(`"leader": ?"(.*?)"`).FindStringSubmatch(shell(t, c, "shard list inbox -o json"))[1]
	for _, name := range c.Replicas() {
		if c.Addr(name) == leader {
			return name
		}
	}
	require.FailNow(t, "no server is "+leader)
	return ""
}

func fill(t *testing.T, inbox *client.Table, n int, value string) {
	for i := range n {
		require.NoError(t, inbox.Set(t.Context(), fmt.Append(nil, "user", i), nil, []byte(value)))
	}
}

func TestWorkersThatComeAndGoRepeatNothing(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, createInbox)
		inbox, j := c.Connect().Table("inbox"), newJournal(t)
		fill(t, inbox, 60, "copied")
		start := func() *worker {
			defer time.Sleep(2500 * time.Millisecond)
			return startWorker(t, c, client.ConsumeOptions{Group: "g", Start: client.StartWithCopy}, func(ctx context.Context, change client.Change) error {
				time.Sleep(200 * time.Millisecond)
				return j.note(ctx, change)
			})
		}
		first, second := start(), start()
		start()
		within(t, time.Minute, "the copy", j.has(60))
		fill(t, inbox, 90, "followed")
		first.stop()
		start()
		second.stop()
		within(t, time.Minute, "the changes", j.has(150))
		require.Zero(t, j.repeats)
	})
}

func TestWorkerThatIsCutOffStopsWithinItsLease(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, createInbox)
		fill(t, c.Connect().Table("inbox"), 1, "v")
		handling := make(chan context.Context, 2)
		startWorker(t, c, client.ConsumeOptions{Group: "g", Start: client.StartOldest}, func(ctx context.Context, _ client.Change) error {
			handling <- ctx
			<-ctx.Done()
			return ctx.Err()
		})
		ctx := <-handling
		time.Sleep(12 * time.Second)
		require.NoError(t, ctx.Err(), "a slow function keeps its share")
		c.Kill(c.Replicas()...)
		time.Sleep(10*time.Second + time.Millisecond)
		require.Error(t, ctx.Err())
		for _, name := range c.Replicas() {
			c.Restart(name)
		}
		within(t, time.Minute, "the second delivery", func() bool { return len(handling) == 1 })
	})
}

func TestOperatorsSeeAndMendAGroupThatFails(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, "table create inbox -e changes.keep=20,storage.shards=1")
		shell(t, c, "group create mailer --table inbox")
		shell(t, c, "group create idle --table inbox")
		inbox, j := c.Connect().Table("inbox"), newJournal(t)
		fill(t, inbox, 1, "bad")
		fill(t, inbox, 1, "held up")
		w := startWorker(t, c, client.ConsumeOptions{Group: "mailer"}, func(ctx context.Context, change client.Change) error {
			if string(change.Value) == "bad" {
				return errors.New("no such address")
			}
			return j.note(ctx, change)
		})
		time.Sleep(12 * time.Second)
		require.True(t, j.has(0)())
		require.Regexp(t, `failing.*user0.*no such address`, shell(t, c, "group list --table inbox -o json"))
		findings, _, _ := c.Shell(t.Context(), "doctor", "-o", "json")
		require.Contains(t, findings, "mailer is blocked by a change that its workers fail to process")
		require.Contains(t, findings, "idle will lose changes unless it catches up")

		shell(t, c, "group reset mailer --to now --table inbox")
		fill(t, inbox, 1, "good")
		time.Sleep(25 * time.Second)
		require.True(t, j.has(1)(), "commits are no changes")
		findings, _, _ = c.Shell(t.Context(), "doctor", "-o", "json")
		require.NotContains(t, findings, "mailer")
		require.ErrorIs(t, inbox.Consume(t.Context(), client.ConsumeOptions{Group: "idle"}, j.note), client.ErrChangesLost)

		shell(t, c, "group delete mailer --table inbox")
		<-w.ended
		require.ErrorIs(t, w.err, client.ErrGroupNotFound)
	})
}
