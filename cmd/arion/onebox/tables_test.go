package onebox

import (
	"context"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

func fakeBox(t *testing.T, tables ...Table) (*fakekv.Cluster, *box) {
	c := fakekv.Start(t, fakekv.Options{})
	return c, &box{options: &Options{Metas: 1, MetaPort: int(netip.MustParseAddrPort(c.Metas()[0]).Port()), Replicas: 2, Tables: tables}}
}

func TestReadyWaitsForEveryPartition(t *testing.T) {
	c, b := fakeBox(t, Table{Name: "test", Partitions: 4})
	c.Script(fakekv.Match{RPC: "CREATE_APP"}, 3, fakekv.Action{Error: "ERR_INVALID_PARAMETERS"}) // the metas know too few nodes yet
	for p := range 4 {
		c.Script(fakekv.Match{Table: "test", Partition: p + 1}, 1, fakekv.Action{Error: "ERR_OPERATION_DISABLED"})
	}
	require.NoError(t, b.makeTables(t.Context()))
	require.Equal(t, 2*4+admin.DefaultPartitions, c.Count("TTL"), "those of IKV's store answer at once")

	a, err := admin.Open(t.Context(), c.Metas())
	require.NoError(t, err)
	defer a.Close()
	for name, model := range map[string]string{"test": "", "default": "ordered"} {
		made, err := a.GetTable(t.Context(), name)
		require.NoError(t, err)
		require.Equal(t, model, made.Envs[setting.ModelName])
		require.Equal(t, 2, made.Replicas)
	}
}

func TestTablesOfAnEarlierRun(t *testing.T) {
	c, b := fakeBox(t, Table{Name: "temp", Partitions: 4})
	require.NoError(t, b.makeTables(t.Context()))
	c.Split("temp")
	require.NoError(t, b.makeTables(t.Context()), "the same flags work after the partitions were doubled")
	b.options.Tables[0].Replicas = 1
	require.ErrorContains(t, b.makeTables(t.Context()), "8 partitions and 2 replicas")

	// A table of bins would never answer the reads of this client.
	reads := c.Script(fakekv.Match{Table: "test"}, 0, fakekv.Action{})
	b.options.Tables = []Table{{Name: "test"}}
	require.NoError(t, b.makeTables(t.Context()))
	require.Zero(t, reads.Hits())
}

func TestServersShareMemoryAndNothingElse(t *testing.T) {
	shared := config.Default()
	shared.Replica.BlockCache, shared.Raft.Listen, shared.RPC.Advertise = 1024*config.MB, "10.0.0.1:1", "db:1"
	for _, replicas := range []int{1, 3, maxReplicas} {
		b := &box{shared: shared, options: &Options{Dir: "d", Metas: 3, MetaPort: 34601, Replicas: replicas, ReplicaPort: 34801}}
		require.InDelta(t, int64(shared.Replica.BlockCache), int64(b.pooled().BlockCache), maxReplicas, "the whole budget, but for rounding")
		var taken []string
		for _, n := range b.options.nodes() {
			c := b.config(n)
			require.NoError(t, c.Validate())
			require.LessOrEqual(t, c.Replica.BlockCache*config.Size(replicas), 1024*config.MB)
			for _, own := range []string{c.Node.Dir, c.RPCAddress(), c.RaftAddress(), c.GossipAddress()} {
				require.NotContains(t, taken, own)
				taken = append(taken, own)
			}
		}
	}
}

// When the start times out, the error is all that a script shows. It names the partition that did not
// answer and why.
func TestPartitionThatNeverServesIsNamed(t *testing.T) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		cluster := fakekv.Start(t, fakekv.Options{Listen: n.Listen})
		cluster.CreateTable("temp", 4)
		cluster.Script(fakekv.Match{Table: "temp", Partition: 2 + 1}, 0, fakekv.Action{Error: "ERR_OPERATION_DISABLED"})
		c, err := client.Open(t.Context(), cluster.Metas(), client.WithDialer(n.Dial))
		require.NoError(t, err)
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 5*pollInterval/2)
		defer cancel()

		err = waitServing(ctx, c.Table("temp"), 4)
		require.ErrorContains(t, err, "partition 2 of temp is not available")
		require.ErrorIs(t, err, client.ErrDisabled)
	})
}
