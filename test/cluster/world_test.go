package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/memnet"
)

func mustShell(t *testing.T, c *Cluster, words ...string) string {
	t.Helper()
	out, errs, status := c.Shell(t.Context(), words...)
	require.Zero(t, status, "%v: %s%s", words, out, errs)
	return out
}

// write stores the keys from..to-1, each with itself as the value.
func write(t *testing.T, c *Cluster, table *client.Table, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		k := fmt.Append(nil, i)
		c.Eventually("a write", func() error { return table.Set(t.Context(), k, nil, k) })
	}
}

// verify checks the keys that write has stored.
func verify(t *testing.T, c *Cluster, table *client.Table, to int) {
	t.Helper()
	for i := range to {
		k := fmt.Append(nil, i)
		var v []byte
		c.Eventually("a read of "+string(k), func() (err error) { v, err = table.Get(t.Context(), k, nil); return err })
		require.Equal(t, k, v)
	}
}

func TestSimulatedClusterSurvivesFaultsOfTheNetwork(t *testing.T) {
	Simulate(t, 1, func(t *testing.T, w *World) {
		c := w.Start(Options{Metas: 3, Replicas: 4})
		mustShell(t, c, "create", "t")
		table := c.Connect().Table("t")
		write(t, c, table, 0, 20)

		var hosts []*memnet.Host
		for _, name := range c.Names() {
			hosts = append(hosts, c.Host(name))
		}
		w.Net.Partition([]*memnet.Host{c.Host("meta1"), c.Host("replica1")}, hosts)
		write(t, c, table, 20, 40)
		w.Net.Heal()
		for _, a := range hosts {
			for _, b := range hosts {
				w.Net.Reset(a, b)
				w.Net.SetLink(a, b, memnet.Link{Loss: 0.05, Duplicate: 0.1, Jitter: 20 * time.Millisecond})
			}
		}
		write(t, c, table, 40, 60)
		w.Net.Heal()
		c.Stop("replica2")
		c.Restart("replica2")
		c.Restart(c.AddReplica())
		c.WaitReady()
		verify(t, c, table, 60)
	})
}

func TestSimulatedClustersDuplicate(t *testing.T) {
	Simulate(t, 1, func(t *testing.T, w *World) {
		a, b := w.Start(Options{Name: "a"}), w.Start(Options{Name: "b"})
		mustShell(t, a, "create", "t")
		mustShell(t, b, "create", "t")
		mustShell(t, a, "dup", "add", "t", "--to", b.MetaList())
		write(t, a, a.Connect().Table("t"), 0, 20)
		verify(t, b, b.Connect().Table("t"), 20)
	})
}
