package pegasus

import (
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// A cursor is an open scan in the form in which servers exchange it. This file has the calls between
// them; relay.go says when they are made.

const (
	// peerTimeout bounds a call that only asks for cursors or hands them over.
	peerTimeout = time.Second
	// cursorsPerCall keeps a call that hands cursors over within a frame, at 2 MB for the largest.
	cursorsPerCall = 16
)

// cursorOf converts a range that GetScannerQuery or a gathering has made.
func cursorOf(tableID int32, id kv.Resume, q *kv.Range) *rrdb.ScanCursor {
	filterType := func(f kv.Filter) rrdb.FilterType { return rrdb.FilterType(slices.Index(matches[:], f.Match)) }
	return &rrdb.ScanCursor{
		ContextID: int64(id), TableID: tableID, Lower: q.Lower, Upper: q.Upper, HashKey: q.HashKey, Unhashed: q.Unhashed != nil,
		HashKeyFilterType: filterType(q.HashKeys), HashKeyFilterPattern: q.HashKeys.Pattern,
		SortKeyFilterType: filterType(q.SortKeys), SortKeyFilterPattern: q.SortKeys.Pattern,
		NoValue: q.NoValues, OnlyReturnCount: q.As == nil, ReturnExpireTs: q.As == keyValuesWithExpiry, BatchSize: int32(q.MaxRows),
	}
}

// rangeOf is the reverse of cursorOf. It returns nil for a cursor that no server makes.
func rangeOf(c *rrdb.ScanCursor, l Limits) *kv.Range {
	known := func(t rrdb.FilterType) bool { return t >= 0 && int(t) < len(matches) }
	if c == nil || len(c.Lower) < key.SlotLen || !known(c.HashKeyFilterType) || !known(c.SortKeyFilterType) {
		return nil
	}
	q := &kv.Range{
		Span:     kv.Span{Lower: c.Lower, Upper: c.Upper},
		HashKeys: kv.Filter{Match: matches[c.HashKeyFilterType], Pattern: c.HashKeyFilterPattern},
		SortKeys: kv.Filter{Match: matches[c.SortKeyFilterType], Pattern: c.SortKeyFilterPattern},
		KeyFrom:  key.SlotLen, MaxExamined: l.ScanRows, Open: true,
		Want: kv.Want{HashKey: c.HashKey, NoValues: c.NoValue, MaxRows: lower(l.ScanRows, c.BatchSize)},
	}
	if c.Unhashed {
		q.Unhashed, q.MaxExamined = &kv.SortKeys{}, unhashedExamined
	}
	if !c.OnlyReturnCount {
		q.As, q.MaxBytes = keyValues, l.ScanBytes
		if c.ReturnExpireTs {
			q.As = keyValuesWithExpiry
		}
	}
	return q
}

// slotOf is the slot at which a cursor stands.
func slotOf(c *rrdb.ScanCursor) uint16 { return uint16(c.Lower[0])<<8 | uint16(c.Lower[1]) }

// cursorRead serves RPC_ARION_READ_CURSOR: one page, up to the end of the shard at most.
type cursorRead struct {
	recordRequest
	arg  rrdb.ReadCursorRequest
	rest kv.Span // of the cursor, behind this shard
}

func (s *Records) readCursor(req *rpc.Request) {
	r := &cursorRead{recordRequest: recordRequest{Request: req, records: s}}
	if r.Decode(&r.arg) != nil || rangeOf(r.arg.Cursor, s.limits) == nil {
		r.Refuse(kv.ErrInvalid)
		return
	}
	slot := uint32(slotOf(r.arg.Cursor))
	r.pass.Bind(s.gate, r)
	r.pass.Enter(gate.Request{
		Op: load.Scan, Table: r.arg.Cursor.TableID, Partition: req.PartitionIndex, Slots: key.Slots{From: slot, To: slot + 1}, Onward: true,
		Bytes: len(req.Args), Who: req.Who(), AuthorizedAs: r.arg.TableName, Within: r.arg.Within,
	}, time.Now())
}

// Query implements gate.Caller.
func (r *cursorRead) Query(here key.Slots) (kv.Query, error) {
	q, shard := rangeOf(r.arg.Cursor, r.records.limits), spanOf(here)
	r.rest = kv.Span{Lower: shard.Upper, Upper: q.Upper}
	q.Span = q.And(shard)
	return q, nil
}

// Rows implements gate.Caller.
func (r *cursorRead) Rows(rows kv.Rows) {
	reply := RowsReply{Rows: rows, Scan: true}
	switch {
	case rows.Open != 0: // the server that asked keeps the scan
		r.records.gate.Scans().Forget(r.arg.Cursor.TableID, rows.Open)
		reply.Rest = rows.Next
	case rows.Status == kv.OK && !r.rest.Empty():
		reply.Rest = r.rest.Lower
	}
	r.Reply(&reply)
	reply.Release()
}

// Refuse implements gate.Caller.
func (r *cursorRead) Refuse(err error) { r.Fail(kvcode.CodeOf(err)) }

// End implements gate.Caller. A cursorRead is not pooled.
func (*cursorRead) End() {}

// findCursor serves RPC_ARION_FIND_CURSOR. The scan stays here, since the answer may be lost.
func (s *Records) findCursor(req *rpc.Request) {
	var arg rrdb.FindCursorRequest
	if !req.DecodeOrFail(&arg) {
		return
	}
	var found rrdb.ScanCursors
	if q, ok := s.gate.Scans().Peek(arg.TableID, kv.Resume(arg.ContextID)); ok {
		found.Cursors = append(found.Cursors, cursorOf(arg.TableID, kv.Resume(arg.ContextID), &q))
	}
	req.Reply(&found)
}

// keepCursors serves RPC_ARION_KEEP_CURSORS.
func (s *Records) keepCursors(req *rpc.Request) {
	var arg rrdb.ScanCursors
	if !req.DecodeOrFail(&arg) {
		return
	}
	for _, c := range arg.Cursors {
		if q := rangeOf(c, s.limits); q != nil && c.ContextID > 0 {
			s.gate.Scans().Keep(c.TableID, kv.Resume(c.ContextID), q)
		}
	}
	req.Reply(&rrdb.ScanCursors{})
}

// cursor returns the open scan with an id, from this server or else from the first other one that has
// it; nil if none does. An id does not tell who holds it, because a server that stops passes its scans on.
func (s *Records) cursor(tableID int32, id kv.Resume) *rrdb.ScanCursor {
	if q, ok := s.gate.Scans().Peek(tableID, id); ok {
		return cursorOf(tableID, id, &q)
	}
	if id <= 0 { // Go's client asks for 0 after every error
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), peerTimeout)
	defer cancel()
	peers := s.Peers()
	answers := make(chan *rrdb.ScanCursor, len(peers))
	for _, addr := range peers {
		go func() {
			var found rrdb.ScanCursors
			arg := &rrdb.FindCursorRequest{TableID: tableID, ContextID: int64(id)}
			if err := s.pool.CallPartition(ctx, addr, between(frame.RPCArionFindCursor), arg, &found); err != nil || len(found.Cursors) == 0 {
				answers <- nil
				return
			}
			answers <- found.Cursors[0]
		}()
	}
	for range peers {
		if c := <-answers; rangeOf(c, s.limits) != nil {
			return c
		}
	}
	return nil
}

// HandOverScans gives the open scans to the servers that lead their keys, or to any other. A server
// calls it when it stops. Scans that nobody takes within a second end, as they do in a crash.
func (s *Records) HandOverScans(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	peers, byServer := s.Peers(), map[string][]*rrdb.ScanCursor{}
	if len(peers) == 0 {
		return
	}
	for _, open := range s.gate.Scans().All() {
		c := cursorOf(open.TableID, open.ID, &open.Range)
		to := s.gate.ShardAt(c.TableID, slotOf(c)).Leader
		if to == "" {
			to = peers[0]
		}
		byServer[to] = append(byServer[to], c)
	}
	for addr, cursors := range byServer {
		for some := range slices.Chunk(cursors, cursorsPerCall) {
			if s.pool.CallPartition(ctx, addr, between(frame.RPCArionKeepCursors), &rrdb.ScanCursors{Cursors: some}, new(rrdb.ScanCursors)) != nil {
				break
			}
		}
	}
}

// between is the header of a call between servers that is about no partition.
func between(name string) frame.Header { return frame.Header{Name: name, Reroutes: true} }
