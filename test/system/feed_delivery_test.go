package system

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/skip"
)

// consumeUntil runs a worker until a record gets a value, and returns its changes. It does not commit the last.
func consumeUntil(t *testing.T, table *client.Table, o client.ConsumeOptions, value string) (got []client.Change) {
	o.OnError = func(_ client.Change, _ int, err error) error { return err }
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.ErrorIs(t, table.Consume(ctx, o, func(_ context.Context, c client.Change) error {
		got = append(got, c)
		if string(c.Value) == value {
			return errKilled
		}
		return nil
	}), errKilled)
	return got
}

func idsOf(changes []client.Change) (ids []string) {
	for _, c := range changes {
		ids = append(ids, c.ID())
	}
	return ids
}

// reach polls until the poller has n changes.
func (p *poller) reach(path string, n int) []string {
	within(p.t, time.Minute, path, func() bool {
		require.Empty(p.t, p.post(path), "%.200s", p.body)
		return len(p.ids) >= n
	})
	return p.ids
}

// checkCopyAndDepartures returns what a group that copies gets, and what a filtered one gets.
func checkCopyAndDepartures(t *testing.T, inbox *client.Table) (all, filtered []client.Change) {
	fill(t, inbox, 2, `{"n":0}`)
	for _, name := range []string{"all", "filtered", "http"} {
		require.NoError(t, inbox.CreateGroup(t.Context(), name, client.StartWithCopy))
	}
	for _, value := range numbered(6, `{"n":%d}`)[1:] {
		fill(t, inbox, 1, value)
	}
	all = consumeUntil(t, inbox, client.ConsumeOptions{Group: "all"}, `{"n":5}`)
	require.Len(t, all, 6)
	for i, value := range numbered(6, `{"n":%d}`) {
		require.Equal(t, value, string(all[i].Value))
	}
	o := client.ConsumeOptions{Group: "filtered", Filter: "n = 2 or n = 5", Departures: true}
	filtered = consumeUntil(t, inbox, o, `{"n":5}`)
	require.Equal(t, []string{all[2].ID(), all[3].ID(), all[5].ID()}, idsOf(filtered))
	require.Equal(t, []bool{false, true, false}, []bool{filtered[0].Departed, filtered[1].Departed, filtered[2].Departed})
	return all, filtered
}

func TestCopyKeepsOrderAndFiltersReportDepartures(t *testing.T) {
	cluster.Virtual(t, oneServer, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, createForRedis+",storage.shards=1")
		all, filtered := checkCopyAndDepartures(t, c.Connect().Table("inbox"))
		require.Equal(t, idsOf(all), (&poller{t: t, c: c}).reach("groups/http/poll?worker=w", len(all)))
		p := &poller{t: t, c: c}
		require.Equal(t, idsOf(filtered[:2]), p.reach("changes?start=oldest&where=n%3D2&departures=true&documents=true", 2))
		require.Contains(t, string(p.body), `"old_document":{"n":2},"departed":true`)
		require.Equal(t, "invalid", p.post("changes?departures=true"))
		written := make(chan struct{})
		defer func() { <-written }() // the feed may show the write before its writer has the answer
		time.AfterFunc(time.Second, func() {
			defer close(written)
			fill(t, c.Connect().Table("inbox"), 1, "gone")
		})
		require.Contains(t, shell(t, c, "changes inbox --where n=5 --departures -n 1"), `"departed":true`)
	})
}

func TestFakeClusterKeepsOrderAndReportsDepartures(t *testing.T) {
	fake := fakekv.Start(t, fakekv.Options{})
	fake.CreateTable("inbox", 8)
	conn := cluster.Connect(t, fake.Metas())
	require.NoError(t, admin.New(conn).SetEnvs(t.Context(), "inbox", map[string]string{"changes.old_values": "true"}))
	checkCopyAndDepartures(t, conn.Table("inbox"))
}

func TestResumedCopyKeepsOrderIfAsked(t *testing.T) {
	cluster.Virtual(t, oneServer, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, createForRedis+",storage.shards=1")
		inbox := c.Connect().Table("inbox")
		fill(t, inbox, 2, "copied")
		changes, err := inbox.Changes(t.Context(), client.ChangesOptions{Copy: true, InOrder: true})
		require.NoError(t, err)
		require.NoError(t, changes.Close())
		fill(t, inbox, 1, "paid")
		fill(t, inbox, 1, "sent")
		next := follow(t, inbox, client.ChangesOptions{Cursor: changes.Cursor()})
		for _, want := range []string{"copied", "paid", "sent"} {
			require.Equal(t, want, string(next(1)[0].Value))
		}
		require.Contains(t, shell(t, c, "changes inbox --copy --in_order -n 2"), "sent")
	})
}

