// A Lua state with limits. Lua reports errors by longjmp, which must never cross a Go
// frame: everything that can raise one runs in here, under lua_pcall.
#pragma once

#include <stddef.h>
#include <stdint.h>

typedef struct arion_lua arion_lua;

typedef struct {
  int64_t steps;       // of one call
  int64_t cpu_ns;      // of one call
  size_t bytes;        // of the state
  size_t string_bytes; // of one string
  int exempt;          // from the limit on all states
} arion_lua_limits;

enum { ARION_LUA_OK, ARION_LUA_ERROR, ARION_LUA_STEPS, ARION_LUA_TIME, ARION_LUA_MEMORY, ARION_LUA_ELAPSED, ARION_LUA_SHARED_MEMORY };

// Bounds the memory of all states together. 0 lifts the limit.
void arion_lua_limit_memory(size_t bytes);

// Names the library that is linked, which may be newer than its headers.
const char *arion_lua_ident(void);

// The text is a result or an error message. It is borrowed until the state is used again.
typedef struct {
  int status;
  const char *text;
  size_t len;
} arion_lua_result;

// NULL if there is no memory.
arion_lua *arion_lua_open(arion_lua_limits limits, int reusable);
void arion_lua_close(arion_lua *s);

// Saves a state that was opened as reusable. It may be called once.
void arion_lua_save(arion_lua *s);
// Returns the state to the moment when it was saved, or returns 0 if it could not be saved.
int arion_lua_reset(arion_lua *s);

// Makes all calls fail once so much time has passed.
void arion_lua_end_after(arion_lua *s, int64_t ns);

// Runs a trusted chunk, source or compiled, with the host table as its argument.
arion_lua_result arion_lua_run(arion_lua *s, const char *chunk, size_t len);

// Calls a function of the host table with one string. Unless fresh is set, it has only the steps and
// the time that the last call has left.
arion_lua_result arion_lua_call(arion_lua *s, const char *name, size_t name_len, const char *arg, size_t arg_len, int fresh);
