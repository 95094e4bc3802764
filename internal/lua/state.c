#define _GNU_SOURCE
#include "state.h"
#include "host.h"
#include "reuse.h"

#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

// Every server of a cluster must get the same result from a script.
#if LUA_VERSION_NUM != 504
#error "Arion needs Lua 5.4; see docs/start/install.md"
#endif

// Only Linux has a clock that is cheaper to read.
#ifndef CLOCK_MONOTONIC_COARSE
#define CLOCK_MONOTONIC_COARSE CLOCK_MONOTONIC
#endif

// Instructions between two looks at the limits.
#define STEPS_PER_HOOK 100
// Bytes of source that are compiled between two checks of the limits.
#define PIECE_BYTES 256
// What malloc needs for a block beyond its size.
#define BLOCK_OVERHEAD 16
// The registry's key of the table that trusted chunks share.
#define HOST "arion.host"

// A state takes memory from what all share in multiples of this, so that few allocations touch the common count.
#define GRANT (64 << 10)
// An eighth of the shared memory is kept for states up to this size, so that runaway scripts do not fail ordinary ones.
#define MODEST (512 << 10)
// Bounds what reusable states keep if there is no shared limit. Otherwise they get a quarter of it in addition.
#define KEPT_WITHOUT_LIMIT (32 << 20)

static atomic_size_t shared_limit, shared_bytes;

struct arion_lua {
  lua_State *L;
  arion_lua_limits limits;
  size_t bytes, granted;
  int crowded_out; // the last allocation that failed did so for lack of shared memory
  int64_t end_ns;  // by the monotonic clock, or 0

  arion_reuse *reuse; // NULL unless the state is reusable
  size_t saved_bytes; // 0 unless it has been saved

  // Of the current call.
  int64_t steps_left, cpu_left_ns, cpu_deadline_ns, last_tick_ns;
  int exceeded; // the status for the limit that was reached, or 0
  const char *name, *arg;
  size_t name_len, arg_len;
};

static arion_lua *owner(lua_State *L) {
  void *s;
  lua_getallocf(L, &s);
  return s;
}

static int64_t now_ns(clockid_t clock) {
  struct timespec t;
  clock_gettime(clock, &t);
  return t.tv_sec * INT64_C(1000000000) + t.tv_nsec;
}

// out_of_time returns the status for a limit on time that is reached, or 0.
// The thread's clock costs a system call, so it is read once in a tick of the coarse one.
static int out_of_time(arion_lua *s) {
  int64_t tick = now_ns(CLOCK_MONOTONIC_COARSE) / 1000000 * 1000000; // whole milliseconds
  if (tick == s->last_tick_ns) return 0;
  s->last_tick_ns = tick;
  if (now_ns(CLOCK_THREAD_CPUTIME_ID) > s->cpu_deadline_ns) return ARION_LUA_TIME;
  return s->end_ns && tick > s->end_ns ? ARION_LUA_ELAPSED : 0;
}

// hook also runs at each call, so that loops inside the C library count.
static void hook(lua_State *L, lua_Debug *ar) { arion_lua_spend(L, ar->event == LUA_HOOKCOUNT ? STEPS_PER_HOOK : 1); }

// Once a limit is reached every instruction fails: pcall cannot keep a script alive.
void arion_lua_spend(lua_State *L, int steps) {
  arion_lua *s = owner(L);
  if (!s->exceeded) {
    s->steps_left -= steps;
    s->exceeded = s->steps_left < 0 ? ARION_LUA_STEPS : out_of_time(s);
    if (!s->exceeded) return;
    lua_sethook(L, hook, LUA_MASKCOUNT | LUA_MASKCALL, 1);
  }
  lua_pushnil(L);
  lua_error(L);
}

// reserve adjusts a state's part of the shared memory to a new size, or returns 0. It never fails for a smaller one.
static int reserve(arion_lua *s, size_t bytes) {
  if (s->limits.exempt || (bytes <= s->granted && s->granted - bytes < 2 * GRANT)) return 1;
  size_t wanted = (bytes / GRANT + 1) * GRANT, limit = shared_limit, all = shared_bytes;
  if (wanted > MODEST) limit -= limit / 8;
  do {
    if (limit && wanted > s->granted && all - s->granted + wanted > limit) return 0;
  } while (!atomic_compare_exchange_weak(&shared_bytes, &all, all - s->granted + wanted));
  s->granted = wanted;
  return 1;
}

