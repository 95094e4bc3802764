package aerospike

import (
	"fmt"
	"math/bits"
	"strconv"
	"strings"
)

// The shapes of the histograms of a namespace. Tools expect these numbers of buckets.
const (
	ttlBuckets  = 100
	sizeBuckets = 1024
	sizeStep    = 16 // the least width of a bucket, in bytes
)

// linearHistogram has a fixed number of equal buckets, whose width doubles when a value does not fit.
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

// merge adds a histogram that began with the same shape.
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

// logHistogram counts sizes by their number of bits.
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
	for length := 1; length < len(h); length++ { // no record is empty
		if h[length] > 0 {
			fmt.Fprintf(&b, ":[%s-%s)=%d", power(length-1), power(length), h[length])
		}
	}
	return b.String()
}
