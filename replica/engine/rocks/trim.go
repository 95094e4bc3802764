package rocks

// #include <stdlib.h>
// #ifdef __GLIBC__
// #include <malloc.h>
// static void trim_heap(void) { malloc_trim(0); }
// #else
// static void trim_heap(void) {}
// #endif
import "C"

// closedBeforeTrim is the number of closed databases whose memory is worth a trim, which holds up other allocations.
const closedBeforeTrim = 8

// heapTrimmer returns the memory of closed databases to the system. By itself glibc returns only the end of its heap,
// so one block that is still in use keeps all freed pages before it resident.
type heapTrimmer struct {
	mostOpen int // since the last trim
}

// observe takes the number of open databases.
func (t *heapTrimmer) observe(open int) {
	t.mostOpen = max(t.mostOpen, open)
	if t.mostOpen-open >= closedBeforeTrim {
		C.trim_heap()
		t.mostOpen = open
	}
}
