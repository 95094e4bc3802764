package load

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv/key"
)

// These constants are the assumed CPU costs of requests. Replica placement compares shards by CPU time, which is
// estimated by multiplying request counts by these costs. Measured CPU time is not used, because the same shard
// would look heavier on a busy server than on an idle one, so moving a shard would change the numbers that
// justified the move. Only the ratios between the costs matter.
const (
	pointPrice = 5 * time.Microsecond
	queryPrice = 20 * time.Microsecond
	writePrice = 12 * time.Microsecond
	// The prices per byte.
	readBytePrice  = time.Nanosecond
	writeBytePrice = 5 * time.Nanosecond
)

// cost estimates the CPU time for a number of requests that transfer the given total bytes.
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

// Work estimates the CPU time used by one second's worth of reads and of writes.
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

// QueryCost estimates the CPU time of one request that reads multiple records. The work argument is the
// request's kv.Work.Cost.
func QueryCost(work, bytes int) time.Duration {
	return Scan.cost(1, float64(bytes)) + time.Duration(work)
}

// Divisible reports whether splitting the shard would divide most of its work between the halves. Queries
// without a hash key are not divisible, because they would go to both halves.
func (r Rates) Divisible() bool {
	reads, writes := r.Work()
	return 2*time.Duration(r.FanOutCost) < reads+writes
}

// Locate records the cost of a request that accesses a single slot. The work argument is the request's
// kv.Work.Cost, or 0 if the request does not read a key range.
func (l *Load) Locate(slot uint16, o Op, bytes, work int) {
	l.Slots.observe(slot, o.cost(1, float64(bytes))+time.Duration(work))
	if work > 0 {
		l.locatedCost.Add(uint64(work))
	}
}

// CountFanOut is like Locate, for a request that accesses all slots.
func (l *Load) CountFanOut(o Op, bytes int) { l.fanOutOverhead.Add(uint64(o.cost(1, float64(bytes)))) }

// fanOutCost returns the estimated CPU time of the requests that access all slots. It subtracts the cost of
// single-slot requests from the shard's total read cost. Summing the requests would be wrong, because one
// request may read several shards but is counted only at the first shard.
func (l *Load) fanOutCost() int64 {
	return int64(l.ReadCost.Load() - l.locatedCost.Load() + l.fanOutOverhead.Load())
}

const (
	// slotSamples is the number of samples kept, which is enough to find the median of the work to within about
	// 2%.
	slotSamples = 512
	// fewestSamples is the minimum number of samples needed to choose a split point.
	fewestSamples = 32
	// samplePer is the average amount of work between two samples.
	samplePer = 200 * time.Microsecond
	// smallestPart is the minimum fraction of the work that a split must leave on each side.
	smallestPart = 0.2
)

// Slots samples the slots of recent requests, weighted by their cost. On a busy shard the samples cover less
// than a second, so a passing scan can look like a single hot key. The zero value is ready to use, and it is
// safe for concurrent use.
type Slots struct {
	taken   atomic.Uint64
	samples [slotSamples]atomic.Uint32
}

func (s *Slots) observe(slot uint16, cost time.Duration) {
	if rand.N(samplePer) < cost {
		s.samples[(s.taken.Add(1)-1)%slotSamples].Store(uint32(slot))
	}
}

// Middle returns the partition boundary, as a slot number, that most evenly divides the sampled work within the
// given slot range. It returns 0 if no boundary divides the work, for example if there is a single hot key.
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
