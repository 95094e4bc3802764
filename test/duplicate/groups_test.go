package duplicate

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
)

func TestFilterAndOwnerOfAGroupSurviveSplitsAndSnapshots(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		s := startSites(t, w, "records", 1)[0]
		s.run("envs set changes.keep 3600 --table %s", table)
		time.Sleep(3 * time.Second) // for the shard to begin its feed
		at := s.client.Table(table)
		require.NoError(t, at.CreateGroup(t.Context(), "mailer", client.StartNow))

		var workers sync.WaitGroup
		ctx, stop := context.WithCancel(t.Context())
		defer workers.Wait()
		defer stop()
		var received sync.Map
		for _, filter := range []string{"", "n = 2"} {
			workers.Go(func() {
				o := client.ConsumeOptions{Group: "mailer", Filter: filter}
				err := at.Consume(ctx, o, func(_ context.Context, c client.Change) error {
					received.Store(string(c.SortKey), nil)
					return nil
				})
				assert.Error(t, ctx.Err(), "the worker has ended: %v", err)
			})
			time.Sleep(5 * time.Second)
		}
		s.splitAndMove()
		time.Sleep(time.Minute) // an admitted second worker would have its share by now
		const records = 20
		for i := range records {
			s.put(table, fmt.Sprint(i))
		}
		s.Eventually("the first worker has all changes", func() error {
			for i := range records {
				if _, ok := received.Load(fmt.Sprint(i)); !ok {
					return errors.New("a change is missing")
				}
			}
			return nil
		})
		stop()
		workers.Wait()

		require.NoError(t, at.SetGroupOwner(t.Context(), "mailer", "mail"))
		s.splitAndMove()
		s.run("backup create file:saved %s --wait", table)
		s.run("backup restore file:saved %s --as restored --wait", table)
		s.run("table swap %s restored --yes", table) // a mere copy has no groups
		time.Sleep(3 * time.Second)
		for _, name := range []string{table, "restored"} {
			groups, err := s.client.Table(name).Groups(t.Context())
			require.NoError(t, err)
			require.Len(t, groups, 1, name)
			require.Equal(t, "mail", groups[0].Owner, name)
		}
	})
}