func TestPartsOfAWipeHaveOwnIDsAndOneWipeID(t *testing.T) {
	cluster.Virtual(t, oneServer, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, createForRedis+",storage.shards=1")
		inbox := c.Connect().Table("inbox")
		changes, err := inbox.Changes(t.Context(), client.ChangesOptions{})
		require.NoError(t, err)
		require.NoError(t, changes.Close())
		dialRedis(t, c, c.Replicas()[0]).do("FLUSHDB", "SET k 1")
		const poll = "groups/g/poll?start=oldest&wait=0&worker="
		whole := &poller{t: t, c: c}
		require.Len(t, whole.reach(poll+"a", 1), 1, "the put waits for the commit of the wipe")
		require.Empty(t, (&poller{t: t, c: c}).reach(poll+"b", 0))
		a, b := &poller{t: t, c: c}, &poller{t: t, c: c}
		require.NotEqual(t, a.reach(poll+"a", 1), b.reach(poll+"b", 1))
		require.Equal(t, whole.ids, a.wipeIDs)
		require.Equal(t, whole.ids, b.wipeIDs)
		require.Len(t, slices.Concat(a.reach(poll+"a", 1), b.reach(poll+"b", 1)), 3, "now the put has come")

		shell(t, c, "shard split inbox.0")
		time.Sleep(10 * time.Second)
		noRecord := func(_, _ []byte) bool { return false }
		halves := follow(t, inbox, client.ChangesOptions{Cursor: changes.Cursor(), Where: noRecord})(2)
		require.NotEqual(t, halves[0].ID(), halves[1].ID())
		for _, half := range halves {
			require.Equal(t, whole.ids[0], half.WipeID())
		}
	})
}

func TestWipeIsNotRepeatedOnceALaterChangeHasCome(t *testing.T) {
	cluster.Virtual(t, oneServer, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, createForRedis+",storage.shards=1")
		dialRedis(t, c, c.Replicas()[0]).do("FLUSHDB", "SET k 1")
		o := client.ConsumeOptions{Group: "g", Start: client.StartOldest}
		dying := c.Connect()
		require.Error(t, dying.Table("inbox").Consume(t.Context(), o, func(_ context.Context, got client.Change) error {
			if got.Kind == client.ChangePut {
				return dying.Close()
			}
			return nil
		}))
		require.Len(t, consumeUntil(t, c.Connect().Table("inbox"), o, "1"), 1)
	})
}

func TestWriteThatExceedsAFrameIsConsumed(t *testing.T) {
	skip.IfShort(t)
	cluster.Virtual(t, cluster.Options{Metas: 1, Replicas: 2, Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		const fields = 1000
		shell(t, c, createForRedis+",storage.shards=1")
		r, hset := dialRedis(t, c, c.Replicas()[0]), "HSET "+strings.Repeat("k", 60_000)+" "
		require.Equal(t, ":1", r.do(hset+"first 1"))
		r.do(numbered(12, hset+"f%d "+strings.Repeat("v", 900<<10))...)
		p := &poller{t: t, c: c}
		p.reach("changes?wait=0", 0)
		next := follow(t, c.Connect().Table("inbox"), client.ChangesOptions{Details: true})
		require.Equal(t, ":988", r.do(hset+words(fields, "f%d 1")))
		got := next(fields)
		require.Equal(t, fields-1, slices.IndexFunc(got, func(c client.Change) bool { return c.Ends }))
		require.Equal(t, fields, got[fields-1].Place)
		require.Equal(t, idsOf(got[:20]), p.reach("changes", 20)[:20])
	})
}

func TestWriteThatExceedsAFrameIsDuplicatedAndArchived(t *testing.T) {
	skip.IfShort(t)
	cluster.Virtual(t, oneServer, func(t *testing.T, c *cluster.Cluster) {
		const fields = 1000 // of 60 KB of keys and 10 KB of values
		const shape = " -r 1 -e storage.shards=1,changes.keep=3600,replica.max_value_size=16MB"
		shell(t, c, "table create inbox"+shape+",changes.archive=file:x")
		shell(t, c, "table create copy"+shape)
		shell(t, c, "dup add inbox --as copy --to "+c.MetaList())
		shell(t, c, "backup create file:x inbox --wait")
		time.Sleep(5 * time.Second)
		hashKey := strings.Repeat("k", 60_000)
		var records []client.Record
		for _, name := range numbered(fields, "f%d") {
			records = append(records, client.Record{SortKey: []byte(name), Value: make([]byte, 10_000)})
		}
		require.NoError(t, c.Connect().Table("inbox").MultiSet(t.Context(), []byte(hashKey), records))
		time.Sleep(time.Minute)
		shell(t, c, "backup restore file:x inbox --wait -r 1 --as restored --until latest")
		for _, name := range []string{"copy", "restored"} {
			count, err := c.Connect().Table(name).SortKeyCount(t.Context(), []byte(hashKey))
			require.NoError(t, err)
			require.EqualValues(t, fields, count, name)
		}
	})
}

