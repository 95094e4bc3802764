package duplicate

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// accounts come in pairs: money moves from each even one to the next.
const accounts = 40

func account(n int) *client.BinRecord { return client.BinName("accounts", fmt.Sprint(n)) }

// shardOf is the one of two shards that has an account. Each has half of the 4096 partitions.
func shardOf(n int) int { return aerospike.PartitionOf(account(n).Digest) / 2048 }

// transfer moves a power of two within each pair from the account from on, so that no errors cancel out.
func transfer(t *testing.T, b *client.Bins, from int) {
	for n := from; n < accounts; n += 2 {
		require.NoError(t, b.Transact(t.Context(), func(tx *client.BinTxn) error {
			for i, amount := range []int64{-1 << n, 1 << n} {
				if _, err := tx.Operate(t.Context(), account(n+i), []bins.Op{client.BinAdd("balance", amount)}, client.BinWrite{}); err != nil {
					return err
				}
			}
			return nil
		}))
	}
}

// hasArrived reports whether a shard has two writes of each of its accounts from one on.
func hasArrived(ctx context.Context, b *client.Bins, shard, from int) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	for n := from; n < accounts; n++ {
		if shardOf(n) != shard {
			continue
		}
		if r, err := b.Get(ctx, "accounts", account(n).Digest); err != nil || r.Generation != 2 {
			return false
		}
	}
	return true
}

// TestTornBank loses the sending cluster while one shard of the duplicate lacks the last transfers.
func TestTornBank(t *testing.T) {
	t.Parallel()
	a := startModel(t, "bins", 1, 2)
	b := &side{Cluster: cluster.Start(t, cluster.Options{Replicas: 2}), t: t}
	conn := cluster.Connect(t, b.Metas())
	b.admin, b.table = admin.New(conn), conn.Table(table)
	_, err := b.admin.CreateTable(t.Context(), table, admin.CreateOptions{
		Partitions: 16, Replicas: 1, Envs: map[string]string{setting.Shards: "2", setting.ModelName: "bins"},
	})
	require.NoError(t, err)
	require.NoError(t, b.admin.WaitReady(t.Context(), table))
	torn := func() (string, error) { return arion(t, "--meta "+b.MetaList()+" dup torn t -o json") }

	out, err := torn()
	require.Error(t, err)
	require.Contains(t, out, "has no transaction metadata")

	here, there := a.bins(), b.bins()
	transfer(t, here, 0)
	a.sendTo(1, b)
	cluster.Eventually(t, patience, "the copy to be past", func() error {
		out, err := torn()
		if err != nil {
			time.Sleep(time.Second) // each try starts a process
			return errors.New(out)
		}
		return nil
	})

	const busy = 10 // the accounts before it take no further part
	down := b.Replicas()[0]
	b.Stop(down)
	transfer(t, here, busy)
	up := 0
	cluster.Eventually(t, patience, "the transfers in the shard that is up", func() error {
		for up = range 2 {
			if hasArrived(t.Context(), there, up, busy) {
				return nil
			}
		}
		return errDifferent
	})
	a.Stop(a.Replicas()[0])
	b.Restart(down)

	var answer struct {
		Rows []struct{ Digest, Write string }
	}
	cluster.Eventually(t, patience, "the list", func() error {
		if out, err = torn(); json.NewDecoder(strings.NewReader(out)).Decode(&answer) != nil || len(answer.Rows) == 0 {
			return errors.New(out)
		}
		return nil
	})
	require.ErrorContains(t, err, "exit status 1")
	listed := map[string]string{}
	for _, r := range answer.Rows {
		listed[r.Digest] = r.Write
	}
	var sum, sumOfUnlisted int64
	for n := range accounts {
		var r *client.BinRecord
		cluster.Eventually(t, patience, "an account", func() (err error) {
			r, err = there.Get(t.Context(), "accounts", account(n).Digest)
			return err
		})
		balance, write := int64(binary.BigEndian.Uint64(r.Bins[0].Value)), listed[hex.EncodeToString(account(n).Digest)]
		sum += balance
		switch {
		case n < busy:
			require.Empty(t, write, "account %d", n)
		case shardOf(n) == up && shardOf(n^1) != up:
			require.Equal(t, "arrived", write, "account %d", n)
		}
		// The first transfer is whole everywhere, so only the second counts.
		if first := int64(2*(n%2)-1) << (n &^ 1); write == "" {
			sumOfUnlisted += balance - first
		}
	}
	require.NotZero(t, sum)
	require.Zero(t, sumOfUnlisted)
}
