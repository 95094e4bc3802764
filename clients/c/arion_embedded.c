/* The format of the files is in client/embedded/format.go. */
#define _GNU_SOURCE
#include "arion_embedded.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
  FORMAT = 1,
  CURRENT_SIZE = 4096,
  GENERATION_AT = 16,
  UNTIL_AT = 24,
  INDEX_HEADER = 64,
  RECORD_HEADER = 32,
  ALIGNMENT = 8,
  MAX_HASH_KEY = 65534,
};

static const uint64_t PLACE_MASK = (UINT64_C(1) << 48) - 1;
static const uint64_t TAG_MASK = ((UINT64_C(1) << 15) - 1) << 48;
static const uint64_t ABANDONED = UINT64_MAX;
static const uint32_t DELETED = UINT32_MAX;
static const int64_t EPOCH = 1451606400; /* 2016-01-01, from which expiry counts */

struct file {
  const uint8_t *data;
  size_t size;
};

struct arion_copy {
  char *dir;
  pthread_rwlock_t lock; /* guards the rest: it is written when the copy has got new files */
  struct file current;
  uint64_t generation;
  struct file log, index;
  uint64_t slots;
  arion_copy *next; /* in the list of all */
};

static uint64_t load64(const uint8_t *at) { return __atomic_load_n((const uint64_t *)at, __ATOMIC_ACQUIRE); }

static uint32_t read32(const uint8_t *at) {
  uint32_t n;
  memcpy(&n, at, sizeof n);
  return n;
}

static uint64_t read64(const uint8_t *at) {
  uint64_t n;
  memcpy(&n, at, sizeof n);
  return n;
}

/* --- XXH64, seed 0 --- */

static const uint64_t P1 = UINT64_C(11400714785074694791), P2 = UINT64_C(14029467366897019727),
                      P3 = UINT64_C(1609587929392839161), P4 = UINT64_C(9650029242287828579),
                      P5 = UINT64_C(2870177450012600261);

static uint64_t rotate(uint64_t x, int by) { return x << by | x >> (64 - by); }
static uint64_t mix(uint64_t sum, uint64_t in) { return rotate(sum + in * P2, 31) * P1; }
static uint64_t merge(uint64_t hash, uint64_t sum) { return (hash ^ mix(0, sum)) * P1 + P4; }

static uint64_t hash_of(const uint8_t *in, size_t len) {
  const uint8_t *end = in + len;
  uint64_t h = P5;
  if (len >= 32) {
    uint64_t a = P1 + P2, b = P2, c = 0, d = -P1;
    for (; in + 32 <= end; in += 32) {
      a = mix(a, read64(in));
      b = mix(b, read64(in + 8));
      c = mix(c, read64(in + 16));
      d = mix(d, read64(in + 24));
    }
    h = rotate(a, 1) + rotate(b, 7) + rotate(c, 12) + rotate(d, 18);
    h = merge(merge(merge(merge(h, a), b), c), d);
  }
  h += len;
  for (; in + 8 <= end; in += 8) h = rotate(h ^ mix(0, read64(in)), 27) * P1 + P4;
  if (in + 4 <= end) {
    h = rotate(h ^ read32(in) * P1, 23) * P2 + P3;
    in += 4;
  }
  for (; in < end; in++) h = rotate(h ^ *in * P5, 11) * P1;
  h = (h ^ h >> 33) * P2;
  h = (h ^ h >> 29) * P3;
  return h ^ h >> 32;
}

/* --- files --- */

static int map_file(const char *path, const char *magic, struct file *out) {
  int fd = open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return -1;
  struct stat st;
  void *data = MAP_FAILED;
  if (fstat(fd, &st) == 0 && st.st_size >= 16) data = mmap(NULL, st.st_size, PROT_READ, MAP_SHARED, fd, 0);
  int err = errno;
  close(fd);
  errno = err;
  if (data == MAP_FAILED) return -1;
  if (memcmp(data, magic, 8) != 0 || read64((const uint8_t *)data + 8) != FORMAT) {
    munmap(data, st.st_size);
    errno = EINVAL;
    return -1;
  }
  out->data = data;
  out->size = st.st_size;
  return 0;
}

static void unmap(struct file *f) {
  if (f->data) munmap((void *)f->data, f->size);
  f->data = NULL;
}

/* Goes on with another copy if the directory of this one was removed. */
static bool open_other(arion_copy *c) {
  char path[4096];
  struct file current = {0};
  snprintf(path, sizeof path, "%s/current", c->dir);
  if (map_file(path, "ARIONEMB", &current) != 0) return false;
  if (current.size < CURRENT_SIZE || load64(current.data + GENERATION_AT) == ABANDONED ||
      load64(current.data + UNTIL_AT) == 0) {
    unmap(&current);
    return false;
  }
  unmap(&c->current);
  c->current = current;
  c->generation = 0; /* the other one may have had the same number */
  return true;
}

