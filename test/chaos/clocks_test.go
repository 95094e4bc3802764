package chaos

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// clockPartitions suit hashIn.
const clockPartitions = failoverPartitions

// lasting are records with little time left, one and a counter in each partition.
type lasting struct {
	t     *testing.T
	table *client.Table
	count int64
}

const lastingTTL = 10 * time.Minute

// check writes to every partition and looks whether all of its records live.
func (l *lasting) check(when string) {
	l.count++
	for i := range int32(clockPartitions) {
		cluster.Eventually(l.t, patience, "a write", func() error {
			return l.table.Set(context.Background(), hashIn(i), []byte("stamp"), nil)
		})
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		_, err := l.table.Get(ctx, hashIn(i), []byte("s"))
		require.NoError(l.t, err, "%s, partition %d: the record had ten minutes left", when, i)
		n, err := l.table.Incr(ctx, hashIn(i), []byte("n"), 1)
		require.NoError(l.t, err)
		require.Equal(l.t, l.count, n, "%s, partition %d: the counter began anew", when, i)
		require.NoError(l.t, l.table.SetTTL(ctx, hashIn(i), []byte("new"), []byte("v"), lastingTTL))
		_, err = l.table.Get(ctx, hashIn(i), []byte("new"))
		require.NoError(l.t, err, "%s, partition %d: a new record is dead on arrival", when, i)
		cancel()
	}
}

// No clock that leaps costs a record, or a table that was dropped.
func TestClocksLeap(t *testing.T) {
	skip.IfShort(t)
	cluster.Virtual(t, cluster.Options{}, func(t *testing.T, c *cluster.Cluster) {
		conn := c.Connect()
		ctx, a := context.Background(), admin.New(conn)
		makeTable(t, conn, "dropped", 2)
		l := &lasting{t: t, table: makeTable(t, conn, "clocks", clockPartitions)}
		for i := range int32(clockPartitions) {
			require.NoError(t, l.table.SetTTL(ctx, hashIn(i), []byte("s"), []byte("v"), lastingTTL))
			_, err := l.table.IncrTTL(ctx, hashIn(i), []byte("n"), 0, lastingTTL)
			require.NoError(t, err)
		}
		require.NoError(t, a.DropTable(ctx, "dropped", admin.DropOptions{}))
		for _, by := range []time.Duration{time.Hour, 8 * 24 * time.Hour, 10 * 365 * 24 * time.Hour} {
			for _, by := range []time.Duration{by, -by} {
				for _, names := range [][]string{c.Replicas()[:1], c.MetaNames(), c.Names()} {
					for _, name := range names {
						require.NoError(t, c.SetClock(name, by))
					}
					l.check(fmt.Sprintf("%v by %v", names, by))
					for _, name := range names {
						require.NoError(t, c.SetClock(name, 0))
					}
				}
				l.check("back in sync")
			}
		}
		tables, err := a.ListTables(ctx, admin.StatusDropped)
		require.NoError(t, err)
		require.Len(t, tables, 1, "a leap is no week")
		_, err = a.RecallTable(ctx, tables[0].ID, "")
		require.NoError(t, err)
		require.NoError(t, a.DropTable(ctx, "dropped", admin.DropOptions{Reserve: time.Second}))
		cluster.Eventually(t, patience, "the purge of a table that has nothing left", func() error {
			if tables, err := a.ListTables(ctx, admin.StatusDropped); err != nil || len(tables) > 0 {
				return fmt.Errorf("%v %w", tables, err)
			}
			return nil
		})

		// A server that starts with a wrong clock knows better before it leads.
		name := c.Replicas()[1]
		c.Stop(name)
		require.NoError(t, c.SetClock(name, 10*365*24*time.Hour))
		c.Restart(name)
		c.WaitReady()
		for _, other := range c.Replicas() {
			if other != name {
				c.Stop(other)
				l.check("led by others than " + other)
				c.Restart(other)
				c.WaitReady()
			}
		}
	})
}

// A meta server whose clock leaps does not think that nodes have been away for a week.
func TestMetaClockLeapsWhileANodeIsAway(t *testing.T) {
	skip.IfShort(t)
	cluster.Virtual(t, cluster.Options{Replicas: 4}, func(t *testing.T, c *cluster.Cluster) {
		conn := c.Connect()
		makeTable(t, conn, "clocks", clockPartitions)
		c.Stop(c.Replicas()[0])
		says := func(command, want string) {
			cluster.Eventually(t, patience, command+" to say "+want, func() error {
				text, err := admin.New(conn).RemoteCommand(context.Background(), c.Metas()[0], command)
				if err == nil && !strings.Contains(text, want) {
					err = errors.New(text)
				}
				return err
			})
		}
		says("repair.status", "left)")
		require.NoError(t, c.SetClock(c.MetaNames()[0], 8*24*time.Hour))
		says("clock.list", "192h")
		text, err := admin.New(conn).RemoteCommand(context.Background(), c.Metas()[0], "repair.status")
		require.NoError(t, err)
		require.Contains(t, text, "left)")
	})
}
