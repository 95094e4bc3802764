package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/cmd/arion/server"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/test/cluster"
)

// The preStop hook of one pod after the other, as in a rolling update: one of them has the leader.
func TestDrainBeforeStop(t *testing.T) {
	settings := map[string]*config.Config{}
	c := cluster.Start(t, cluster.Options{Change: func(name string, cfg *config.Config) { settings[name] = cfg }})
	a := admin.New(cluster.Connect(t, c.Metas()))
	_, err := a.CreateTable(t.Context(), "users", admin.CreateOptions{})
	require.NoError(t, err)
	ask := func(command string, args ...string) string {
		text, err := a.RemoteCommand(t.Context(), c.Metas()[0], command, args...)
		require.NoError(t, err)
		return text
	}
	for _, name := range c.Replicas() {
		status, err := server.Drain(t.Context(), settings[name])
		require.NoError(t, err)
		require.Contains(t, status, "leaders=0")
		require.Equal(t, "no node is being drained", ask("node.drain-status"))
	}

	leaving := c.Replicas()[0]
	ask("node.drain", c.Addr(leaving))
	_, err = server.Drain(t.Context(), settings[leaving])
	require.NoError(t, err)
	require.Contains(t, ask("node.drain-status"), "draining", "an operator's drain goes on")
}
