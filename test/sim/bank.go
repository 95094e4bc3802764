package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"

	"github.com/arionkv/arion/client"
	kvbins "github.com/arionkv/arion/kv/bins"
)

// Each table of bins or records has accounts, between which transactions move money. All begin with nothing,
// so the balances add up to zero wherever transactions are whole.
var accounts = []string{"a0", "a1", "a2", "a3", "a4", "a5"}

// The cells of an account: its balance, and how many transfers have changed it.
const (
	balanceCell = iota
	changesCell
)

// bank counts the changes of accounts that were acknowledged, and those that are in doubt.
type bank struct {
	sure, doubtful atomic.Int64
	// wiped is set before a wipe reaches the accounts, which it does shard by shard. They prove nothing from then on.
	wiped atomic.Bool
}

func (b *bank) count(changes int64, err error) {
	if err == nil {
		b.sure.Add(changes)
	} else if client.IsUnknownOutcome(err) {
		b.doubtful.Add(changes)
	}
}

// whole is content.whole, unless the accounts have been wiped.
func (b *bank) whole(c content) error {
	if b.wiped.Load() {
		return nil
	}
	return c.whole()
}

func (b *bank) open(first content) { b.sure.Store(first.total(changesCell)) }

func (c content) total(cell int) (sum int64) {
	for _, account := range accounts {
		n, _ := strconv.ParseInt(c[account][cell], 10, 64) // absent counts as 0
		sum += n
	}
	return sum
}

// whole checks that c holds no part of a transaction.
func (c content) whole() error {
	if sum := c.total(balanceCell); sum != 0 {
		return fmt.Errorf("the balances add up to %d", sum)
	}
	if first, second := c[twins[0]][changesCell], c[twins[1]][changesCell]; first != second {
		return fmt.Errorf("the twins are %q and %q", first, second)
	}
	return nil
}

// holds checks that c has every transfer that was committed, and none that was aborted.
func (b *bank) holds(c content) error {
	if n, sure, doubtful := c.total(changesCell), b.sure.Load(), b.doubtful.Load(); !b.wiped.Load() && (n < sure || n > sure+doubtful) {
		return fmt.Errorf("the accounts have %d changes; %d were acknowledged, and %d more are in doubt", n, sure, doubtful)
	}
	return b.whole(c)
}

// runBank makes transfers, and now and then reads all accounts in one transaction.
func (r *run) runBank(ctx context.Context, t *table, at place, random *rand.Rand) {
	d := &binsDoor{table: at.site.clients[operator].Table(at.name)}
	defer d.close()
	for t.pace.rest(ctx, random) {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		switch {
		case d.connect(ctx) != nil:
		case random.IntN(8) > 0:
			t.bank.transfer(ctx, d.conn, random)
		default:
			if err := audit(ctx, d.conn); err != nil {
				r.fail(violated("transactions", "a transaction on %v has read and committed: %v", at, err))
			}
		}
		cancel()
	}
}

func (b *bank) transfer(ctx context.Context, conn *client.Bins, random *rand.Rand) {
	order, amount := random.Perm(len(accounts)), 1+random.Int64N(1000)
	err := conn.Transact(ctx, func(txn *client.BinTxn) error {
		for i, by := range []int64{-amount, amount} {
			ops := []kvbins.Op{client.BinAdd(cellName(balanceCell), by), client.BinAdd(cellName(changesCell), 1)}
			if _, err := txn.Operate(ctx, client.BinName(accountSet, accounts[order[i]]), ops, client.BinWrite{}); err != nil {
				return err
			}
		}
		return nil
	})
	b.count(2, err)
}

// audit returns an error if a transaction that reads all accounts commits with a wrong sum.
func audit(ctx context.Context, conn *client.Bins) error {
	seen := content{}
	committed := conn.Transact(ctx, func(txn *client.BinTxn) error {
		clear(seen)
		for _, account := range accounts {
			found, err := txn.Get(ctx, accountSet, client.BinName(accountSet, account).Digest)
			if err == nil {
				seen[account] = rowOf(found.Bins)
			} else if absentIsFine(err) != nil {
				return err
			}
		}
		return nil
	}) == nil
	if !committed {
		return nil
	}
	return seen.whole()
}
