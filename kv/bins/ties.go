package bins

import "container/heap"

// maxHeap is the length from which lists are sorted instead, which is faster for many ranks.
const maxHeap = 4096

// withRanks returns the indexes of count elements from a rank on, in the order of their ranks.
//
// Equal elements of a list without order could have their ranks either way round. The recorded
// answers are those of a selection by a binary heap from the nearer end, so that is done here.
func (c *collection) withRanks(first, count int) []int {
	if c.kind != kindList || c.flags&ordered != 0 || len(c.values) > maxHeap {
		return c.ranked()[first : first+count]
	}
	above := len(c.values) - first - count
	h := rankHeap{values: c.values, at: places(c, 0, len(c.values)), greatest: above < first}
	c.left.spend(perElement * (len(c.values) + 4*(min(first, above)+count)))
	heap.Init(&h)
	for range min(first, above) {
		heap.Pop(&h)
	}
	at := make([]int, count)
	for i := range at {
		if h.greatest {
			i = count - 1 - i
		}
		at[i] = heap.Pop(&h).(int)
	}
	return at
}

// rankHeap is a heap of indexes into values. Which of two equal elements comes first depends on how
// container/heap sifts, and decides which one a removal by rank takes. The recorded vectors pin
// that behavior.
type rankHeap struct {
	values   [][]byte
	at       []int
	greatest bool // is on top
}

func (h *rankHeap) Len() int      { return len(h.at) }
func (h *rankHeap) Swap(i, j int) { h.at[i], h.at[j] = h.at[j], h.at[i] }
func (h *rankHeap) Push(i any)    { h.at = append(h.at, i.(int)) }

func (h *rankHeap) Less(i, j int) bool {
	if h.greatest {
		i, j = j, i
	}
	return compare(h.values[h.at[i]], h.values[h.at[j]]) < 0
}

func (h *rankHeap) Pop() any {
	last := h.at[len(h.at)-1]
	h.at = h.at[:len(h.at)-1]
	return last
}
