package rocks

// #include <stdlib.h>
// #ifdef __GLIBC__
// #include <malloc.h>
// static void trim_heap(void) { malloc_trim(0); }
// #else
// static void trim_heap(void) {}
// #endif
import "C"

// closedBeforeTrim is the number of databases that must be closed before the heap is trimmed. Trimming blocks
// other allocations, so it is only done when it can free a significant amount.
const closedBeforeTrim = 8

// heapTrimmer returns the memory of closed databases to the operating system. On its own, glibc releases only
// the end of its heap, so one block that is still in use keeps all free pages below it resident.
type heapTrimmer struct {
	mostOpen int // highest number of open databases since the last trim
}

// observe records the current number of open databases, and trims the heap if enough have been closed.
func (t *heapTrimmer) observe(open int) {
	t.mostOpen = max(t.mostOpen, open)
	if t.mostOpen-open >= closedBeforeTrim {
		C.trim_heap()
		t.mostOpen = open
	}
}
