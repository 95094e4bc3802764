#define _GNU_SOURCE
#include "faultfs.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

struct faultfs_plan {
  const char *prefix, *pattern;
  long skip, times, matched;
  int error;
  char* first_failed;
  faultfs_plan* next;
};

static pthread_mutex_t mu = PTHREAD_MUTEX_INITIALIZER;
static faultfs_plan* plans;
static atomic_int plan_count;  // lets tests without faults skip the lock

faultfs_plan* faultfs_add(const char* prefix, const char* pattern, long skip, long times, int error) {
  faultfs_plan* p = malloc(sizeof *p);
  pthread_mutex_lock(&mu);
  *p = (faultfs_plan){.prefix = prefix, .pattern = pattern, .skip = skip, .times = times, .error = error, .next = plans};
  plans = p;
  plan_count++;
  pthread_mutex_unlock(&mu);
  return p;
}

void faultfs_remove(faultfs_plan* p) {
  pthread_mutex_lock(&mu);
  faultfs_plan** at = &plans;
  while (*at != p) at = &(*at)->next;
  *at = p->next;
  plan_count--;
  pthread_mutex_unlock(&mu);
  free(p->first_failed);
  free(p);
}

void faultfs_stop(faultfs_plan* p) {
  pthread_mutex_lock(&mu);
  p->times = 0;
  pthread_mutex_unlock(&mu);
}

long faultfs_matched(faultfs_plan* p) {
  pthread_mutex_lock(&mu);
  const long matched = p->matched;
  pthread_mutex_unlock(&mu);
  return matched;
}

const char* faultfs_first_failed(faultfs_plan* p) {
  pthread_mutex_lock(&mu);
  const char* operation = p->first_failed;
  pthread_mutex_unlock(&mu);
  return operation;
}

// Reports whether an operation on path must fail, and sets errno if so.
static bool fails(const char* verb, const char* path) {
  int error = 0;
  pthread_mutex_lock(&mu);
  for (faultfs_plan* p = plans; p != NULL; p = p->next) {
    if (strncmp(path, p->prefix, strlen(p->prefix)) != 0) continue;
    char operation[PATH_MAX];
    snprintf(operation, sizeof operation, "%s %s", verb, path + strlen(p->prefix));
    if (fnmatch(p->pattern, operation, 0) != 0) continue;
    const long position = p->matched++ - p->skip;
    if (position < 0 || position >= p->times) continue;
    if (p->first_failed == NULL) p->first_failed = strdup(operation);
    error = p->error;
  }
  pthread_mutex_unlock(&mu);
  if (error != 0) errno = error;
  return error != 0;
}

static bool fails_on_descriptor(const char* verb, int fd) {
  if (plan_count == 0) return false;
  char name[32], path[PATH_MAX] = "";
  snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
  return readlink(name, path, sizeof path - 1) > 0 && fails(verb, path);
}

ssize_t write(int fd, const void* data, size_t n) {
  return fails_on_descriptor("write", fd) ? -1 : syscall(SYS_write, fd, data, n);
}

int fsync(int fd) { return fails_on_descriptor("sync", fd) ? -1 : syscall(SYS_fsync, fd); }

int fdatasync(int fd) { return fails_on_descriptor("sync", fd) ? -1 : syscall(SYS_fdatasync, fd); }

int rename(const char* from, const char* to) {
  return fails("rename", to) ? -1 : renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int link(const char* from, const char* to) {
  return fails("link", to) ? -1 : linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}

int mkdir(const char* path, mode_t mode) { return fails("mkdir", path) ? -1 : mkdirat(AT_FDCWD, path, mode); }
