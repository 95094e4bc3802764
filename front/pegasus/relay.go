package pegasus

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/arionkv/arion/front/pegasus/reads"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// Python's client cannot reopen a scan, and every client keeps the partition with which it began one.
// So a server that is asked for a page which it cannot read itself relays it: it finds the cursor, here
// or at another server, has the leader of the cursor's position read the page, and keeps the new cursor.
// That covers a leader that has moved, whether or not the client knows, and a partition from before a
// doubling that spans several shards by now. Arion's own client needs none of this.

// relayScan takes over a get_scanner or scan that the gate has refused, or with a nil refusal a scan whose
// context the shard does not have. If it returns false, the caller must answer. It does not block.
func (c *recordRequest) relayScan(refusal error) bool {
	if !c.kind.scan || c.kind.onward || c.Reroutes || refusal != nil && !gate.Elsewhere(refusal) {
		return false
	}
	t, ok := c.records.router.Addressed(c.Who(), c.AppID)
	if !ok || !t.Slots(c.PartitionIndex).Valid() {
		return false
	}
	moved := keepsRoutes(c.Request) && !c.Connected().After(t.LedUntil)
	spans := t.Stale && errors.Is(refusal, kv.ErrForeign)
	if c.kind.op == load.GetScanner && !moved && !spans || !c.Afford(forwardBytes+len(c.Args)) {
		return false
	}
	c.detach(func(c *recordRequest) {
		if err := c.relay(&t); err != nil {
			c.unrelayed(refusal, err)
		}
	})
	return true
}

// detach runs task in the background on a copy of the request, since c itself ends with its pass.
func (c *recordRequest) detach(task func(*recordRequest)) {
	next := c.records.newCall(c.Request, c.kind)
	go func() {
		defer next.End()
		defer next.Rescue()
		task(next)
	}()
}

// errNoCursor says that no server has the scan, or that a get_scanner opens none that could be relayed.
var errNoCursor = errors.New("no such scan")

// relay answers with the next page, or returns an error and leaves the scan as it was.
func (c *recordRequest) relay(t *route.Addressed) error {
	id, q := c.cursorAsked(t)
	if q == nil {
		return errNoCursor
	}
	var rows kv.Rows
	for page, err := range c.pages(t, q, c.stage()) {
		if err != nil {
			return err
		}
		// Clients that lose their context after an empty page begin again, so a shard's end makes none.
		if rows = page; rows.Count > 0 || rows.CountOnly || len(rows.Next) != key.SlotLen {
			break
		}
	}
	scans := c.records.inventory.Scans()
	if scans.Forget(t.Table.ID, id); rows.Status == kv.Incomplete {
		if rows.Status, rows.Open = kv.OK, scans.Keep(t.Table.ID, 0, q); rows.Open == 0 { // it is too large
			rows = kv.Rows{Status: kv.Invalid}
		}
	}
	c.Reply(&reads.RowsReply{Origin: c.origin(), Rows: rows, Scan: true})
	return nil
}

// cursorAsked returns the rest of the scan that the request opens or continues, or nil. A new one has no id.
func (c *recordRequest) cursorAsked(t *route.Addressed) (kv.Resume, *kv.Range) {
	partition := t.Slots(c.PartitionIndex)
	q, err := c.kind.query(c, partition)
	if err != nil {
		return 0, nil
	}
	switch q := q.(type) {
	case kv.Resume:
		return q, c.records.cursor(t.Table.ID, q)
	case *kv.Range:
		if !q.Empty() && partition.Holds(q.Slots()) {
			return 0, q
		}
	}
	return 0, nil
}

// pages has each page of an open range read by the leader of its first key, and moves the range behind it.
// stage applies to the first page.
func (c *recordRequest) pages(t *route.Addressed, q *kv.Range, stage gate.Stage) iter.Seq2[kv.Rows, error] {
	return q.Pages(func() (kv.Rows, error) {
		rows, err := c.readPage(t, q, stage)
		stage = gate.Further
		return rows, err
	})
}

func (c *recordRequest) readPage(t *route.Addressed, q *kv.Range, stage gate.Stage) (kv.Rows, error) {
	r, p := c.request(), page{recordRequest: c, query: q}
	r.Op, r.Table, r.Onward, r.Keyed, r.Stage = load.Scan, t.Table.ID, true, false, stage
	call := c.records.router.CallFor(r, &p)
	defer call.Release()
	call.Table = route.Named(t.Table.Name) // see forward
	call.Known, call.Until = t.Table, time.Now().Add(patience)
	err := c.records.router.Do(context.Background(), call)
	return p.rows, err
}

// page is the gate.Caller of readPage.
type page struct {
	*recordRequest
	query *kv.Range
	rows  kv.Rows
}

func (p *page) Query(key.Slots) (kv.Query, error) { return p.query, nil }

func (p *page) Rows(rows kv.Rows) { p.rows = rows }

// unrelayed answers a request that relay has given up with err. Without a cursor, the request gets what it
// would have got without the attempt.
func (c *recordRequest) unrelayed(refusal, err error) {
	switch {
	case !errors.Is(err, errNoCursor):
		c.failHop(err)
	case refusal == nil:
		c.replyNoCursor()
	case !c.followLeader(refusal):
		c.Fail(kvcode.CodeOf(refusal))
	}
}

func (c *recordRequest) replyNoCursor() {
	c.Reply(&reads.RowsReply{Origin: c.origin(), Rows: kv.Rows{Status: kv.NotFound}, Scan: true})
}
