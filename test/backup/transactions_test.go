package backup_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/replica/apply"
)

// transfer moves money between 30 accounts until ctx ends, and counts the commits.
func transfer(ctx context.Context, b *client.Bins, done *atomic.Int64) {
	for ctx.Err() == nil {
		amount := 1 + rand.Int64N(1000)
		err := b.Transact(ctx, func(tx *client.BinTxn) error {
			for _, n := range []int64{-amount, amount} {
				if _, err := tx.Operate(ctx, client.BinName("accounts", fmt.Sprint(rand.IntN(30))), []bins.Op{client.BinAdd("balance", n)}, client.BinWrite{}); err != nil {
					return err
				}
			}
			return nil
		})
		if err == nil {
			done.Add(1)
		}
	}
}

// balance returns the sum of all accounts, and the number of their writes.
func (f *fixture) balance(table string) (sum, writes int64) {
	f.Helper()
	f.c.Eventually("the accounts of "+table, func() error {
		b, err := f.admin.Client().Table(table).Bins(f.ctx)
		if err != nil {
			return err
		}
		sum, writes = 0, 0
		return b.Scan(f.ctx, "accounts", 0, func(r *client.BinRecord) error {
			sum, writes = sum+int64(binary.BigEndian.Uint64(r.Bins[0].Value)), writes+int64(r.Generation)
			return nil
		})
	})
	return sum, writes
}

// awaitArchived returns once the archive of a table in file:x reaches a moment.
func (f *fixture) awaitArchived(table string, moment time.Time) {
	f.c.Eventually("the archive", func() error {
		reach, err := time.Parse(time.RFC3339, f.await("backup restore file:x "+table+" --dry-run", `up to (\S+)`)[0])
		if err != nil || reach.Before(moment) {
			return errors.New(reach.String())
		}
		return nil
	})
}

// TestBank restores a backup and moments of a table whose transactions span shards. The moments are
// those at which a transaction had changed only one of its records.
func TestBank(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.shell(0, "create bank -e storage.model=bins,storage.shards=4,changes.keep=600,changes.archive=file:x")
	table := f.admin.Client().Table("bank")
	ctx, stop := context.WithCancel(f.ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	var done atomic.Int64
	for range 6 {
		b, err := table.Bins(ctx)
		require.NoError(t, err)
		clients.Go(func() { transfer(ctx, b, &done) })
	}
	f.c.Eventually("transfers", func() error {
		if done.Load() < 20 {
			return errors.New("too few")
		}
		return nil
	})
	acknowledged := done.Load()
	f.shell(0, "backup create file:x bank --wait")

	changes, err := table.Changes(f.ctx, client.ChangesOptions{})
	require.NoError(t, err)
	first := map[uint64]time.Time{}
	var moments []time.Time
	for c, err := range changes.All() {
		require.NoError(t, err)
		require.NotZero(t, c.Transaction)
		other, seen := first[c.Transaction]
		if first[c.Transaction] = c.Stamp; seen && other.Before(c.Stamp) {
			if moments = append(moments, other); len(moments) == 2 {
				break
			}
		}
	}
	require.NoError(t, changes.Close())
	stop()
	f.awaitArchived("bank", slices.MaxFunc(moments, time.Time.Compare))

	for i, until := range []string{"", moments[0].UTC().Format(time.RFC3339Nano), moments[1].UTC().Format(time.RFC3339Nano)} {
		name := fmt.Sprint("restored", i)
		if line := "backup restore file:x bank --wait -r 1 --as " + name; until == "" {
			f.shell(0, line)
		} else {
			require.Contains(t, f.shell(0, line+" --until "+until), "transactions of")
		}
		sum, writes := f.balance(name)
		require.Zero(t, sum, name)
		require.GreaterOrEqual(t, writes, 2*acknowledged, name)
	}
}

// The delete of a large range takes several batches of the feed, and so has several marks.
func TestRestoreKeepsATransactionThatDeletesALargeRange(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.shell(0, "create inbox -e changes.keep=600,changes.archive=file:x")
	table, large := f.admin.Client().Table("inbox"), []byte("large")
	records := make([]client.Record, 2*apply.EagerLimits.Records)
	for i := range records {
		records[i].SortKey = fmt.Append(nil, i)
	}
	require.NoError(t, table.MultiSet(f.ctx, large, records))
	f.shell(0, "backup create file:x inbox --wait")

	_, err := table.Transaction().Then(large, client.DeleteRangeMutation(nil, nil)).Commit(f.ctx)
	require.NoError(t, err)
	require.NoError(t, table.Set(f.ctx, large, []byte("later"), []byte("v")))

	later, err := table.GetRecord(f.ctx, large, []byte("later"))
	require.NoError(t, err)
	f.awaitArchived("inbox", later.Written)
	moment := later.Written.UTC().Format(time.RFC3339Nano)
	report := f.shell(0, "backup restore file:x inbox --wait -r 1 --as restored --until "+moment)
	require.NotContains(t, report, "transactions of")
	require.Equal(t, map[string]string{"large/later": "v"}, f.records(f.admin.Client().Table("restored")))
}
