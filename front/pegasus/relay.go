package pegasus

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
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
	t, ok := c.records.gate.Addressed(c.Who(), c.AppID)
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
		task(next)
	}()
}

// errNoCursor says that no server has the scan, or that a get_scanner opens none that could be relayed.
var errNoCursor = errors.New("no such scan")

// relay answers with the next page, or returns an error and leaves the scan as it was.
func (c *recordRequest) relay(t *gate.Addressed) error {
	cursor := c.cursorAsked(t)
	if cursor == nil {
		return errNoCursor
	}
	page, err := c.readPage(t, cursor)
	// Clients that lose their context after an empty page begin again, so a shard's end makes none.
	for err == nil && len(page.Kvs) == 0 && page.KvCount == nil && len(page.Rest) == key.SlotLen {
		cursor.Lower = page.Rest
		page, err = c.readPage(t, cursor)
	}
	if err != nil {
		return err
	}
	reply := rrdb.ScanResponse{
		Error: page.Error, Kvs: page.Kvs, KvCount: page.KvCount, ContextID: scanFinished,
		AppID: c.AppID, PartitionIndex: c.PartitionIndex, Server: c.records.server,
	}
	scans := c.records.gate.Scans()
	scans.Forget(t.Table.ID, kv.Resume(cursor.ContextID))
	switch cursor.Lower = page.Rest; {
	case page.Error != 0:
		reply.ContextID = noContext
	case len(page.Rest) > 0:
		reply.ContextID = int64(scans.Keep(t.Table.ID, 0, rangeOf(cursor, c.records.limits)))
	}
	c.Reply(&reply)
	return nil
}

// cursorAsked returns the cursor that the request opens or continues, or nil.
func (c *recordRequest) cursorAsked(t *gate.Addressed) *rrdb.ScanCursor {
	partition := t.Slots(c.PartitionIndex)
	q, err := c.kind.query(c, partition)
	if err != nil {
		return nil
	}
	switch q := q.(type) {
	case kv.Resume:
		return c.records.cursor(t.Table.ID, q)
	case *kv.Range:
		if !q.Empty() && partition.Holds(q.Slots()) {
			return cursorOf(t.Table.ID, 0, q)
		}
	}
	return nil
}

// readPage has the leader of the cursor's position read a page, in the name of the client.
func (c *recordRequest) readPage(t *gate.Addressed, cursor *rrdb.ScanCursor) (*rrdb.ReadCursorResponse, error) {
	hop := gate.Hop{
		Request: c.request(), TableName: t.Table.Name, Slot: slotOf(cursor), Peer: c.Remote, Narrows: true,
		Query: rangeOf(cursor, c.records.limits), Fallback: c.records.server,
	}
	hop.Table, hop.Attempts = t.Table.ID, new(gate.Attempts)
	header := between(frame.RPCArionReadCursor)
	header.AppID, header.PartitionIndex = t.Table.ID, key.PartitionAt(hop.Slot, t.Table.PartitionCount)
	var page *rrdb.ReadCursorResponse
	send := func(ctx context.Context, leader string, within auth.Parts) error {
		page = rrdb.NewReadCursorResponse()
		arg := &rrdb.ReadCursorRequest{Cursor: cursor, TableName: hop.TableName, Within: within.Readable()}
		return kvcode.ErrorOfCall(c.records.pool.CallPartition(ctx, leader, header, arg, page))
	}
	retry := gate.Retry{Until: time.Now().Add(patience)}
	for ctx := context.Background(); ; {
		err := c.records.gate.Forward(ctx, &hop, send)
		if err == nil {
			c.records.gate.Forwarded(hop.Who, bytesIn(page.Kvs))
			return page, nil
		}
		if !retry.Again(ctx, err) {
			return nil, retry.Outcome(err)
		}
	}
}

func bytesIn(records []*rrdb.KeyValue) (n int) {
	for _, r := range records {
		n += r.Key.Len() + r.Value.Len()
	}
	return n
}

// unrelayed answers a request that relay has given up with err. Without a cursor, or with a leader of a
// release that reads none, the request gets what it would have got without the attempt.
func (c *recordRequest) unrelayed(refusal, err error) {
	switch asBefore := errors.Is(err, errNoCursor) || code.Of(err) == code.HandlerNotFound; {
	case asBefore && refusal == nil:
		c.Reply(&RowsReply{Origin: c.origin(), Rows: kv.Rows{Status: kv.NotFound}, Scan: true})
	case asBefore:
		if !c.followLeader(refusal) {
			c.Fail(kvcode.CodeOf(refusal))
		}
	case gate.Elsewhere(err):
		c.Fail(code.ObjectNotFound)
	default:
		c.Fail(kvcode.CodeOf(err))
	}
}
