// Opening a state costs far more than a short script. But scripts can change every table of a state, so no cleanup
// written in Lua could make a used state equal to a new one. A reusable state is therefore built in an arena, which is
// copied once. Copying it back restores every byte at its old address, including the collector's counters.
#include "reuse.h"
#include "host.h"

#include <lauxlib.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

// Holds the libraries and the trusted chunks with the garbage of loading them, and the blocks of a short script.
#define ARENA_BYTES (384 << 10)
#define ALIGNMENT _Alignof(max_align_t)
// Bounds the sources and the bytecode of one state. The largest module of an Aerospike client usually fits.
#define MAX_CODE_BYTES (2 << 20)

// The memory that all reusable states keep.
static atomic_size_t kept_bytes;

// data holds the name with its terminator, the source, and the bytecode. Scripts cannot reach it, so the bytecode is
// always the compiler's own.
typedef struct compiled {
  struct compiled *next;
  size_t name_len, source_len, len;
  char data[];
} compiled;

struct arion_reuse {
  size_t limit; // of kept_bytes
  size_t used;  // of the arena
  int spilled;  // a block did not fit into the arena, and came from malloc
  char *image;  // NULL until the arena is saved
  size_t image_len;
  compiled *code;
  size_t code_bytes;
  _Alignas(max_align_t) char arena[ARENA_BYTES];
};

// keep is malloc for the kept bytes. It returns NULL at the limit.
static void *keep(size_t size, size_t limit) {
  void *block = atomic_fetch_add(&kept_bytes, size) + size <= limit ? malloc(size) : NULL;
  if (!block) atomic_fetch_sub(&kept_bytes, size);
  return block;
}

static void release(void *block, size_t size) {
  free(block);
  atomic_fetch_sub(&kept_bytes, size);
}

arion_reuse *arion_reuse_new(size_t limit) {
  arion_reuse *r = keep(sizeof *r, limit);
  if (!r) return NULL;
  memset(r, 0, offsetof(arion_reuse, arena));
  r->limit = limit;
  return r;
}

static void forget(arion_reuse *r, compiled **link) {
  compiled *c = *link;
  *link = c->next;
  r->code_bytes -= c->len;
  release(c, sizeof *c + c->len);
}

void arion_reuse_free(arion_reuse *r) {
  while (r->code) forget(r, &r->code);
  release(r->image, r->image_len);
  release(r, sizeof *r);
}

// The room of a freed block is not used again until the arena is restored.
static void *new_block(arion_reuse *r, size_t size) {
  if (size > ARENA_BYTES - r->used) {
    r->spilled = 1;
    return malloc(size);
  }
  void *block = r->arena + r->used;
  r->used += (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
  return block;
}

void *arion_reuse_resize(arion_reuse *r, void *block, size_t old, size_t size) {
  int in_arena = (uintptr_t)block - (uintptr_t)r->arena < ARENA_BYTES;
  if (size == 0) {
    if (!in_arena) free(block);
    return NULL;
  }
  if (!block) return new_block(r, size);
  if (!in_arena) return realloc(block, size);
  if (size <= old) return block;
  void *larger = new_block(r, size);
  return larger ? memcpy(larger, block, old) : NULL;
}

int arion_reuse_save(arion_reuse *r) {
  r->image = r->spilled ? NULL : keep(r->used, r->limit);
  if (!r->image) return 0;
  r->image_len = r->used;
  memcpy(r->image, r->arena, r->image_len);
  return 1;
}

// Closing takes longer than a short script. Scripts have no finalizers, so it is needed only for the blocks of malloc.
void arion_reuse_restore(arion_reuse *r, lua_State *L) {
  if (r->spilled) lua_close(L);
  memcpy(r->arena, r->image, r->image_len);
  r->used = r->image_len;
  r->spilled = 0;
}

// These two are lua_Writers.
static int measure(lua_State *L, const void *part, size_t len, void *sum) {
  *(size_t *)sum += len;
  return 0;
}

static int append(lua_State *L, const void *part, size_t len, void *to) {
  compiled *c = to;
  memcpy(c->data + c->len, part, len);
  c->len += len;
  return 0;
}

// remember keeps the function on top of the stack if there is room. It keeps the line numbers, which errors name.
static void remember(arion_reuse *r, lua_State *L, const char *source, size_t source_len, const char *name) {
  size_t name_len = strlen(name) + 1, len = name_len + source_len;
  lua_dump(L, measure, &len, 0);
  compiled *c = r->code_bytes + len <= MAX_CODE_BYTES ? keep(sizeof *c + len, r->limit) : NULL;
  if (!c) return;
  *c = (compiled){.next = r->code, .name_len = name_len, .source_len = source_len};
  append(L, name, name_len, c);
  append(L, source, source_len, c);
  lua_dump(L, append, c, 0);
  r->code = c;
  r->code_bytes += len;
}

int arion_reuse_load(arion_reuse *r, lua_State *L, const char *source, size_t len, const char *name) {
  compiled **link = &r->code;
  while (*link && strcmp((*link)->data, name) != 0) link = &(*link)->next;
  compiled *c = *link;
  if (c && c->source_len == len && memcmp(c->data + c->name_len, source, len) == 0) {
    size_t start = c->name_len + len;
    return luaL_loadbufferx(L, c->data + start, c->len - start, name, "b");
  }
  if (c) forget(r, link); // the source has been replaced
  int status = arion_lua_compile(L, source, len, name);
  if (status == LUA_OK) remember(r, L, source, len, name);
  return status;
}
