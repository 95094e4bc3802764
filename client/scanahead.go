package client

import (
	"context"
	"encoding/binary"
	"sync"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
)

// A page tells where the next one begins, so a server would be idle while each page travels and is decoded. But hashing
// spreads records evenly over the slots. Once a long scan knows how many slots fill a page, it divides the rest of the
// shard into segments of about that size, and keeps requests for two of them in flight.
//
// Servers keep nothing for a segment. After any surprise the scanner drops its segments, and goes on in the plain way
// behind the last record.

// segmentsAhead is the number of segments that are requested at a time.
const segmentsAhead = 2

// readAhead is the state of a scan by segments. It belongs to the running fetch.
type readAhead struct {
	segments []*segment // in order; the first begins where the scan stands
	width    uint32     // of the next one, in slots
}

// segment is a request for the records behind one encoded key, up to and including another.
type segment struct {
	stop   []byte
	result chan *arrival // nil after a failure
}

// hashKeyOfSlot has a hash key for each slot. A scan's bounds are keys, so segments end at these. The hash happens to
// give any two bytes, followed by two zeros, a slot of their own.
var hashKeyOfSlot = sync.OnceValue(func() *[key.SlotCount][4]byte {
	keys := new([key.SlotCount][4]byte)
	var k [4]byte
	for i := range key.SlotCount {
		binary.BigEndian.PutUint16(k[:], uint16(i))
		keys[key.SlotOf(key.Hash(k[:], nil))] = k
	}
	return keys
})

// beginSegments is called after a page that began at a slot and left more of its shard. It divides that rest if the
// scan is a plain one whose pages the caller has left to the client.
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

// addSegments requests further segments. The end of the shard is left to a plain request.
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
	call.startPart(context.Background(), byClient, func(got *arrival, _ error) { // the plain way reports errors
		if got != nil {
			at.context = got.Context
			s.clear(at)
		}
		seg.result <- got
	})
	return seg
}

// fetchSegment runs on a goroutine of its own, and owns s.at.
func (s *pegasusSource) fetchSegment() {
	a := &s.ahead
	stop := a.segments[0].stop
	got := <-a.segments[0].result
	// A shard that ends before the segment does has split.
	usable := got != nil && got.Status == 0 && got.EndSlot > int32(place{After: stop}.slot())
	switch {
	case usable && got.Context <= 0:
		s.at.After = clone(stop)
		a.segments = a.segments[1:]
		a.width += a.width/64 + 1
	case usable && got.last != nil: // the segment exceeds a page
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
