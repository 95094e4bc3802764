package split

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// Money moves within a branch, whose balances add up to 0. Its accounts lie in any shards.
const (
	branches = 8
	accounts = 3
	tellers  = 6
)

// bank is what clients were told.
type bank struct {
	t   *testing.T
	ctx context.Context

	mu                                   sync.Mutex
	balances                             [branches][accounts]int64
	transfers, audits, abandoned, doubts int
}

func account(branch, n int) *client.BinRecord {
	return client.BinName("accounts", fmt.Sprint(branch, "/", n))
}

func (k *bank) note(f func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	f()
}

func (k *bank) balance(tx *client.BinTxn, a *client.BinRecord) (int64, error) {
	r, err := tx.Get(k.ctx, a.Set, a.Digest)
	if errors.Is(err, client.ErrNotFound) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	n, _ := r.Int("balance")
	return n, nil
}

// book reads and overwrites, so that a lost update shows. An empty account is deleted.
func (k *bank) book(tx *client.BinTxn, a *client.BinRecord, amount int64) error {
	n, err := k.balance(tx, a)
	if err != nil {
		return err
	}
	set := bins.Op{Code: bins.OpWrite, Particle: bins.ParticleInteger, Name: "balance", Value: binary.BigEndian.AppendUint64(nil, uint64(n+amount))}
	_, err = tx.Operate(k.ctx, a, []bins.Op{set}, client.BinWrite{Remove: n+amount == 0})
	return err
}

func (k *bank) transfer(b *client.Bins) {
	branch, pair, amount := rand.IntN(branches), rand.Perm(accounts), 1+rand.Int64N(3)
	tx := b.Begin(time.Second)
	if k.book(tx, account(branch, pair[0]), -amount) != nil || k.book(tx, account(branch, pair[1]), amount) != nil {
		assert.NoError(k.t, tx.Abort(k.ctx))
		return
	}
	if rand.IntN(100) == 0 {
		k.note(func() { k.abandoned++ })
		return
	}
	err := tx.Commit(k.ctx)
	for ; client.IsUnknownOutcome(err) && k.ctx.Err() == nil; err = tx.Commit(k.ctx) {
		k.note(func() { k.doubts++ })
	}
	if err == nil {
		k.note(func() {
			k.balances[branch][pair[0]] -= amount
			k.balances[branch][pair[1]] += amount
			k.transfers++
		})
	}
}

func (k *bank) audit(b *client.Bins, branch int) (seen [accounts]int64, err error) {
	tx, sum := b.Begin(0), int64(0)
	for n := range seen {
		if seen[n], err = k.balance(tx, account(branch, n)); err != nil {
			return seen, err
		}
		sum += seen[n]
	}
	if err = tx.Commit(k.ctx); err == nil {
		assert.Zero(k.t, sum, "branch %d has %v", branch, seen)
		k.note(func() { k.audits++ })
	}
	return seen, err
}

// progress is a condition that holds once more transfers and audits have succeeded.
func (k *bank) progress() func() error {
	var transfers, audits int
	k.note(func() { transfers, audits = k.transfers+100, k.audits+100 })
	return func() error {
		k.mu.Lock()
		defer k.mu.Unlock()
		if k.transfers < transfers || k.audits < audits {
			return fmt.Errorf("%d transfers, %d audits", k.transfers, k.audits)
		}
		return nil
	}
}

// TestBank: while shards split, servers are killed and clients walk away, no audit sees half a transfer.
// In the end no lock is left, and the accounts show exactly the transfers that were acknowledged.
func TestBank(t *testing.T) {
	p := cluster.StartProcesses(t, cluster.ProcessOptions{})
	f := setUpTable(t, p, 3, map[string]string{setting.Shards: "2", setting.ModelName: "bins"})
	connect := func() *client.Bins {
		b, err := f.table.Bins(f.ctx)
		require.NoError(t, err)
		t.Cleanup(func() { b.Close() })
		return b
	}
	k := &bank{t: t, ctx: f.ctx}
	var working sync.WaitGroup
	defer working.Wait()
	open, closeBank := context.WithCancel(f.ctx)
	defer closeBank()
	for range tellers {
		b := connect()
		working.Go(func() {
			for open.Err() == nil {
				k.transfer(b)
				_, _ = k.audit(b, rand.IntN(branches)) // one that fails has claimed nothing
			}
		})
	}
	for i, name := range p.Replicas()[:2] {
		f.eventually("business", k.progress())
		f.split()
		require.NoError(t, p.Kill(name))
		f.eventually("restart of "+name, func() error { return p.Restart(name) })
		f.done(4 << i)
	}
	f.eventually("business after the faults", k.progress())
	closeBank()
	working.Wait()

	b := connect()
	for branch, want := range k.balances {
		var got [accounts]int64
		f.eventually("an audit without locks", func() (err error) { got, err = k.audit(b, branch); return err })
		require.Equal(t, want, got, "branch %d", branch)
	}
	t.Logf("%d transfers, %d audits, %d abandoned, %d commits repeated", k.transfers, k.audits, k.abandoned, k.doubts)
}
