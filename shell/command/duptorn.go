package command

import (
	"context"
	"encoding/hex"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/render"
)

// runTornDup lists the records of the transactions that a duplication may have delivered only in part.
// It asks only this cluster, since the sending one may be lost.
func runTornDup(ctx context.Context, c *verbRun, a *admin.Admin) error {
	t, err := a.GetTable(ctx, c.text(0))
	if err != nil {
		return err
	}
	if v, _ := setting.Parse(t.Envs); v.Model != setting.ModelBins { // only the model counts here
		return c.showTorn(nil) // no other has transactions over several shards
	}
	notes := arrivalNotes{table: a.Client().Table(t.Name)}
	from, to := txn.ProgressNotes()
	if err := notes.read(ctx, from, to); err != nil {
		return err
	}
	if from, to, err = notes.Marks(notes.nowMS); err != nil {
		return cannotTellTorn(err.Error())
	}
	if err := notes.read(ctx, from, to); err != nil {
		return err
	}
	return c.showTorn(notes.Torn())
}

func cannotTellTorn(cause string) error {
	return &refusal{
		code: "CANNOT_TELL", what: "it is not known which transactions have arrived whole", cause: cause, exit: ExitFailed,
		try: "while the sender runs, repeat this once dup ls there says follows; otherwise check all records, or restore a backup",
	}
}

// arrivalNotes collects the notes of all shards of a table.
type arrivalNotes struct {
	txn.Arrivals
	table  *client.Table
	number uint64 // of the table that has answered so far
	nowMS  uint64
}

// read takes the notes with names in [from, to).
func (n *arrivalNotes) read(ctx context.Context, from, to []byte) error {
	for slot, next := uint32(0), from; slot < key.SlotCount; {
		d, err := n.table.DuplicateNotes(ctx, uint16(slot), next, to)
		switch {
		case err != nil:
			return err
		case !d.Tracks:
			return cannotTellTorn("this cluster keeps track of transactions only from release level 1 on, see cluster finalize")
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

func (c *verbRun) showTorn(all []txn.Torn) error {
	c.columns("transaction", "digest", "write", "all_named")
	unnamed := 0
	for _, t := range all {
		rows := func(write string, records []string) {
			for _, stored := range records {
				c.row(strconv.FormatUint(t.ID, 10), hex.EncodeToString([]byte(stored[key.SlotLen:])), write, t.AllNamed)
			}
		}
		rows("arrived", t.Arrived)
		rows("missing", t.Missing)
		if !t.AllNamed {
			unnamed++
		}
	}
	text := "no transaction has arrived in part"
	if len(all) > 0 {
		c.exit = ExitFailed
		text = fmt.Sprintf("transactions that may have arrived in part: %d; some of them may be whole", len(all))
	}
	if unnamed > 0 {
		text += fmt.Sprintf("\n%d of them may lack writes to further records, whose names have not arrived either", unnamed)
	}
	return c.done(render.Summary{Text: text, Fields: []render.Field{{Name: "transactions", Value: len(all)}, {Name: "not_all_named", Value: unnamed}}})
}
