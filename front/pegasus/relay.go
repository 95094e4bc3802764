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

// The Python client cannot reopen a scan, and every Pegasus client keeps sending a scan's requests to the
// partition on which it started. A server therefore relays any page request that it cannot serve itself. It
// finds the cursor, locally or on another server, asks the leader of the cursor's position for the page, and
// stores the new cursor.
//
// This handles a leader change, whether or not the client has noticed it. It also handles a partition that
// spans several shards because the partition count has since been doubled. Arion's own client does not need
// relaying.

// relayScan tries to serve a get_scanner or scan request in the background, by reading from the shard's current
// leader. It does not block. It returns true if it has taken over the request; otherwise the caller must reply.
// The argument is the error with which the gate rejected the request, or nil if the shard does not have the
// scan's context.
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

// detach runs the given function in a new goroutine, and passes it a copy of the request. The copy is needed
// because c is released as soon as the gate has finished processing it.
func (c *recordRequest) detach(task func(*recordRequest)) {
	next := c.records.newCall(c.Request, c.kind)
	go func() {
		defer next.End()
		defer next.Rescue()
		task(next)
	}()
}

// errNoCursor means that no server has the scan, or that a get_scanner request does not describe a scan that
// can be relayed.
var errNoCursor = errors.New("no such scan")

// relay fetches the next page of a scan and sends it to the client. On error, it leaves the scan's cursor
// unchanged.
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
		// Do not return an empty page at the end of a shard. A client that loses its scan context after an empty
		// page restarts the scan.
		if rows = page; rows.Count > 0 || rows.CountOnly || len(rows.Next) != key.SlotLen {
			break
		}
	}
	scans := c.records.inventory.Scans()
	if scans.Forget(t.Table.ID, id); rows.Status == kv.Incomplete {
		// the cursor is too large to store
		rows.Status, rows.Open = kv.OK, scans.Keep(t.Table.ID, 0, q)
		if rows.Open == 0 {
			rows = kv.Rows{Status: kv.Invalid}
		}
	}
	c.Reply(&reads.RowsReply{Origin: c.origin(), Rows: rows, Scan: true})
	return nil
}

// cursorAsked returns the ID and the remaining range of the scan that the request opens or continues. The
// range is nil if there is no such scan. The ID is 0 for a new scan.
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

// pages returns an iterator over the pages of range q, and advances q past each page. Each page is read by the
// leader of the shard that contains the page's first key. The stage argument determines how rate limits treat
// the first page.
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

// page is the gate.Caller that readPage uses to read one page.
type page struct {
	*recordRequest
	query *kv.Range
	rows  kv.Rows
}

func (p *page) Query(key.Slots) (kv.Query, error) { return p.query, nil }

func (p *page) Rows(rows kv.Rows) { p.rows = rows }

// unrelayed replies to a request for which relay failed with err. If no cursor was found, the client gets the
// same reply as if relaying had not been attempted.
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