func TestSlowHTTPWorkersAdvance(t *testing.T) {
	cluster.Virtual(t, oneServer, func(t *testing.T, c *cluster.Cluster) {
		const changes = 60
		shell(t, c, createForRedis+",storage.shards=1")
		fill(t, c.Connect().Table("inbox"), changes, "v")
		var workers sync.WaitGroup
		run := func(path string) *poller {
			p := &poller{t: t, c: c}
			workers.Go(func() {
				for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); {
					before := len(p.ids)
					assert.Empty(t, p.post(path+"&start=oldest&limit=15"))
					time.Sleep(time.Duration(len(p.ids)-before) * time.Second)
				}
			})
			return p
		}
		alone := run("groups/one/poll?worker=a")
		a, b := run("groups/two/poll?worker=a"), run("groups/two/poll?worker=b")
		workers.Wait()
		require.Len(t, alone.ids, changes)
		require.Subset(t, slices.Concat(a.ids, b.ids), alone.ids)
	})
}

func TestOperatorsSeeGroupsThatStallOrLoseChanges(t *testing.T) {
	cluster.Virtual(t, oneServer, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, createForRedis+",storage.shards=2")
		inbox, p := c.Connect().Table("inbox"), &poller{t: t, c: c}
		requireState := func(state, finding string) {
			require.Contains(t, shell(t, c, "group list inbox -o json"), `"`+state+`"`)
			require.Empty(t, p.send("GET", "groups"))
			require.Contains(t, string(p.body), `"state":"`+state)
			findings, _, _ := c.Shell(t.Context(), "doctor", "-o", "json")
			require.Contains(t, findings, finding)
		}
		fill(t, inbox, 10, "v")
		require.Empty(t, p.send("PUT", "groups/g?start=copy&owner=ada"))
		hang := func(ctx context.Context, _ client.Change) error {
			<-ctx.Done()
			return ctx.Err()
		}
		o := client.ConsumeOptions{Group: "g"}
		require.ErrorIs(t, inbox.Consume(t.Context(), o, hang), client.ErrDenied)
		shell(t, c, "group owner g --none --table inbox")
		w := startWorker(t, c, o, hang)
		time.Sleep(70 * time.Second)
		requireState("stalled", "g has workers, but is not advancing")
		w.stop()

		shell(t, c, "envs set changes.keep 2 --table inbox")
		for range 3 {
			fill(t, inbox, 10, "w")
			time.Sleep(5 * time.Second)
		}
		requireState("lost", "g has lost changes")
		require.ErrorIs(t, inbox.Consume(t.Context(), o, hang), client.ErrChangesLost, "before any record is copied")
		require.Equal(t, "invalid", p.post("groups/g/reset"))
		require.Empty(t, p.post("groups/g/reset?to=now"))
		require.Contains(t, shell(t, c, "group list inbox -o json"), `"stopped"`)
		shell(t, c, "envs del changes.keep --table inbox --yes")
		time.Sleep(10 * time.Second)
		requireState("lost", "g has lost changes")
		require.Empty(t, p.send("DELETE", "groups/g"))
		require.Equal(t, "no_group", p.send("PUT", "groups/g/owner?owner=ada"))
	})
}

// With one replica each, the shards are on different servers.
func TestDoctorFindsChangesLostInAnyShard(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Metas: 1, Replicas: 2, Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, "table create inbox -r 1 -e changes.keep=2,storage.shards=2")
		shell(t, c, "group create g --table inbox")
		hashKey := []byte("k")
		for !(key.Slots{From: key.SlotCount / 2, To: key.SlotCount}).Owns(key.AppendStored(nil, hashKey, nil)) {
			hashKey = append(hashKey, 'k')
		}
		findings, _, _ := c.Shell(t.Context(), "doctor", "-o", "json")
		require.NotContains(t, findings, "g has lost changes")
		for range 3 {
			require.NoError(t, c.Connect().Table("inbox").Set(t.Context(), hashKey, nil, []byte("v")))
			time.Sleep(5 * time.Second)
		}
		findings, _, _ = c.Shell(t.Context(), "doctor", "-o", "json")
		require.Contains(t, findings, "g has lost changes")
	})
}

// With one replica each, some server has neither table.
func TestEveryServerFollowsASwapOrADropAtOnce(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		const shape = " -r 1 -e changes.keep=3600,storage.shards=1"
		shell(t, c, "table create other"+shape)
		for _, step := range [][2]string{
			{"table create inbox" + shape, ""}, {"table swap inbox other", ""}, {"table drop inbox", "no_table"},
		} {
			shell(t, c, step[0])
			time.Sleep(1500 * time.Millisecond)
			began := time.Now()
			for server := range c.Replicas() {
				require.Equal(t, step[1], (&poller{t: t, c: c, calls: server}).post("changes?wait=0"), step[0])
			}
			require.Less(t, time.Since(began), 3*time.Second)
		}
	})
}
