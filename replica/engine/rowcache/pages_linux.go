package rowcache

import "syscall"

// preferLargePages asks the kernel to back memory with huge pages. Records are accessed at random, so with
// small pages every lookup would also miss the TLB. Errors are ignored, because the cache works without huge
// pages too.
func preferLargePages(memory []byte) { _ = syscall.Madvise(memory, syscall.MADV_HUGEPAGE) }