/* Opens the files of the newest generation. The lock is held for writing. */
static int open_newest(arion_copy *c) {
  char path[4096];
  for (int tries = 0; tries < 100; tries++) { /* the writer may go on to another one meanwhile */
    uint64_t n = load64(c->current.data + GENERATION_AT);
    if (n == ABANDONED) {
      if (!open_other(c)) return -1;
      continue;
    }
    if (n == c->generation) return 0;
    struct file log = {0}, index = {0};
    snprintf(path, sizeof path, "%s/%llu.log", c->dir, (unsigned long long)n);
    if (map_file(path, "ARIONLOG", &log) != 0) continue;
    snprintf(path, sizeof path, "%s/%llu.index", c->dir, (unsigned long long)n);
    if (map_file(path, "ARIONIDX", &index) != 0) {
      unmap(&log);
      continue;
    }
    uint64_t slots = read64(index.data + 16);
    if (slots == 0 || (slots & (slots - 1)) != 0 || INDEX_HEADER + 8 * slots != index.size) {
      unmap(&log);
      unmap(&index);
      errno = EINVAL;
      return -1;
    }
    unmap(&c->log);
    unmap(&c->index);
    c->log = log;
    c->index = index;
    c->slots = slots;
    c->generation = n;
    return 0;
  }
  return -1;
}

/* False while the first copy is being made. */
static bool is_complete(const arion_copy *c) {
  if (load64(c->current.data + UNTIL_AT) > 0) return true;
  errno = EAGAIN;
  return false;
}

/* Holds the lock for reading, with the newest files. */
static void enter(arion_copy *c) {
  for (int tries = 0;; tries++) {
    pthread_rwlock_rdlock(&c->lock);
    if (c->generation == load64(c->current.data + GENERATION_AT) || tries > 0) return; /* or the old ones, which are whole */
    pthread_rwlock_unlock(&c->lock);
    pthread_rwlock_wrlock(&c->lock);
    open_newest(c);
    pthread_rwlock_unlock(&c->lock);
  }
}

/* --- fork: the child must not find locks that threads of the parent held --- */

static pthread_mutex_t all_lock = PTHREAD_MUTEX_INITIALIZER;
static arion_copy *all;

static void before_fork(void) {
  pthread_mutex_lock(&all_lock);
  for (arion_copy *c = all; c; c = c->next) pthread_rwlock_wrlock(&c->lock);
}

static void after_fork(void) {
  for (arion_copy *c = all; c; c = c->next) pthread_rwlock_unlock(&c->lock);
  pthread_mutex_unlock(&all_lock);
}

/* The locks belong to a thread of the parent, so the child makes new ones. */
static void after_fork_in_child(void) {
  for (arion_copy *c = all; c; c = c->next) pthread_rwlock_init(&c->lock, NULL);
  pthread_mutex_init(&all_lock, NULL);
}

static void watch_forks(void) { pthread_atfork(before_fork, after_fork, after_fork_in_child); }

static void enlist(arion_copy *c) {
  static pthread_once_t once = PTHREAD_ONCE_INIT;
  pthread_once(&once, watch_forks);
  pthread_mutex_lock(&all_lock);
  c->next = all;
  all = c;
  pthread_mutex_unlock(&all_lock);
}

static void strike_off(arion_copy *c) {
  pthread_mutex_lock(&all_lock);
  arion_copy **at = &all;
  while (*at != c) at = &(*at)->next;
  *at = c->next;
  pthread_mutex_unlock(&all_lock);
}

arion_copy *arion_copy_open(const char *dir, char *why, size_t why_size) {
  arion_copy *c = calloc(1, sizeof *c);
  char path[4096];
  snprintf(path, sizeof path, "%s/current", dir);
  if (c && (c->dir = realpath(dir, NULL)) && map_file(path, "ARIONEMB", &c->current) == 0 && c->current.size >= CURRENT_SIZE &&
      open_newest(c) == 0 && is_complete(c)) {
    pthread_rwlock_init(&c->lock, NULL);
    enlist(c);
    return c;
  }
  if (why && why_size) {
    const char *what = errno == EINVAL   ? "its files are damaged or were written by another release"
                       : errno == EAGAIN ? "the copy is still being created"
                                         : strerror(errno);
    snprintf(why, why_size, "%s does not contain a usable copy of a table: %s", dir, what);
  }
  if (c) {
    unmap(&c->log);
    unmap(&c->index);
    unmap(&c->current);
    free(c->dir);
  }
  free(c);
  return NULL;
}

