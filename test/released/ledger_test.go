package released

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

// The table ledger has transactions across hash keys, from release level 4 on. It has a backup with a cut, an archive
// with marks, and a duplicate with notes. Its servers end while transfers run, and so leave locks and monitors.
const ledgerAccounts = 32

var (
	settledCell = []byte("settled") // changed by transfers that are acknowledged
	movingCell  = []byte("moving")  // changed by those that the end interrupts
)

func account(i int) []byte { return fmt.Appendf(nil, "account %02d", i%ledgerAccounts) }

// createLedger reports whether the build has such transactions.
func (s *site) createLedger(c *client.Client) bool {
	_, err := c.Table("users").Transaction().Then(account(0), client.GetMutation(nil)).Commit(s.t.Context())
	if errors.Is(err, client.ErrNotSupported) {
		return false
	}
	require.NoError(s.t, err)
	s.shell(fmt.Sprintf("create ledger -p 4 -e changes.keep=%.0f,changes.archive=file:nightly,storage.shards=4; dup add ledger --to %s --as ledger_mirror",
		forever.Seconds(), metaAddr))
	return true
}

// move gives an amount from one account to the next.
func move(ctx context.Context, c *client.Client, cell []byte, from int, amount int64) error {
	_, err := c.Table("ledger").Transaction().
		Then(account(from), client.IncrMutation(cell, -amount)).
		Then(account(from+1), client.IncrMutation(cell, amount)).Commit(ctx)
	return err
}

// writeLedger takes 1 from each account but the first, which gets it all.
func (s *site) writeLedger(c *client.Client) {
	for i := range ledgerAccounts {
		require.NoError(s.t, move(s.t.Context(), c, settledCell, i, int64(i)))
	}
}

// keepMoving returns once transfers are under way. They go on until stop is called.
func (s *site) keepMoving(c *client.Client) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var callers sync.WaitGroup
	var done atomic.Int32
	busy := make(chan struct{})
	for i := range ledgerAccounts {
		callers.Go(func() {
			for ctx.Err() == nil {
				if move(ctx, c, movingCell, i, int64(1+i)) == nil && done.Add(1) == 2*ledgerAccounts {
					close(busy)
				}
			}
		})
	}
	<-busy
	return func() {
		cancel()
		callers.Wait()
	}
}

// checkLedger checks that all transfers are whole, in the table, its restores and its duplicate.
func (s *site) checkLedger(c *client.Client, want expected) {
	s.shell(fmt.Sprintf("backup restore file:nightly ledger --as ledger_then -r 1 --wait --backup %[1]s; "+
		"backup restore file:nightly ledger --as ledger_last -r 1 --wait --backup %[1]s --until %s", want.Backup, want.Archived))
	s.writeLedger(c) // which waits for every lock
	tables := map[string]int{"ledger_then": 1, "ledger_last": 2, "ledger": 3}
	if want.HasRestored {
		tables["ledger_restored"] = 2
		require.Contains(s.t, s.shell("envs get ledger_restored -o json"), "/repeats")
	}
	for table, rounds := range tables {
		settled, moving := []int{}, 0
		rows := s.scan(c, table)
		slices.SortFunc(rows, func(a, b client.Row) int { return strings.Compare(string(a.HashKey), string(b.HashKey)) })
		for _, row := range rows {
			n, err := strconv.Atoi(string(row.Value))
			require.NoError(s.t, err)
			if string(row.SortKey) == string(settledCell) {
				settled = append(settled, n)
			} else {
				moving += n
			}
		}
		require.Equal(s.t, append([]int{rounds * (ledgerAccounts - 1)}, slices.Repeat([]int{-rounds}, ledgerAccounts-1)...), settled, table)
		require.Zero(s.t, moving, table)
	}
	s.eventually("the duplicate of the ledger to be whole", func() error {
		if !slices.Equal(s.records(c, "ledger"), s.records(c, "ledger_mirror")) {
			return errDifferent
		}
		_, err := s.try("--meta", metaAddr, "dup", "torn", "ledger_mirror")
		if err != nil {
			time.Sleep(500 * time.Millisecond) // this takes seconds, and each attempt starts a process
		}
		return err
	})
}
