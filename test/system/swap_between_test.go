package system

import (
	"context"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/skip"
)

// The tables "users" and "other" have the same keys: half of them under the hash key "h", and half with hash keys of
// their own. The id in each value tells its table, as in {"id":"a-07","status":"old","n":0}.
const (
	all  = 16
	half = all / 2
)

var idPattern = regexp.MustCompile(`\b[ab]-\d\d\b`)

func keyOf(i int) client.Key {
	if i < half {
		return client.Key{HashKey: fmt.Append(nil, "k", i)}
	}
	return client.Key{HashKey: []byte("h"), SortKey: fmt.Append(nil, "s", i)}
}

// contents maps the keys of a table to its values.
type contents map[string]string

func nameOf(hashKey, sortKey []byte) string { return fmt.Sprintf("%s/%s", hashKey, sortKey) }

// trial is one run of an operation, with an event before one of its requests.
type trial struct {
	scene
	table *client.Table // "users", through a client that reports its requests

	requests atomic.Int64
	before   int64 // the request that waits for the event, from 1 on
	event    func(*trial)
	happened chan struct{}

	swapped bool
	paid    contents // as the rewrite has left them
}

// StartSpan implements client.TraceHook.
func (tr *trial) StartSpan(context.Context, string, string) *client.Span {
	tr.beforeRequest()
	return nil
}

// beforeRequest lets the event happen when the earlier requests have been answered, and holds up the later ones.
func (tr *trial) beforeRequest() {
	n := tr.requests.Add(1)
	switch {
	case tr.event == nil:
	case n == tr.before:
		defer close(tr.happened)
		time.Sleep(20 * time.Millisecond)
		tr.event(tr)
	case n > tr.before:
		<-tr.happened
	}
}

func (tr *trial) swap() {
	_, err := tr.admin.SwapTables(tr.t.Context(), "users", "other")
	tr.swapped = assert.NoError(tr.t, err)
}

func (tr *trial) split() { tr.splitAll("users") }

// splitAll halves each shard of a table.
func (s scene) splitAll(table string) {
	shards, err := s.admin.Shards(s.t.Context(), table)
	assert.NoError(s.t, err)
	for i, shard := range shards {
		s.Eventually("the split begins", func() error {
			_, err := s.admin.SplitShard(s.t.Context(), fmt.Sprint(table, ".", shard.Number()), 0)
			return err
		})
		s.Eventually("the split ends", func() error {
			now, err := s.admin.Shards(s.t.Context(), table)
			if err == nil && len(now) <= len(shards)+i {
				err = fmt.Errorf("%d shards", len(now))
			}
			return err
		})
	}
}

// rewrite pays each record that is still there.
func (tr *trial) rewrite() {
	users := tr.admin.Client().Table("users")
	for i := range all {
		k := keyOf(i)
		r, err := users.Update(tr.t.Context(), k.HashKey, k.SortKey, client.Update{Set: `status = "paid"`, Return: true})
		if err != nil {
			assert.ErrorIs(tr.t, err, client.ErrNotFound)
			continue
		}
		tr.paid[nameOf(k.HashKey, k.SortKey)] = string(r.Value)
	}
}

// fill creates a table of two shards. Its records are written one by one, so that like tables have equal versions.
func (s scene) fill(table, letter, options string) contents {
	s.shell("table create " + table + " -r 1 --partitions 4 --shards 2 " + options)
	require.NoError(s.t, s.admin.CreateIndex(s.t.Context(), table, admin.Index{Name: "by_n", Paths: []string{"n"}}))
	stored := contents{}
	for i := range all {
		k, value := keyOf(i), fmt.Sprintf(`{"id":"%s-%02d","status":"old","n":0}`, letter, i)
		require.NoError(s.t, s.admin.Client().Table(table).Set(s.t.Context(), k.HashKey, k.SortKey, []byte(value)))
		stored[nameOf(k.HashKey, k.SortKey)] = value
	}
	return stored
}

// drop returns what a table had.
func (s scene) drop(table string) contents {
	stored := contents{}
	for r, err := range s.admin.Client().Table(table).QueryAll(s.t.Context(), client.Query{Scan: true}) {
		require.NoError(s.t, err)
		stored[nameOf(r.HashKey, r.SortKey)] = string(r.Value)
	}
	require.NoError(s.t, s.admin.DropTable(s.t.Context(), table, admin.DropOptions{}))
	return stored
}

