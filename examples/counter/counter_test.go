package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

func TestAStoppedServiceHasFinishedItsVisits(t *testing.T) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		cluster := fakekv.Start(t, fakekv.Options{Listen: n.Listen})
		cluster.CreateTable("temp", 8)
		cluster.Script(fakekv.Match{RPC: "INCR"}, 0, fakekv.Action{Delay: 20 * time.Millisecond})
		c, err := client.Open(t.Context(), cluster.Metas(), client.WithDialer(n.Dial))
		require.NoError(t, err)
		running, stop := context.WithTimeout(t.Context(), 205*time.Millisecond)
		defer stop()

		s := &service{table: c.Table("temp")}
		require.NoError(t, s.run(running))
		require.Greater(t, s.stored.Load(), int64(2*openVisits))
		require.EqualValues(t, cluster.Applied("INCR"), s.stored.Load())
		require.Zero(t, s.unknown.Load()+s.failed.Load())
	})
}