// allocate is a lua_Alloc. For a new block, old is the type of the object.
static void *allocate(void *state, void *block, size_t old, size_t size) {
  arion_lua *s = state;
  size_t others = s->bytes - (block ? old + BLOCK_OVERHEAD : 0);
  if (size == 0) {
    if (s->reuse) arion_reuse_resize(s->reuse, block, old, 0);
    else free(block);
    s->bytes = others;
    reserve(s, others);
    return NULL;
  }
  size_t largest = !block && old == LUA_TSTRING ? s->limits.string_bytes : s->limits.bytes;
  int allowed = size <= largest && others + size + BLOCK_OVERHEAD <= s->limits.bytes;
  if (!allowed || !reserve(s, others + size + BLOCK_OVERHEAD)) {
    s->crowded_out = allowed;
    return NULL;
  }
  block = s->reuse ? arion_reuse_resize(s->reuse, block, old, size) : realloc(block, size);
  if (block) s->bytes = others + size + BLOCK_OVERHEAD;
  return block;
}

// host.wrap(metatable, value) makes a userdata that hides a value.
static int wrap(lua_State *L) {
  luaL_checktype(L, 1, LUA_TTABLE);
  lua_settop(L, 2);
  lua_newuserdatauv(L, 0, 1);
  lua_insert(L, 1);
  lua_setiuservalue(L, 1, 1);
  lua_setmetatable(L, 1);
  return 1;
}

// host.search(text, part, from) is the position of part, or nil. Lua's own takes quadratic time.
static int search(lua_State *L) {
  size_t len, part_len;
  const char *text = luaL_checklstring(L, 1, &len), *part = luaL_checklstring(L, 2, &part_len);
  size_t skip = (size_t)luaL_checkinteger(L, 3) - 1;
  const char *at = skip <= len ? memmem(text + skip, len - skip, part, part_len) : NULL;
  if (at) lua_pushinteger(L, at - text + 1);
  else lua_pushnil(L);
  return 1;
}

// A lua_Reader's state: the source that the compiler has not read yet.
typedef struct {
  const char *next;
  size_t left;
} unread;

// The hook does not run in the compiler, which takes quadratic time for a long chain of conditions. This lua_Reader
// therefore returns short pieces, and checks the limits before each one.
static const char *read_piece(lua_State *L, void *state, size_t *len) {
  unread *source = state;
  luaL_checkstack(L, 1, NULL);
  arion_lua_spend(L, 0);
  const char *piece = source->next;
  *len = source->left < PIECE_BYTES ? source->left : PIECE_BYTES;
  source->next += *len;
  source->left -= *len;
  return piece;
}

int arion_lua_compile(lua_State *L, const char *source, size_t len, const char *name) {
  return lua_load(L, read_piece, &(unread){source, len}, name, "t"); // never bytecode, which Lua does not verify
}

// load(source, name[, globals]) replaces Lua's own, which obeys no limit on time.
static int load(lua_State *L) {
  size_t len;
  const char *source = luaL_checklstring(L, 1, &len), *name = luaL_checkstring(L, 2);
  arion_reuse *reuse = owner(L)->reuse;
  lua_settop(L, 3);
  if ((reuse ? arion_reuse_load(reuse, L, source, len, name) : arion_lua_compile(L, source, len, name)) != LUA_OK) {
    lua_pushnil(L);
    lua_insert(L, -2);
    return 2;
  }
  if (!lua_isnil(L, 3)) {
    lua_pushvalue(L, 3);
    lua_setupvalue(L, -2, 1); // _ENV
  }
  return 1;
}

// The libraries io, os and package are not even linked. sandbox.lua takes away more.
static int open_libraries(lua_State *L) {
  static const luaL_Reg libraries[] = {
      {LUA_GNAME, luaopen_base}, {"string", luaopen_string}, {"table", luaopen_table},
      {"math", luaopen_math},    {"utf8", luaopen_utf8},     {"debug", luaopen_debug},
      {"coroutine", luaopen_coroutine}, {NULL, NULL}};
  static const luaL_Reg host[] = {{"wrap", wrap}, {"search", search}, {"encode_json", arion_lua_encode_json},
                                  {"decode_json", arion_lua_decode_json}, {NULL, NULL}};
  for (const luaL_Reg *l = libraries; l->name; l++) luaL_requiref(L, l->name, l->func, 1);
  lua_register(L, "load", load);
  luaL_newlib(L, host);
  lua_setfield(L, LUA_REGISTRYINDEX, HOST);
  return 0;
}

static int run_chunk(lua_State *L) {
  arion_lua *s = owner(L);
  if (luaL_loadbuffer(L, s->arg, s->arg_len, "=host") != LUA_OK) return lua_error(L);
  lua_getfield(L, LUA_REGISTRYINDEX, HOST);
  lua_call(L, 1, 0);
  return 0;
}

