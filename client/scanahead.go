package client

import (
	"context"
	"encoding/binary"
	"sync"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
)

// The start of a page is normally known only once the previous page has arrived, so the server would be idle
// while each page is transferred and decoded. Read-ahead avoids this by relying on the even distribution of
// records over slots. Once a long scan has measured how many slots fill a page, it divides the rest of the
// shard into segments of about that size, and keeps requests for two segments in flight.
//
// The servers keep no state for a segment. If anything unexpected happens, the scanner discards its segments
// and continues page by page after the last record.

// segmentsAhead is the number of segment requests that are kept in flight.
const segmentsAhead = 2

// readAhead is the state of a scan that reads ahead in segments. It is owned by the running fetch.
type readAhead struct {
	segments []*segment // in key order; the first starts at the scan's current position
	width    uint32     // the width of the next segment, in slots
}

// A segment is a prefetch request for one range of encoded keys. The lower bound is exclusive, and the stop
// field is the inclusive upper bound.
type segment struct {
	stop   []byte
	result chan *arrival // receives nil if the request fails
}

// hashKeyOfSlot returns a table that contains one hash key for each slot. A scan's bounds must be keys, so
// these keys serve as segment boundaries. The table relies on a property of the hash function: every two-byte
// value followed by two zero bytes maps to a different slot.
var hashKeyOfSlot = sync.OnceValue(func() *[key.SlotCount][4]byte {
	keys := new([key.SlotCount][4]byte)
	var k [4]byte
	for i := range key.SlotCount {
		binary.BigEndian.PutUint16(k[:], uint16(i))
		keys[key.SlotOf(key.Hash(k[:], nil))] = k
	}
	return keys
})

// beginSegments starts prefetching the rest of the current shard, divided into key ranges called segments. It is
// called after a page that did not reach the end of the shard, and its argument is the first slot of that page.
// It does nothing unless the scan spans hash keys, has no filter, uses the default page size and has prefetching
// enabled.
func (s *pegasusSource) beginSegments(began uint16) {
	unfiltered := s.o.HashKeys.matcher().Trivial() && s.o.SortKeys.matcher().Trivial()
	if s.ordered || s.o.NoPrefetch || s.o.PageSize > 0 || !unfiltered || s.t.c.pegasus.Load() {
		return
	}
	s.ahead.width = uint32(s.at.slot()-began) * 3 / 4
	s.addSegments()
	if len(s.ahead.segments) > 0 {
		s.release()
	}
}

// addSegments requests more segments until segmentsAhead are in flight. The last part of the shard is left to
// an ordinary scan request.
func (s *pegasusSource) addSegments() {
	a := &s.ahead
	for a.width > 0 && len(a.segments) < segmentsAhead {
		from := s.at.place
		if len(a.segments) > 0 {
			from.After = a.segments[len(a.segments)-1].stop
		}
		slot := uint32(from.slot()) + a.width
		if slot >= s.handle.to {
			return
		}
		a.segments = append(a.segments, s.requestSegment(from, key.Append(nil, hashKeyOfSlot()[slot][:], nil)))
	}
}

func (s *pegasusSource) requestSegment(from place, stop []byte) *segment {
	request := s.openRequest()
	request.StartKey, request.StartInclusive = base.BlobOf(from.After), false
	request.StopKey, request.StopInclusive = base.BlobOf(stop), true
	request.EndSlot, request.BatchSize = new(int32(s.handle.to)), longPage
	at := scanHandle{partition: key.PartitionAt(from.slot(), s.handle.count), count: s.handle.count}
	call := prepare(s.t, &opNextScan, uint64(at.partition), frame.RPCArionScan, request, s.decode)
	call.op.c.fixed, call.op.c.sameCount = at.partition, at.count

	seg := &segment{stop: stop, result: make(chan *arrival, 1)}
	// errors are reported by the ordinary request that replaces a failed segment
	call.startPart(context.Background(), byClient, func(got *arrival, _ error) {
		if got != nil {
			at.context = got.Context
			s.clear(at)
		}
		seg.result <- got
	})
	return seg
}

// fetchSegment waits for the oldest prefetch request and delivers its records as the next page. It runs on its
// own goroutine, and has exclusive access to the scan position s.at.
func (s *pegasusSource) fetchSegment() {
	a := &s.ahead
	stop := a.segments[0].stop
	got := <-a.segments[0].result
	// If the shard ends before the segment does, the shard has been split.
	usable := got != nil && got.Status == 0 && got.EndSlot > int32(place{After: stop}.slot())
	switch {
	case usable && got.Context <= 0:
		s.at.After = clone(stop)
		a.segments = a.segments[1:]
		a.width += a.width/64 + 1
	case usable && got.last != nil: // the segment did not fit in one page
		s.at.After = clone(got.last)
		a.segments[0] = s.requestSegment(s.at.place, stop)
		a.width = a.width * 7 / 8
	default:
		a.segments = nil
		s.fetch()
		return
	}
	s.addSegments()
	s.deliver(&page{rows: got.rows, memory: got.memory, end: place{After: clone(s.at.After)}})
}
