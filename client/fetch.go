package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/kv/key"
)

// This file fetches the pages of a Scanner with the calls of Pegasus. Opening a scan returns the first page
// and, if more remains, a context: the ID of the scan's state on that server. Further pages are
// requested by context. A context is only an optimization. The scanner remembers the last key it
// fetched, and when continuing fails it opens a new scan after that key.

var (
	// Opening reads and may be repeated.
	opOpenScan = opSpec{name: "scan", class: classScan}
	// Going on uses the context up: a lost answer cannot be asked for again, the
	// scan has to be opened anew behind the last record.
	opNextScan = opSpec{name: "scan", class: classScan, single: true}
)

// pegasusSource is the pageSource that uses the calls of Pegasus; see also reverse.go and scanahead.go.
type pegasusSource struct {
	*Scanner
	handle scanHandle
	ahead  readAhead
}

// scanHandle says where a server holds the state of a scan.
type scanHandle struct {
	partition, count int32  // count is 0 for ordered scanners
	to               uint32 // first slot behind the partition
	context          int64  // live at the server, or 0
}

func (*pegasusSource) testsWhere() bool { return false }

func (s *pegasusSource) release() {
	s.clear(s.handle)
	s.handle.context = 0
}

func (s *pegasusSource) requestPage() {
	if s.o.Reverse {
		go s.fetchReverse()
		return
	}
	if len(s.ahead.segments) > 0 {
		go s.fetchSegment()
		return
	}
	if s.handle.context > 0 {
		s.fetchNext()
		return
	}
	if !s.ordered {
		snap := s.t.route.Current()
		if snap == nil && s.t.route.Refresh(nil, routed{s.Scanner}) {
			return
		} else if snap == nil { // known since a moment ago
			s.fetch()
			return
		}
		if key.SlotCount%snap.Count != 0 {
			s.failed(&Error{Op: opOpenScan.name, Table: s.t.name, Partition: -1, Kind: ErrNotSupported,
				Cause: fmt.Errorf("the table has %d partitions, but scanning requires the partition count to be a power of two",
					snap.Count)})
			return
		}
		s.handle.count = snap.Count
		s.handle.partition = key.PartitionAt(s.at.slot(), snap.Count)
		s.handle.to = key.PartitionSlots(s.handle.partition, snap.Count).To
	}
	s.open()
}

// routed goes on with a scanner once there is routing.
type routed struct{ s *Scanner }

func (r routed) OnRoute(err error) {
	if err == nil {
		r.s.fetch()
		return
	}
	r.s.failed(r.s.t.routingError(opOpenScan.name, err))
}

// newOp prepares a scan request. An ordered scan is routed by its hash key. An unordered one
// addresses a partition by index, which is valid only for the current partition count.
func (s *pegasusSource) newOp(spec *opSpec) *op[*arrival] {
	o := newOp(s.t, spec, key.Hash(s.hashKey, nil), s.decode)
	if !s.ordered {
		o.c.fixed, o.c.sameCount = s.handle.partition, s.handle.count
		o.c.hash = uint64(s.handle.partition)
	}
	return o
}

// arrival is a page as it comes in.
type arrival struct {
	wire.Rows
	memory *memory // of rows
	rows   []Row
	last   []byte // key of the last of them
}

// memory holds the rows of a page and the bytes they are parts of.
type memory struct {
	rows  []Row
	bytes []byte
	frame []byte // that bytes are part of, or nil
}

// maxIdleBytes is the most bytes of a page that are kept with its rows.
const maxIdleBytes = 1 << 20

var pagePool = sync.Pool{New: func() any { return new(memory) }}

// free gives the memory to other pages.
func (m *memory) free() {
	if m == nil {
		return
	}
	if m.frame != nil {
		mux.GiveMemory(m.frame)
		m.frame, m.bytes = nil, nil
	}
	if cap(m.bytes) <= maxIdleBytes {
		pagePool.Put(m)
	}
}

// keep returns memory that holds body beyond the decoder's return. It takes over the connection's
// buffer if possible and copies otherwise. Only scanners with Reuse use the pool.
func (s *pegasusSource) keep(c *pendingCall, body []byte) *memory {
	switch {
	case !s.o.Reuse:
		return &memory{bytes: c.keep(body)}
	case c.own != nil:
		m := pagePool.Get().(*memory)
		m.frame, m.bytes = c.own, body
		return m
	}
	m := pagePool.Get().(*memory)
	m.bytes = append(m.bytes[:0], body...)
	return m
}

// decode reads a page in one pass.
func (s *pegasusSource) decode(c *pendingCall, body []byte) (*arrival, error) {
	m := s.keep(c, body)
	in := wire.ReadRows(m.bytes)
	m.rows = slices.Grow(m.rows[:0], in.Len())
	a := &arrival{memory: m}
	for r := (wire.Row{}); in.Next(&r); a.last = r.Key {
		hashKey, sortKey, err := key.Decode(r.Key)
		if err != nil {
			m.free()
			return nil, c.badDecode(err)
		}
		m.rows = m.rows[:len(m.rows)+1]
		row := &m.rows[len(m.rows)-1]
		row.HashKey, row.SortKey, row.Value, row.Expires = hashKey, sortKey, r.Value, expiresAt(uint32(r.Expire))
	}
	var err error
	if a.Rows, err = in.End(); err != nil {
		m.free()
		return nil, c.badDecode(err)
	}
	if a.Status != 0 && a.Status != statusIncomplete {
		m.free()
		return nil, c.badStatus(a.Status)
	}
	if !s.ordered {
		if err := c.checkExtent(acl.Extent(a.Extent)); err != nil {
			m.free()
			return nil, err
		}
	}
	a.rows = m.rows
	return a, nil
}

