package system

// This file runs the consumer's loop of docs/guides/changes.md against whole clusters.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
)

var errKilled = errors.New("killed")

// consumer is what the loop has stored.
type consumer struct {
	table   *client.Table
	where   func(hashKey, sortKey []byte) bool
	kept    client.ChangesCursor
	applied []string
}

// step runs the loop, and kills it as soon as it has stored a cursor, or with onlyAtChange, a change.
func (c *consumer) step(ctx context.Context, onlyAtChange bool) (err error) {
	changes, err := c.table.Changes(ctx, client.ChangesOptions{
		Cursor: c.kept, Copy: c.kept == "", Where: c.where,
		Checkpoint: func(at client.ChangesCursor) error {
			c.kept = at
			if onlyAtChange {
				return nil
			}
			return errKilled
		},
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, changes.Close()) }()
	for change, err := range changes.All() {
		if err != nil {
			return err
		}
		c.applied = append(c.applied, fmt.Sprintf("%s/%s=%s", change.HashKey, change.SortKey, change.Value))
		c.kept = changes.Cursor()
		break
	}
	return errKilled
}

// idle runs the loop for a time in which it must get no change.
func (c *consumer) idle(t *testing.T, d time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	require.ErrorIs(t, c.step(ctx, true), context.DeadlineExceeded)
}

func shell(t *testing.T, c *cluster.Cluster, command string) string {
	out, errs, status := c.Shell(t.Context(), strings.Fields(command)...)
	require.Zero(t, status, "%s: %s%s", command, out, errs)
	return out
}

func TestLoopThatIsKilledAtEveryStepAppliesEachChangeOnce(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, "table create users -e changes.keep=3600,storage.shards=1")
		loop := consumer{table: c.Connect().Table("users")}
		var want []string
		write := func(value string) { // three changes share a version
			for i := range 12 {
				shell(t, c, fmt.Sprintf("multi_set --table users u%d a %[2]s b %[2]s c %[2]s", i, value))
				for _, sortKey := range "abc" {
					want = append(want, fmt.Sprintf("u%d/%c=%s", i, sortKey, value))
				}
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		reach := func(count int) {
			for len(loop.applied) < count {
				require.ErrorIs(t, loop.step(ctx, false), errKilled)
			}
		}
		write("copied")
		reach(len(want))
		write("followed")
		reach(len(want) - 20) // within a version
		shell(t, c, "shard split users.0")
		time.Sleep(10 * time.Second)
		require.Contains(t, shell(t, c, "shard list users"), "8000")
		write("split")
		reach(len(want))
		loop.idle(t, 5*time.Second)
		require.ElementsMatch(t, want, loop.applied)
	})
}

func TestFilteredLoopKeepsItsPlace(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, "table create users -e changes.keep=5,storage.shards=1")
		loop := consumer{table: c.Connect().Table("users"), where: func(hashKey, _ []byte) bool { return string(hashKey) == "mine" }}
		shell(t, c, "set --table users mine s 1")
		require.ErrorIs(t, loop.step(t.Context(), true), errKilled)
		withoutCheckpoints := loop
		for range 20 {
			shell(t, c, "set --table users other s 1")
			loop.idle(t, 2500*time.Millisecond)
		}
		shell(t, c, "set --table users mine s 2")
		require.ErrorIs(t, loop.step(t.Context(), true), errKilled)
		require.Equal(t, []string{"mine/s=1", "mine/s=2"}, loop.applied)
		require.ErrorIs(t, withoutCheckpoints.step(t.Context(), true), client.ErrChangesLost)
	})
}
