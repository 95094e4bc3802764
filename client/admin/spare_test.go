package admin

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

// reportAs has three servers tell of one replica each of a table's first shard. The first leads, and is at
// index 100 like the second; the third is at the index that the result holds.
func reportAs(fake *fakekv.Cluster, table int32, server func(int) *fakekv.Node) *atomic.Int64 {
	third := new(atomic.Int64)
	for i := range 3 {
		fake.Script(fakekv.Match{RPC: frame.RPCArionStatus, Node: server(i)}, 0, fakekv.Action{Answer: func(*fakekv.Node, []byte) frame.Message {
			return &arion.StatusResponse{Err: base.ErrorCodeOf(code.OK), Node: &arion.NodeEndpoint{}, Replicas: []*arion.ReplicaReport{{TableID: table,
				ReplicaID: int64(i + 1), LeaderReplicaID: 1, State: arion.ReplicaState_SERVING, AppliedIndex: []int64{100, 100, third.Load()}[i]}}}
		}})
	}
	return third
}

func TestWaitCanStop(t *testing.T) {
	waits := func(t *testing.T, a *Admin, server func(int) *fakekv.Node, third *atomic.Int64) {
		needs, err := a.WaitCanStop(t.Context(), server(2).Addr())
		require.NoError(t, err, "the one that is behind is not needed")
		require.Empty(t, needs)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err = a.WaitCanStop(ctx, server(1).Addr())
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, server(2).Addr()+" is catching up: 100 log entries behind")

		time.AfterFunc(time.Minute, func() { third.Store(100) })
		_, err = a.WaitCanStop(t.Context(), server(1).Addr())
		require.NoError(t, err)
		require.EqualValues(t, 100, third.Load())
	}
	onFake(t, "a meta server", func(t *testing.T, fake *fakekv.Cluster, a *Admin) {
		waits(t, a, fake.Meta, reportAs(fake, 0, fake.Meta))
	})
	onFake(t, "needs that never end are only returned", func(t *testing.T, fake *fakekv.Cluster, a *Admin) {
		answerEach(fake, map[string]string{"node.needed": `[{"group":"single.0","node":"n:1","always":true}]`})
		needs, err := a.WaitCanStop(t.Context(), "n:1")
		require.NoError(t, err)
		require.Equal(t, []Need{{Group: "single.0", Node: "n:1", Always: true}}, needs)
	})
	onFake(t, "a node has ended, and the meta leader does not know yet", func(t *testing.T, fake *fakekv.Cluster, a *Admin) {
		answerEach(fake, map[string]string{"node.needed": `[]`})
		reportAs(fake, 1, fake.Node).Store(100)
		needs, err := a.CheckStop(t.Context(), fake.Node(1).Addr())
		require.NoError(t, err)
		require.Empty(t, needs)

		fake.Node(2).Stop()
		needs, err = a.CheckStop(t.Context(), fake.Node(1).Addr())
		require.NoError(t, err)
		require.Len(t, needs, 1)
		require.False(t, needs[0].Always)
		_, err = a.CheckStop(t.Context(), "nobody:1")
		require.ErrorIs(t, err, client.ErrNotFound)
	})
	onFake(t, "no answer is no permission", func(t *testing.T, fake *fakekv.Cluster, a *Admin) {
		for i := range 3 {
			fake.Meta(i).Stop()
		}
		_, err := a.WaitCanStop(t.Context(), "")
		require.Error(t, err)
	})
}

func TestDoctorFetchesSettingsAndTheHotKey(t *testing.T) {
	onFake(t, "", func(t *testing.T, fake *fakekv.Cluster, a *Admin) {
		const hotKeysOfShard = "1.0" // servers know tables by id
		answerEach(fake, map[string]string{hotKeysOfShard: `[{"kind":"read","hash_key":"other"},{"kind":"write","hash_key":"ada"}]`})
		fake.ServeHTTP(func(n *fakekv.Node, w http.ResponseWriter, r *http.Request) {
			const labels = `{table="temp",shard="0",kind="write"} 1` + "\n"
			text := "arion_replica_shard_overload_rejections_per_second" + labels + "arion_replica_shard_hottest_key_share" + labels
			if r.URL.Path == "/configs" {
				text = `{"raft.tick":{"value":"` + n.Addr() + `"}}`
			}
			_, _ = w.Write([]byte(text))
		})
		findings, _, err := a.Doctor(t.Context(), time.Second)
		require.NoError(t, err)
		keys := map[string]string{}
		for _, f := range findings {
			keys[f.What] = f.HashKey
		}
		require.Equal(t, "ada", keys["it is overloaded"])
		require.Contains(t, keys, "the replica servers have different values for the setting raft.tick")
		require.Contains(t, keys, "the meta servers have different values for the setting raft.tick")
	})
}

func TestWaitStopPermit(t *testing.T) {
	onFake(t, "another server holds a permit", func(t *testing.T, fake *fakekv.Cluster, a *Admin) {
		answerEach(fake, map[string]string{
			"node.needed": `[]`, "node.stop-permit": `[{"group":"t.0","node":"n:1","why":"n:2 is about to stop"}]`,
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := a.WaitStopPermit(ctx, "n:1")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "n:2 is about to stop")
	})
}