// The function runs in a coroutine, which gets back at once whatever it yields: see __concat in sandbox.lua.
static int call_host(lua_State *L) {
  arion_lua *s = owner(L);
  lua_State *thread = lua_newthread(L);
  lua_getfield(L, LUA_REGISTRYINDEX, HOST);
  lua_pushlstring(L, s->name, s->name_len);
  lua_rawget(L, -2);
  lua_pushlstring(L, s->arg, s->arg_len);
  lua_xmove(L, thread, 2);
  int status, values = 1;
  do status = lua_resume(thread, L, values, &values);
  while (status == LUA_YIELD);
  if (status == LUA_OK && values == 0) return 0;
  if (status == LUA_OK) lua_pop(thread, values - 1);
  lua_xmove(thread, L, 1);
  return status == LUA_OK ? 1 : lua_error(L);
}

// protect runs f with fresh limits, or with what the last call has left of them. Nothing outside of
// lua_pcall allocates.
static arion_lua_result protect(arion_lua *s, lua_CFunction f, int fresh) {
  arion_lua_result r = {0};
  if (fresh) s->exceeded = 0, s->steps_left = s->limits.steps, s->cpu_left_ns = s->limits.cpu_ns;
  s->cpu_deadline_ns = now_ns(CLOCK_THREAD_CPUTIME_ID) + s->cpu_left_ns;
  lua_sethook(s->L, hook, LUA_MASKCOUNT | LUA_MASKCALL, STEPS_PER_HOOK);
  lua_settop(s->L, 0);
  lua_pushcfunction(s->L, f);
  int status = lua_pcall(s->L, 0, 1, 0);
  s->name = s->arg = NULL; // Go's memory
  s->cpu_left_ns = s->cpu_deadline_ns - now_ns(CLOCK_THREAD_CPUTIME_ID); // the next call may have another thread
  if (s->exceeded) r.status = s->exceeded;
  else if (status == LUA_ERRMEM) r.status = s->crowded_out ? ARION_LUA_SHARED_MEMORY : ARION_LUA_MEMORY;
  else if (status != LUA_OK) r.status = ARION_LUA_ERROR;
  if (lua_type(s->L, -1) == LUA_TSTRING) r.text = lua_tolstring(s->L, -1, &r.len);
  return r;
}

arion_lua *arion_lua_open(arion_lua_limits limits, int reusable) {
  arion_lua *s = calloc(1, sizeof *s);
  if (!s) return NULL;
  s->limits = limits;
  if (reusable) s->reuse = arion_reuse_new(shared_limit ? shared_limit / 4 : KEPT_WITHOUT_LIMIT);
  s->L = lua_newstate(allocate, s);
  if (s->L && protect(s, open_libraries, 1).status == ARION_LUA_OK) return s;
  arion_lua_close(s);
  return NULL;
}

void arion_lua_close(arion_lua *s) {
  if (s->L) lua_close(s->L);
  atomic_fetch_sub(&shared_bytes, s->granted);
  if (s->reuse) arion_reuse_free(s->reuse);
  free(s);
}

void arion_lua_save(arion_lua *s) {
  if (s->reuse && arion_reuse_save(s->reuse)) s->saved_bytes = s->bytes;
}

// An idle state holds none of the shared memory. Its next allocation reserves all of its bytes again.
int arion_lua_reset(arion_lua *s) {
  if (!s->saved_bytes) return 0;
  arion_reuse_restore(s->reuse, s->L);
  atomic_fetch_sub(&shared_bytes, s->granted);
  *s = (arion_lua){.L = s->L, .limits = s->limits, .bytes = s->saved_bytes, .reuse = s->reuse, .saved_bytes = s->saved_bytes};
  return 1;
}

void arion_lua_end_after(arion_lua *s, int64_t ns) { s->end_ns = now_ns(CLOCK_MONOTONIC_COARSE) + ns; }

void arion_lua_limit_memory(size_t bytes) { shared_limit = bytes; }

const char *arion_lua_ident(void) { return lua_ident; }

arion_lua_result arion_lua_run(arion_lua *s, const char *chunk, size_t len) {
  s->arg = chunk, s->arg_len = len;
  return protect(s, run_chunk, 1);
}

arion_lua_result arion_lua_call(arion_lua *s, const char *name, size_t name_len, const char *arg, size_t arg_len, int fresh) {
  s->name = name, s->name_len = name_len;
  s->arg = arg, s->arg_len = arg_len;
  return protect(s, call_host, fresh);
}
