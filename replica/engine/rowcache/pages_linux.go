package rowcache

import "syscall"

// preferLargePages asks for huge pages. Records are looked up at random, so with small pages each
// lookup would miss the processor's table of pages, too. A kernel without large ones serves as well.
func preferLargePages(memory []byte) { _ = syscall.Madvise(memory, syscall.MADV_HUGEPAGE) }
