// Package load counts what one replica does: requests and bytes by operation,
// rates over the last seconds, and the hash keys that are hot.
package load

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/replica/hotkey"
)

// Op is the kind of a request. Most names are those of Pegasus's calls, and the fronts of other
// protocols use them too. The order of the constants matters: Point and Write compare against it,
// and the gate dispatches by them.
type Op uint8

// The operations, reads first.
const (
	Get Op = iota
	TTL
	MultiGet
	BatchGet
	SortKeyCount
	GetScanner
	Scan
	Put
	MultiPut
	Remove
	MultiRemove
	Incr
	CheckAndSet
	CheckAndMutate
	Txn
	Operate
	Ops // their number
)

var names = [Ops]string{
	"get", "ttl", "multi_get", "batch_get", "sortkey_count", "get_scanner", "scan",
	"put", "multi_put", "remove", "multi_remove", "incr", "check_and_set", "check_and_mutate",
	"txn", "operate",
}

// String is the name in metrics and commands.
func (o Op) String() string { return names[o] }

// Write reports whether the operation changes records.
func (o Op) Write() bool { return o >= Put }

// Point reports whether the operation reads one record.
func (o Op) Point() bool { return o <= TTL }

// Window is the time that rates are means over.
const Window = 10 * time.Second

// Load is the account of one replica. The zero Load is ready.
//
// It is safe for concurrent use.
type Load struct {
	ops [Ops]struct{ requests, bytes atomic.Uint64 }
	// Backup counts reads that may be stale, of all kinds.
	Backup, BackupBytes atomic.Uint64
	// Slow counts requests over the table's threshold.
	Slow atomic.Uint64
	// Delayed counts requests that have waited for a throttle or a quota.
	Delayed atomic.Uint64

	Reads, Writes hotkey.Sketch
	// DetectReads and DetectWrites tell that an operator has asked for hot keys.
	DetectReads, DetectWrites atomic.Bool

	// Clients counts a sample of the requests by the machine that sent them.
	Clients hotkey.Sketch

	ReadLatency, WriteLatency Latency
	// Queued is how long requests have waited for a worker or for the log, by Op.Kind.
	Queued   [Kinds]Latency
	rejected [Kinds][Causes]atomic.Uint64

	// Heat tells where and when the requests were.
	Heat Heat
	// Slots tells where a split would divide them.
	Slots Slots
	// Examined is the number of rows that reads have gone through. It is set before each Tick.
	Examined atomic.Uint64
	// ReadCost adds up the kv.Work.Cost of all reads, in about nanoseconds. It is set before each Tick.
	ReadCost                    atomic.Uint64
	locatedCost, fanOutOverhead atomic.Uint64 // see fanOutCost

	mu      sync.Mutex
	samples []sample // oldest first, one per Tick, over Window
}

// Totals are counts since the replica opened.
type Totals struct {
	Requests, Bytes [Ops]uint64
	Rejected        Rejections
}

type sample struct {
	at         time.Time
	readCost   uint64
	fanOutCost int64
	limited    uint64
	Totals
}

// Count adds one request that moved so many bytes of user data.
func (l *Load) Count(o Op, bytes int) {
	l.ops[o].requests.Add(1)
	l.ops[o].bytes.Add(uint64(bytes))
}

// CountMore adds to the last Count, for a request that stands for n further ones.
func (l *Load) CountMore(o Op, n int) { l.ops[o].requests.Add(uint64(n)) }

// Latency is the histogram that an operation belongs to.
func (l *Load) Latency(o Op) *Latency {
	if o.Write() {
		return &l.WriteLatency
	}
	return &l.ReadLatency
}

// Totals returns the counts.
func (l *Load) Totals() (t Totals) {
	for o := range Ops {
		t.Requests[o], t.Bytes[o] = l.ops[o].requests.Load(), l.ops[o].bytes.Load()
	}
	t.Rejected.add(l)
	return t
}

// ReadCount returns the number of reads so far.
func (l *Load) ReadCount() (n uint64) {
	for o := range Put {
		n += l.ops[o].requests.Load()
	}
	return n
}

// Tick samples the counts for Rates, and should be called about once a second. It keeps the newest
// sample that is at least Window old, so that rates cover a whole window.
func (l *Load) Tick(now time.Time) {
	l.Heat.tick(now.Unix() / 60)
	l.mu.Lock()
	defer l.mu.Unlock()
	drop := 0
	for drop < len(l.samples)-1 && now.Sub(l.samples[drop+1].at) >= Window {
		drop++
	}
	l.samples = append(l.samples[:0], l.samples[drop:]...)
	if n := len(l.samples); n > 0 && now.Sub(l.samples[n-1].at) < minTick {
		return // many ticks in a row would push the window out
	}
	l.samples = append(l.samples, sample{now, l.ReadCost.Load(), l.fanOutCost(), l.limited(), l.Totals()})
}

// minTick bounds the samples kept to Window/minTick and one.
const minTick = time.Second / 2

// Rates are means per second over the last Window.
type Rates struct {
	Requests, Bytes [Ops]float64
	ReadCost        float64 // see Load.ReadCost
	FanOutCost      float64 // nanoseconds, of the queries that ask every shard
	Limited         float64 // requests that throttles and quotas have delayed or rejected
	// ShedReads and ShedWrites are the requests that were rejected because of overload.
	ShedReads, ShedWrites float64
}

// Rates returns the means as of now; zeros before the first Tick.
func (l *Load) Rates(now time.Time) (r Rates) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.samples) == 0 {
		return r
	}
	first, last := l.samples[0], l.Totals()
	sec := max(now.Sub(first.at).Seconds(), 1)
	for o := range Ops {
		r.Requests[o] = float64(last.Requests[o]-first.Requests[o]) / sec
		r.Bytes[o] = float64(last.Bytes[o]-first.Bytes[o]) / sec
	}
	r.ReadCost = float64(l.ReadCost.Load()-first.readCost) / sec
	r.FanOutCost = float64(l.fanOutCost()-first.fanOutCost) / sec
	r.Limited = float64(l.limited()-first.limited) / sec
	r.ShedReads = float64(last.Rejected.shed(Read)-first.Rejected.shed(Read)) / sec
	r.ShedWrites = float64(last.Rejected.shed(Write)-first.Rejected.shed(Write)) / sec
	return r
}

// Reads is the sum of the read rates.
func (r Rates) Reads() (sum float64) {
	for o := range Put {
		sum += r.Requests[o]
	}
	return sum
}

// Writes is the sum of the write rates.
func (r Rates) Writes() (sum float64) {
	for o := Put; o < Ops; o++ {
		sum += r.Requests[o]
	}
	return sum
}

// SplitBytes are the sums of the read and of the write rates in bytes.
func (r Rates) SplitBytes() (reads, writes float64) {
	for o := range Ops {
		if o.Write() {
			writes += r.Bytes[o]
		} else {
			reads += r.Bytes[o]
		}
	}
	return reads, writes
}