void arion_copy_close(arion_copy *c) {
  if (!c) return;
  strike_off(c);
  unmap(&c->log);
  unmap(&c->index);
  unmap(&c->current);
  pthread_rwlock_destroy(&c->lock);
  free(c->dir);
  free(c);
}

/* --- reads --- */

/* Finds the value of a key; false if there is none. */
static bool find(const arion_copy *c, const uint8_t *key, size_t len, uint32_t now, const uint8_t **value, uint32_t *size) {
  const uint64_t hash = hash_of(key, len), mask = c->slots - 1, tag = hash >> 1 & TAG_MASK;
  for (uint64_t i = hash & mask;; i = (i + 1) & mask) {
    const uint64_t slot = load64(c->index.data + INDEX_HEADER + 8 * i);
    if (slot == 0) return false;
    if ((slot & ~PLACE_MASK) != tag) continue;
    const uint8_t *r = c->log.data + (slot & PLACE_MASK) * ALIGNMENT;
    if (read32(r + 4) != len || memcmp(r + RECORD_HEADER, key, len) != 0) continue;
    const uint32_t expire = read32(r + 12);
    *size = read32(r + 8);
    *value = r + RECORD_HEADER + len;
    return *size != DELETED && (expire == 0 || expire > now);
  }
}

/* Builds the key of a record in `small`, or in memory that is to be freed. */
static uint8_t *join(uint8_t *small, size_t room, const void *hash_key, size_t n, const void *sort_key, size_t m) {
  uint8_t *key = 2 + n + m <= room ? small : malloc(2 + n + m);
  if (!key) return NULL;
  key[0] = n >> 8;
  key[1] = n;
  memcpy(key + 2, hash_key, n);
  memcpy(key + 2 + n, sort_key, m);
  return key;
}

static uint32_t now_seconds(void) { return (uint32_t)(time(NULL) - EPOCH); }

/* Copies a value behind `at`, as far as there is room. */
static int64_t copy_value(const arion_copy *c, const void *hash_key, size_t n, const void *sort_key, size_t m, uint32_t now,
                          uint8_t *to, size_t room) {
  uint8_t small[256];
  if (n > MAX_HASH_KEY) return ARION_ABSENT;
  uint8_t *key = join(small, sizeof small, hash_key, n, sort_key, m);
  if (!key) return ARION_ABSENT;
  const uint8_t *value;
  uint32_t size;
  int64_t out = ARION_ABSENT;
  if (find(c, key, 2 + n + m, now, &value, &size)) {
    memcpy(to, value, size < room ? size : room);
    out = size;
  }
  if (key != small) free(key);
  return out;
}

int64_t arion_copy_get(arion_copy *c, const void *hash_key, size_t hash_key_len, const void *sort_key, size_t sort_key_len,
                       void *value, size_t room) {
  enter(c);
  int64_t n = copy_value(c, hash_key, hash_key_len, sort_key, sort_key_len, now_seconds(), value, room);
  pthread_rwlock_unlock(&c->lock);
  return n;
}

/* Takes an element off a list; false at its end, or where it is cut short. */
static bool next(const uint8_t **list, size_t *left, const uint8_t **item, uint32_t *len) {
  if (*left < 4) return false;
  *len = read32(*list);
  if (*len > *left - 4) return false;
  *item = *list + 4;
  *list += 4 + *len;
  *left -= 4 + *len;
  return true;
}

int64_t arion_copy_multiget(arion_copy *c, const void *keys, size_t keys_len, const void *fields, size_t fields_len,
                            void *values, size_t room) {
  uint8_t *to = values;
  size_t used = 0;
  const uint8_t *key_list = keys, *key;
  uint32_t key_len;
  const uint32_t now = now_seconds();
  enter(c);
  while (next(&key_list, &keys_len, &key, &key_len)) {
    const uint8_t *field_list = fields, *field;
    size_t left = fields_len;
    uint32_t field_len;
    while (next(&field_list, &left, &field, &field_len)) {
      const size_t at = used + 4, free_room = at < room ? room - at : 0;
      const int64_t n = copy_value(c, key, key_len, field, field_len, now, to + (at < room ? at : 0), free_room);
      const int32_t len = (int32_t)n;
      if (at <= room) memcpy(to + used, &len, 4);
      used = at + (n > 0 ? n : 0);
    }
  }
  pthread_rwlock_unlock(&c->lock);
  return (int64_t)used;
}

uint64_t arion_copy_until(arion_copy *c) {
  enter(c);
  uint64_t until = load64(c->current.data + UNTIL_AT);
  pthread_rwlock_unlock(&c->lock);
  return until;
}