func (c contents) differences(other contents) (n int) {
	both := maps.Clone(c)
	maps.Copy(both, other)
	for k := range both {
		if c[k] != other[k] {
			n++
		}
	}
	return n
}

// try runs an operation on new tables, checks what it has read and written, and returns the number of its requests.
func (s scene) try(op operation, event func(*trial), before int64) int64 {
	t := s.t
	oldA, oldB := s.fill("users", "a", "-e redis.database=5"), s.fill("other", "b", "")
	tr := &trial{scene: s, event: event, before: before, happened: make(chan struct{}), paid: contents{}}
	tr.table = cluster.Connect(t, s.Metas(), tr.clientOptions()...).Table("users")
	output, err := op.run(tr)
	a, b := s.drop("users"), s.drop("other")
	if err == nil && tr.requests.Load() < before { // it has taken fewer requests this time
		return s.try(op, event, tr.requests.Load())
	}
	require.Positive(t, tr.requests.Load(), "%v", err)

	if tr.swapped {
		a, b = b, a
	} else {
		require.NoError(t, err, output)
	}
	ids := idPattern.FindAllString(output, -1)
	slices.Sort(ids)
	require.True(t, len(ids) == 0 || ids[0][0] == ids[len(ids)-1][0], "it has read both tables: %v", ids)
	if err == nil {
		require.Len(t, ids, op.reads)
		require.Len(t, slices.Compact(ids), op.reads)
	} else {
		require.Regexp(t, "another table|swapped|replaced", err.Error())
	}

	inA, inB := a.differences(oldA), b.differences(oldB)
	require.Zero(t, min(inA, inB), "it has changed both tables")
	require.NotRegexp(t, `b-\d\d|"n":2`, fmt.Sprint(a))
	require.NotRegexp(t, `a-\d\d|"n":2`, fmt.Sprint(b))
	if err == nil && len(tr.paid) == 0 {
		require.Equal(t, op.changes, inA+inB)
	}
	for k, value := range tr.paid {
		if op.filtered {
			require.Equal(t, value, a[k], "it has changed a record that no longer matched")
		} else if a[k] != "" {
			require.Contains(t, a[k], "paid", "it has undone a write")
		}
	}
	return tr.requests.Load()
}

func (tr *trial) clientOptions() []client.Option {
	return append(tr.ClientOptions(), client.WithHooks(tr))
}

// front is the server for HTTP and Redis. It has no replicas, so it forwards everything.
func (s scene) front() string { return s.Replicas()[1] }

// forwardDelay is the time that a forwarded request takes in slowly.
const forwardDelay = 400 * time.Millisecond

// slowly makes one call whose several requests are those of the front server. No hook sees them, so they are delayed,
// and counted by the time that passes.
func (tr *trial) slowly(call func() (string, error)) (string, error) {
	tr.Net().SetLink(tr.Host(tr.front()), tr.Host(tr.Replicas()[0]), memnet.Link{Delay: forwardDelay})
	defer tr.Net().Heal()
	var counter sync.WaitGroup
	defer counter.Wait()
	done := make(chan struct{})
	defer close(done)
	counter.Go(func() {
		time.Sleep(forwardDelay / 8)
		for {
			tr.beforeRequest()
			select {
			case <-done:
				return
			case <-time.After(forwardDelay):
			}
		}
	})
	return call()
}

func TestEventsBetweenTheRequestsOfAnOperation(t *testing.T) {
	skip.IfShort(t)
	events := map[string]func(*trial){"rewrite": (*trial).rewrite, "swap": (*trial).swap, "split": (*trial).split}
	for _, op := range operations {
		t.Run(op.name, func(t *testing.T) {
			cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
				c := w.Start(cluster.Options{Replicas: 2, Log: io.Discard})
				s := scene{c, t, w, admin.New(c.Connect())}
				s.shell("node drain " + s.Addr(s.front()))
				requests := s.try(op, nil, 0)
				for _, name := range slices.Sorted(maps.Keys(events)) {
					for _, before := range slices.Compact([]int64{min(2, requests), requests*2/3 + 1}) {
						t.Logf("%s before request %d of %d", name, before, requests)
						s.try(op, events[name], before)
					}
				}
			})
		})
	}
}
