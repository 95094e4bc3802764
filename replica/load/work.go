package load

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv/key"
)

// Placement compares shards by the processor time that their requests take. That time is estimated from
// counts. A stopwatch would make a shard heavier on a busy server than on an idle one, so that every move
// would change the figures that have caused it. Only the proportions of these prices matter.
const (
	pointPrice = 5 * time.Microsecond
	queryPrice = 20 * time.Microsecond
	writePrice = 12 * time.Microsecond
	// These are for each byte.
	readBytePrice  = time.Nanosecond
	writeBytePrice = 5 * time.Nanosecond
)

// cost estimates the time of some requests that move so many bytes in all.
func (o Op) cost(requests, bytes float64) time.Duration {
	each, perByte := queryPrice, readBytePrice
	switch {
	case o.Write():
		each, perByte = writePrice, writeBytePrice
	case o.Point():
		each = pointPrice
	}
	return time.Duration(requests*float64(each) + bytes*float64(perByte))
}

// Work estimates the processor time that the reads and the writes of one second take.
func (r Rates) Work() (reads, writes time.Duration) {
	reads = time.Duration(r.ReadCost)
	for o := range Ops {
		if o.Write() {
			writes += o.cost(r.Requests[o], r.Bytes[o])
		} else {
			reads += o.cost(r.Requests[o], r.Bytes[o])
		}
	}
	return reads, writes
}

// QueryCost estimates the time of one request for several records. work is its kv.Work.Cost.
func QueryCost(work, bytes int) time.Duration {
	return Scan.cost(1, float64(bytes)) + time.Duration(work)
}

// Divisible reports whether most of the work is for requests that only one half would get after a split. A query
// without a hash key would ask both.
func (r Rates) Divisible() bool {
	reads, writes := r.Work()
	return 2*time.Duration(r.FanOutCost) < reads+writes
}

// Locate counts a request that is about one slot. work is its kv.Work.Cost, or 0 if it reads no range.
func (l *Load) Locate(slot uint16, o Op, bytes, work int) {
	l.Slots.observe(slot, o.cost(1, float64(bytes))+time.Duration(work))
	if work > 0 {
		l.locatedCost.Add(uint64(work))
	}
}

// CountFanOut is Locate for a request that is about all slots.
func (l *Load) CountFanOut(o Op, bytes int) { l.fanOutOverhead.Add(uint64(o.cost(1, float64(bytes)))) }

// fanOutCost is the time of those requests. It is found by subtraction, because one request may read several shards
// and is counted only at the first.
func (l *Load) fanOutCost() int64 {
	return int64(l.ReadCost.Load() - l.locatedCost.Load() + l.fanOutOverhead.Load())
}

const (
	// slotSamples locate the middle of the work within about 2 %.
	slotSamples = 512
	// fewestSamples are needed to tell anything.
	fewestSamples = 32
	// samplePer is the mean work between two samples.
	samplePer = 200 * time.Microsecond
	// smallestPart is the share of the work that a split must leave on each side.
	smallestPart = 0.2
)

// Slots samples the slots of the latest requests, the costly ones more often. On a busy shard that covers less
// than a second, so a scan that passes through looks like one hot key. The zero value is ready, and it is safe for
// concurrent use.
type Slots struct {
	taken   atomic.Uint64
	samples [slotSamples]atomic.Uint32
}

func (s *Slots) observe(slot uint16, cost time.Duration) {
	if rand.N(samplePer) < cost {
		s.samples[(s.taken.Add(1)-1)%slotSamples].Store(uint32(slot))
	}
}

// Middle returns the beginning of the partition that divides the work on a shard's slots most evenly. It returns 0
// if none divides it, as with one hot key.
func (s *Slots) Middle(of key.Slots, partitions int32) (middle uint32) {
	width := key.SlotCount / uint32(max(partitions, 1))
	starts := make([]uint32, 0, slotSamples)
	for i := range min(s.taken.Load(), slotSamples) {
		if slot := s.samples[i].Load(); of.Has(uint16(slot)) {
			starts = append(starts, slot/width*width)
		}
	}
	if len(starts) < fewestSamples {
		return 0
	}
	slices.Sort(starts)
	best := int(smallestPart * float64(len(starts)))
	for below := 1; below < len(starts); below++ {
		if smaller := min(below, len(starts)-below); smaller > best && starts[below] != starts[below-1] {
			middle, best = starts[below], smaller
		}
	}
	return middle
}