// open starts a server-side scan after the last key fetched. Unordered scans prefer Arion's own
// RPC, which can cover several partitions and reports the slot at which it will stop. They fall
// back to the Pegasus RPC, one partition at a time, if the server lacks it.
func (s *pegasusSource) open() {
	req := s.openRequest()
	o, call := s.newOp(&opOpenScan), frame.RPCGetScanner
	onward := !s.ordered && !s.t.c.pegasus.Load()
	if onward {
		end := int32(s.slots.To)
		call, req.EndSlot = frame.RPCArionScan, &end
		if s.o.PageSize <= 0 {
			req.BatchSize = longPage
		}
	}
	o.c.frame = wire.AppendRequest(o.into(), call, req)
	prepared[*arrival]{op: o}.startPart(context.Background(), byClient, func(got *arrival, err error) {
		if onward && errors.Is(err, ErrNotSupported) {
			s.t.c.pegasus.Store(true)
			s.fetch()
			return
		}
		if errors.Is(err, errRecount) {
			s.fetch()
			return
		}
		if err != nil {
			s.failed(err)
			return
		}
		if got.EndSlot > 0 {
			if slot := s.at.slot(); got.EndSlot <= int32(slot) { // the scan would come back here for ever
				s.failed(o.c.badDecode(fmt.Errorf("the scan started at slot %d, but the server returned the end slot %d", slot,
					got.EndSlot)))
				return
			}
			s.handle.to = uint32(got.EndSlot)
		}
		s.arrived(&o.c, got)
	})
}

func (s *pegasusSource) fetchNext() {
	o := s.newOp(&opNextScan)
	o.c.frame = wire.AppendScan(o.into(), s.handle.context)
	prepared[*arrival]{op: o}.startPart(context.Background(), byClient, func(got *arrival, err error) {
		s.handle.context = 0
		switch {
		case err == nil:
			s.arrived(&o.c, got)
		case errors.Is(err, ErrClosed):
			s.failed(err)
		default:
			// Whatever was wrong, opening anew finds out: a context that is gone, a
			// leader that moved, a connection that broke.
			s.fetch()
		}
	})
}

func (s *pegasusSource) openRequest() *rrdb.GetScannerRequest {
	full := !s.ordered
	req := &rrdb.GetScannerRequest{
		StartInclusive: true, BatchSize: clamp(s.pageSize()), NoValue: s.asked().NoValue,
		HashKeyFilterType: rrdb.FilterType(s.o.HashKeys.Type), HashKeyFilterPattern: base.BlobOf(s.o.HashKeys.Pattern),
		SortKeyFilterType: rrdb.FilterType(s.o.SortKeys.Type), SortKeyFilterPattern: base.BlobOf(s.o.SortKeys.Pattern),
		ValidatePartitionHash: &full, FullScan: &full,
	}
	if s.asked().Expiry {
		req.ReturnExpireTs = new(true)
	}
	if s.ordered {
		s.orderedRange(req)
	} else {
		req.StartKey, req.StopKey = base.BlobOf([]byte{0, 0}), base.BlobOf([]byte{0xff, 0xff})
	}
	if len(s.at.After) > 0 {
		req.StartKey, req.StartInclusive = base.BlobOf(s.at.After), false
	}
	return req
}

func (s *pegasusSource) orderedRange(req *rrdb.GetScannerRequest) {
	r := s.narrowed()
	req.StartKey = base.BlobOf(key.Append(nil, s.hashKey, r.Start))
	req.StartInclusive = !r.StartExclusive
	if len(r.Stop) == 0 {
		req.StopKey = base.BlobOf(key.Successor(key.Append(nil, s.hashKey, nil)))
		return
	}
	req.StopKey = base.BlobOf(key.Append(nil, s.hashKey, r.Stop))
	req.StopInclusive = r.StopInclusive
}

// arrived advances the fetch position and hands the page to the waiting callers. A page that the
// server cut short without any row is an error, since reopening at the same key would make no
// progress.
func (s *pegasusSource) arrived(c *pendingCall, got *arrival) {
	rows, began := got.rows, s.at.slot()
	if got.last != nil {
		s.at.After = append(s.at.After[:0], got.last...)
	}
	s.handle.context = max(got.Context, 0)
	// Out of time, the server gives what it has and no context.
	cut := got.Status == statusIncomplete
	if cut && got.last == nil {
		s.release()
		s.failed(c.badStatus(got.Status))
		return
	}
	if !cut && s.handle.context == 0 { // the partition ends
		s.at.over = s.ordered || s.handle.to >= s.slots.To
		if !s.ordered {
			s.at.place = place{Slot: s.handle.to}
		}
	}
	if s.handle.context > 0 {
		s.beginSegments(began)
	}
	s.deliver(&page{rows: rows, memory: got.memory, end: place{After: clone(s.at.After), Slot: s.at.Slot}, last: s.at.over})
}

// clear asks the leader to release a scan context. The request is one-way and best effort; a
// context that is not released expires on the server.
func (s *pegasusSource) clear(at scanHandle) {
	snap := s.t.route.Current()
	if at.context <= 0 || snap == nil {
		return
	}
	r := frame.Route{TableID: snap.TableID, Partition: at.partition, Hash: uint64(at.partition)}
	if s.ordered {
		r.Hash = key.Hash(s.hashKey, nil)
		r.Partition = snap.Pick(r.Hash)
	} else if at.count != snap.Count {
		return // the server forgets it by itself
	}
	leader := snap.Partitions[r.Partition].Leader
	if leader == nil {
		return
	}
	if c, err := leader.Conn(r.Hash); err == nil {
		request := wire.AppendClearScanner(nil, at.context)
		frame.SetRoute(request, r)
		c.SendOneway(request)
	}
}
