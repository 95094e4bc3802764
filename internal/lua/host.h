// Declarations shared by state.c and the functions of the Lua table "host". These functions allocate all
// memory from the Lua state, so raising an error leaks nothing.
#pragma once

#include <lua.h>

// Adds to the script's step count, and raises an error if the step limit or the time limit is reached.
void arion_lua_spend(lua_State *L, int steps);

// arion_lua_compile is luaL_loadbuffer for source text, within the limits of the current call.
int arion_lua_compile(lua_State *L, const char *source, size_t len, const char *name);

// Limits the nesting depth of JSON values, and therefore the use of the C stack.
#define JSON_MAX_DEPTH 1000
// The letters that may follow a backslash in JSON, and the characters that they stand for.
#define JSON_LETTERS "\"\\/bfnrt"
#define JSON_ESCAPED "\"\\/\b\f\n\r\t"

int arion_lua_encode_json(lua_State *L);
int arion_lua_decode_json(lua_State *L);
