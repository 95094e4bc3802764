package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/linear"
)

// A table of records has the accounts of bank.go too, and two more pairs of hash keys.
var (
	// twins are counters that are only raised together.
	twins = []string{"t0", "t1"}
	// Each of the rivals is written only while the other is absent, so write skew would leave both.
	rivals = []string{"r0", "r1"}
)

// ledgerClients is the number of clients that run transactions on a table of records.
const ledgerClients = 2

// ledger runs transactions across hash keys, and plain calls on the same records.
type ledger struct {
	table  *client.Table
	bank   *bank
	random *rand.Rand
}

func (r *run) runLedger(ctx context.Context, t *table, at place, random *rand.Rand) {
	l := ledger{at.site.clients[operator].Table(at.name), &t.bank, random}
	actions := []func(context.Context) error{l.transfer, l.transfer, l.transfer, l.touch, l.raiseTwins, l.readTwins, l.compete, l.audit}
	for t.pace.rest(ctx, random) {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		if err := pick(random, actions)(ctx); err != nil && !t.bank.wiped.Load() {
			r.fail(violated("transactions", "%v: %v", at, err))
		}
		cancel()
	}
}

// A transaction is under way for a few milliseconds, so few faults would meet one by chance. Therefore flurryClients
// further clients make transfers without a pause, from flurryLead before a fault until it begins.
const (
	flurryClients = 6
	flurryLead    = 10 * time.Millisecond
)

// flurry tells the tables that a fault is about to begin, and returns when it may.
func (r *run) flurry(tables ...*table) {
	for _, t := range tables {
		t.pace.warn()
	}
	r.sleep(flurryLead)
}

func (r *run) runFlurries(ctx context.Context, t *table, at place, random *rand.Rand) {
	l := ledger{at.site.clients[operator].Table(at.name), &t.bank, random}
	for t.pace.awaitWarning(ctx) {
		for end := time.Now().Add(flurryLead); time.Now().Before(end); time.Sleep(time.Duration(1 + random.Int64N(int64(flurryLead/10)))) {
			ctx, cancel := context.WithTimeout(context.Background(), longTimeout)
			_ = l.transfer(ctx) // which judges nothing
			cancel()
		}
	}
}

func cellKey(cell int) []byte { return []byte(cellName(cell)) }

func integer(value []byte) int64 {
	n, _ := strconv.ParseInt(string(value), 10, 64) // absent counts as 0
	return n
}

// The actions return an error only if they have seen a violation.

func (l ledger) transfer(ctx context.Context) error {
	order, x := l.random.Perm(len(accounts))[:2+l.random.IntN(2)], l.table.Transaction()
	sum := int64(0)
	for i, account := range order {
		by := 1 + l.random.Int64N(1000)
		if i == len(order)-1 {
			by = -sum
		}
		sum += by
		x.Then([]byte(accounts[account]), client.IncrMutation(cellKey(balanceCell), by), client.IncrMutation(cellKey(changesCell), 1))
	}
	if l.random.IntN(4) == 0 { // its outcome may be kept in yet another shard
		x.WithID(strconv.FormatUint(l.random.Uint64(), 10))
	}
	_, err := x.Commit(ctx)
	l.bank.count(int64(len(order)), err)
	return nil
}

// touch is a plain write, which a roll must not overwrite.
func (l ledger) touch(ctx context.Context) error {
	_, err := l.table.Incr(ctx, []byte(pick(l.random, accounts)), cellKey(changesCell), 1)
	l.bank.count(1, err)
	return nil
}

func (l ledger) raiseTwins(ctx context.Context) error {
	raise := client.IncrMutation(cellKey(changesCell), 1)
	result, err := l.table.Transaction().Then([]byte(twins[0]), raise).Then([]byte(twins[1]), raise).Commit(ctx)
	if err != nil || result.RecordsLost {
		return nil //nolint:nilerr // a failure is no violation
	}
	first, second := integer(result.Records[0].Value), integer(result.Records[1].Value)
	if first != second {
		return fmt.Errorf("a transaction has raised the twins to %d and %d", first, second)
	}
	return l.readTwinsFrom(ctx, first)
}

func (l ledger) readTwins(ctx context.Context) error { return l.readTwinsFrom(ctx, 0) }

// readTwinsFrom checks that plain reads never go back, from one twin to the other.
func (l ledger) readTwinsFrom(ctx context.Context, least int64) error {
	for _, i := range l.random.Perm(len(twins)) {
		value, err := l.table.Get(ctx, []byte(twins[i]), cellKey(changesCell))
		if absentIsFine(err) != nil {
			break
		}
		if integer(value) < least {
			return fmt.Errorf("a get of %s finds %d after the twins were seen at %d", twins[i], integer(value), least)
		}
		least = integer(value)
	}
	return nil //nolint:nilerr // a failure is no violation
}

func (l ledger) compete(ctx context.Context) error {
	i, x, cell := l.random.IntN(len(rivals)), l.table.Transaction(), cellKey(balanceCell)
	if own := []byte(rivals[i]); l.random.IntN(2) == 0 {
		x.Then(own, client.DeleteMutation(cell))
	} else {
		x.If([]byte(rivals[1-i]), client.Check{SortKey: cell, Type: client.ValueNotExist}).Then(own, client.PutMutation(cell, []byte("1"), 0))
	}
	_, _ = x.Commit(ctx) // an audit judges the result
	return nil
}

func (l ledger) audit(ctx context.Context) error {
	names, x := slices.Concat(accounts, rivals), l.table.Transaction()
	for _, name := range names {
		x.Then([]byte(name), client.GetMutation(cellKey(balanceCell)))
	}
	result, err := x.Commit(ctx)
	if err != nil {
		return nil //nolint:nilerr // a failure is no violation
	}
	seen := content{}
	for i, r := range result.Records {
		seen.set(names[i], balanceCell, string(r.Value))
	}
	if seen[rivals[0]][balanceCell] != "" && seen[rivals[1]][balanceCell] != "" {
		return fmt.Errorf("a transaction has read both %s and %s", rivals[0], rivals[1])
	}
	return seen.whole()
}

// transactionDoor makes half of its calls as transactions that also read another hash key, so that the history
// judges them beside the plain calls of all protocols. A restore to a moment may leave out a transaction that was
// acknowledged but not yet rolled forward, so this door is not for archived tables.
type transactionDoor struct {
	recordsDoor
	random *rand.Rand
}

func (d transactionDoor) call(ctx context.Context, in linear.Input) (linear.Output, error) {
	mutation, ok := map[linear.Kind]client.Mutation{
		linear.Get:    client.GetMutation(cellKey(in.Cell)),
		linear.Put:    client.PutMutation(cellKey(in.Cell), []byte(in.Value), 0),
		linear.Remove: client.DeleteMutation(cellKey(in.Cell)),
		linear.Incr:   client.IncrMutation(cellKey(in.Cell), in.By),
	}[in.Kind]
	if !ok || d.random.IntN(2) == 0 {
		return d.recordsDoor.call(ctx, in)
	}
	result, err := d.table.Transaction().Then([]byte(in.Hash), mutation).Then([]byte(pick(d.random, busyKeys)), client.GetMutation(cellKey(0))).Commit(ctx)
	switch {
	case err != nil:
		return linear.Output{}, err
	case in.Kind == linear.Get:
		return linear.Output{Value: string(result.Records[0].Value)}, nil
	case in.Kind == linear.Incr:
		return linear.Output{Number: integer(result.Records[0].Value)}, nil
	}
	return linear.Output{}, nil
}
