package aerospike

import (
	"fmt"
	"math/bits"
	"strconv"
	"strings"
)

// Dimensions of a namespace's histograms. Aerospike's tools expect exactly these bucket counts.
const (
	ttlBuckets  = 100
	sizeBuckets = 1024
	sizeStep    = 16 // minimum bucket width, in bytes
)

// linearHistogram has a fixed number of buckets of equal width. The width doubles whenever a value is too
// large for the last bucket.
type linearHistogram struct {
	width   uint64
	buckets []uint64
}

func newLinearHistogram(buckets int, width uint64) linearHistogram {
	return linearHistogram{width, make([]uint64, buckets)}
}

func (h *linearHistogram) add(value, count uint64) {
	for value/h.width >= uint64(len(h.buckets)) {
		h.widen()
	}
	h.buckets[value/h.width] += count
}

func (h *linearHistogram) widen() {
	h.width *= 2
	for i, n := range h.buckets {
		h.buckets[i] = 0
		h.buckets[i/2] += n
	}
}

// merge adds the counts of other to h. Both histograms must have been created with the same bucket count and
// width.
func (h *linearHistogram) merge(other *linearHistogram) {
	for h.width < other.width {
		h.widen()
	}
	for i, n := range other.buckets {
		h.add(uint64(i)*other.width, n)
	}
}

func (h *linearHistogram) text(units string) string {
	counts := make([]string, len(h.buckets))
	for i, n := range h.buckets {
		counts[i] = strconv.FormatUint(n, 10)
	}
	return fmt.Sprintf("units=%s:hist-width=%d:bucket-width=%d:buckets=%s", units, h.width*uint64(len(counts)), h.width, strings.Join(counts, ","))
}

// logHistogram is a histogram of sizes with one bucket for each power of two.
type logHistogram [32]uint64

func (h *logHistogram) add(size uint64) { h[min(bits.Len64(size), len(h)-1)]++ }

func (h *logHistogram) merge(other *logHistogram) {
	for i, n := range other {
		h[i] += n
	}
}

func (h *logHistogram) text() string {
	var b strings.Builder
	b.WriteString("units=bytes")
	power := func(exponent int) string {
		return strconv.Itoa(1<<(exponent%10)) + [...]string{"", "K", "M", "G"}[exponent/10]
	}
	for length := 1; length < len(h); length++ { // skip bucket 0: no record has size 0
		if h[length] > 0 {
			fmt.Fprintf(&b, ":[%s-%s)=%d", power(length-1), power(length), h[length])
		}
	}
	return b.String()
}
