// Tuning of the C heap, which holds cached blocks and memtables.
#include <stdlib.h>
#include <unistd.h>

#ifdef __GLIBC__
#include <malloc.h>
#include <sched.h>
#include <stdio.h>

// glibc spreads a process's threads over up to eight malloc arenas per CPU. A block is allocated in the arena
// of the reader that missed it, but freed by whichever thread evicts it, and each arena retains its freed
// space. With a 115 MB block cache and scans on two CPUs, 16 arenas used 290 MB while one arena used 120 MB.
// The CPU time per page was the same, because blocks are few and large, and small allocations come from
// per-thread caches. glibc fixes the arena limit when the second thread allocates, so it is set in a
// constructor. Set MALLOC_ARENA_MAX to override it.
static constexpr long kProcessorsPerArena = 4;

// Returns the number of CPUs that the process may use, given its affinity mask and its container's quota. The
// Go runtime has not started yet, so it cannot supply this.
static long Processors() {
  cpu_set_t set;
  long n = sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set) : sysconf(_SC_NPROCESSORS_ONLN);
  if (FILE* limit = fopen("/sys/fs/cgroup/cpu.max", "re")) {
    long quota, period;
    if (fscanf(limit, "%ld %ld", &quota, &period) == 2 && period > 0 && quota / period < n) n = quota / period;
    fclose(limit);
  }
  return n;
}

__attribute__((constructor)) static void LimitArenas() {
  if (getenv("MALLOC_ARENA_MAX") != nullptr) return;
  const long processors = Processors();
  mallopt(M_ARENA_MAX, processors > kProcessorsPerArena ? static_cast<int>(processors / kProcessorsPerArena) : 1);
}
#endif
