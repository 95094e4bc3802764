package admin

import (
	"context"
	"errors"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// TornTransaction is a transaction that a duplication may have delivered only partially.
type TornTransaction struct {
	ID uint64
	// Arrived and Missing contain the digests of the transaction's records whose writes have and have not
	// arrived. If HashKeys is set, as it is for a table of model records, they contain hash keys instead. A
	// large hash key appears in both lists while its changes are still arriving.
	Arrived, Missing [][]byte
	// AllNamed is false if the transaction may have written additional records whose keys have not arrived
	// either.
	AllNamed bool
	HashKeys bool
}

// TornTransactions lists the transactions that may have arrived only partially at a table in this cluster. It
// queries only this cluster, because the source cluster may have been lost.
func (a *Admin) TornTransactions(ctx context.Context, table string) (all []TornTransaction, err error) {
	t, err := a.GetTable(ctx, table)
	if err != nil || t.Model() == "ordered" { // ordered tables have no transactions across shards
		return nil, err
	}
	notes := arrivalNotes{table: a.c.Table(t.Name), hashKeys: t.Model() != "bins"}
	from, to := txn.ProgressNotes()
	switch err := notes.read(ctx, from, to); {
	case notes.hashKeys && errors.Is(err, client.ErrNotSupported): // such a server does not support transactions either
		return nil, nil
	case err != nil:
		return nil, err
	}
	switch from, to, err = notes.Marks(notes.nowMS); {
	case notes.hashKeys && errors.Is(err, txn.ErrNoNotes): // one of the clusters is below release.Transactions
		return nil, nil
	case err != nil:
		return nil, cannotTellTorn(err.Error())
	}
	if err := notes.read(ctx, from, to); err != nil {
		return nil, err
	}
	for _, torn := range notes.Torn() {
		all = append(all, TornTransaction{torn.ID, digestsOf(torn.Arrived), digestsOf(torn.Missing), torn.AllNamed, notes.hashKeys})
	}
	return all, nil
}

func digestsOf(storedKeys []string) (digests [][]byte) {
	for _, stored := range storedKeys {
		digests = append(digests, []byte(stored[key.SlotLen:]))
	}
	return digests
}

func cannotTellTorn(cause string) error {
	return &Failure{Kind: ErrCannotTell, What: "cannot determine which transactions arrived completely", Why: cause,
		Advice: "if the source cluster is still running, retry once dup ls on that cluster shows the state 'follows'; " +
			"otherwise check all records, or restore a backup"}
}

// arrivalNotes collects, from all shards of a table, the notes that record which duplicated transactions have
// arrived.
type arrivalNotes struct {
	txn.Arrivals
	table  *client.Table
	number uint64 // the number of the table that has replied so far
	nowMS  uint64
	// hashKeys is set for a table of model records.
	hashKeys bool
}

// read fetches the notes whose keys are in the range [from, to) from every shard.
func (n *arrivalNotes) read(ctx context.Context, from, to []byte) error {
	for slot, next := uint32(0), from; slot < key.SlotCount; {
		d, err := toolapi.Of(n.table).DuplicateNotes(ctx, uint16(slot), next, to)
		switch {
		case err != nil:
			return err
		case n.number != 0 && n.number != d.Table:
			return client.ErrTableReplaced
		}
		n.number, n.nowMS = d.Table, max(n.nowMS, d.NowMS)
		page := kv.Duplicate{Page: d.Notes}
		if err := page.Each(func(_ uint64, c *feed.Change) error { return n.Take(d.Slots, c.Key, c.Value) }); err != nil {
			return err
		}
		if next = d.Next; len(next) == 0 {
			slot, next = max(d.Slots.To, slot+1), from
		}
	}
	return nil
}
