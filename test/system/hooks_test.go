package system

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	hooks "github.com/arionkv/arion/cmd/arion/server"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// All three hooks of a role start together. Two of them must wait for the server whose hook is first.
func TestSimultaneousStopHooksTakeTurns(t *testing.T) {
	skip.IfShort(t)
	c := cluster.Start(t, cluster.Options{Metas: 3})
	_, err := admin.New(c.Connect()).CreateTable(t.Context(), "t", admin.CreateOptions{Partitions: 2})
	require.NoError(t, err)
	type event struct {
		server string
		ended  bool // otherwise the hook reports that it waits for a quorum
		err    error
	}
	for _, names := range [][]string{c.Replicas(), c.MetaNames()} {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		t.Cleanup(func() { cancel(); running.Wait() })
		events := make(chan event)
		send := func(e event) {
			select {
			case events <- e:
			case <-ctx.Done():
			}
		}
		for _, name := range names {
			cfg := c.Config(name)
			say := func(text string) {
				if strings.Contains(text, "is about to stop") {
					send(event{server: name})
				}
			}
			running.Go(func() {
				var err error
				if strings.HasPrefix(name, "meta") {
					err = hooks.AwaitPermit(ctx, cfg, 3*time.Minute, say)
				} else {
					_, err = hooks.AwaitAndDrain(ctx, cfg, 3*time.Minute, say)
				}
				send(event{server: name, ended: true, err: err})
			})
		}
		waited := map[string]bool{}
		var first []string
		for len(waited)+len(first) < len(names) {
			e := <-events
			require.NoError(t, e.err)
			if !e.ended {
				waited[e.server] = true
			} else if !waited[e.server] {
				first = append(first, e.server)
			}
		}
		require.LessOrEqual(t, len(first), 1, "these hooks ended without waiting for each other")
		cancel()
		running.Wait()
	}
}
