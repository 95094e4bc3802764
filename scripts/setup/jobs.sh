#!/usr/bin/env bash
# Prints how many compilers, linkers or test packages may run at once. That is one for each processor, but no more
# than the CPU quota and the available memory allow.
#
#   jobs.sh [EXTRA]    EXTRA further jobs, for tests that spend part of their time waiting
#
# This also runs under the bash 3.2 of macOS. The tests set SYSTEM_ROOT to a directory with a made-up /proc and /sys.
set -euo pipefail

# A compiler or linker needs up to 1 GiB, and the go command half of that.
job_mb=1024 reserved_mb=512
root=${SYSTEM_ROOT:-}

# nproc obeys the settings of OpenMP, which only the tests intend.
[[ -n $root ]] || unset OMP_NUM_THREADS OMP_THREAD_LIMIT
processors=$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN 2>/dev/null || echo 1)
memory_mb=

# field FILE [NAME] prints the number after NAME in a file, or else the file's first word if that is a number.
field() {
  local name value
  [[ -r $1 ]] || return 0
  while read -r name value _; do
    [[ -n ${2:-} ]] || value=$name
    [[ -z ${2:-} || $name == "$2" ]] || continue
    if [[ $value =~ ^[0-9]+$ ]]; then echo "$value"; fi
    return
  done <"$1"
}

# limit_processors QUOTA PERIOD
limit_processors() {
  [[ -n $1 && -n $2 ]] || return 0
  local quota=$((($1 + $2 - 1) / $2))
  if ((quota < processors)); then processors=$quota; fi
}

# limit_memory LIMIT USED takes bytes. USED excludes the page cache, which the kernel can reclaim.
limit_memory() {
  [[ -n $1 ]] || return 0
  local available=$((($1 - ${2:-0}) / 1024 / 1024))
  if [[ -z $memory_mb ]] || ((available < memory_mb)); then memory_mb=$available; fi
}

# apply_limits DIRECTORY reads the limits of one cgroup, of version 1 or 2.
apply_limits() {
  local period
  if [[ -r $1/cpu.max ]]; then
    read -r _ period <"$1/cpu.max"
    limit_processors "$(field "$1/cpu.max")" "$period"
  fi
  limit_processors "$(field "$1/cpu.cfs_quota_us")" "$(field "$1/cpu.cfs_period_us")"
  limit_memory "$(field "$1/memory.max")" "$(field "$1/memory.stat" anon)"
  limit_memory "$(field "$1/memory.high")" "$(field "$1/memory.stat" anon)"
  limit_memory "$(field "$1/memory.limit_in_bytes")" "$(field "$1/memory.stat" total_rss)"
}

available_kb=$(field "$root/proc/meminfo" MemAvailable:)
limit_memory "${available_kb:+$((available_kb * 1024))}"

# The limits of every parent apply too. In a container, only the last of them may be visible.
if [[ -r $root/proc/self/cgroup ]]; then
  while IFS=: read -r _ controllers path; do
    while :; do
      apply_limits "$root/sys/fs/cgroup/$controllers$path"
      [[ $path == */* ]] || break
      path=${path%/*}
    done
  done <"$root/proc/self/cgroup"
fi

jobs=$((processors + ${1:-0}))
if [[ -n $memory_mb ]] && ((jobs * job_mb + reserved_mb > memory_mb)); then jobs=$(((memory_mb - reserved_mb) / job_mb)); fi
echo $((jobs < 1 ? 1 : jobs))
