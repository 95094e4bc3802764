package chaos

import (
	"context"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

const forgedCluster = "forged"

// A stranger on the raft ports lies about every partition and about the metas' own
// group, while clients write. Nothing acknowledged is lost, and no process ends, not
// even of what a machine would make up.
func TestForgedRaft(t *testing.T) {
	skip.IfShort(t)
	r := seed.Rand(t)
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Metas: 3, Env: []string{"ARION_NODE_CLUSTER=" + forgedCluster}})
	c := cluster.Connect(t, p.Metas())
	v := View{System: p, Admin: admin.New(c)}
	ledger := NewLedger(makeTable(t, c, "forged", 2), 16)
	servers := append(p.MetaNames(), p.Replicas()...)
	pids := map[string]int{}
	for _, name := range servers {
		pids[name] = p.Pid(name)
	}
	for range 2 {
		loadUntil(t, ledger, 50, nil)
		lieTo(t, v, servers, r, 0)
	}
	require.NoError(t, ledger.Verify(context.Background()))
	agreed(t, v)

	for range 3 {
		lieTo(t, v, servers, r, 20)
	}
	for name, pid := range pids {
		require.Equal(t, pid, p.Pid(name), name)
		require.NoError(t, p.Signal(name, syscall.Signal(0)), "%s has ended", name)
		require.Contains(t, p.Log(name), "raft message rejected", "the lies reached %s", name)
	}
}

// lieTo lies to every replica on the servers about its group.
func lieTo(t *testing.T, v View, servers []string, r *rand.Rand, random int) {
	for _, name := range servers {
		status := arion.NewStatusResponse()
		require.NoError(t, v.Admin.Node(context.Background(), v.Addr(name), frame.RPCArionStatus, arion.NewStatusRequest(), status), name)
		for _, s := range status.Replicas {
			f := raft.Forger{Cluster: forgedCluster, Shard: uint64(s.Group), Members: []uint64{1, 2, 3},
				Leader: uint64(s.LeaderReplicaID), Term: uint64(s.Term), Last: uint64(s.AppliedIndex)}
			if s.TableID == 0 {
				f.Shard = 1 // the metas'
			}
			require.NoError(t, f.Attack(status.Node.RaftAddress, uint64(s.ReplicaID), r, random), name)
		}
	}
}
