// Implements host.encode_json(value, null). The output and the error messages match those of cjson, except
// that keys are sorted, so that equal tables have the same encoding.
#include "host.h"

#include <lauxlib.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Indexes on the Lua stack.
enum { VALUE = 1, NULL_VALUE, OUTPUT };

// The output buffer is a userdata, because a luaL_Buffer would have to stay on top of the stack.
typedef struct {
  lua_State *L;
  char *out;
  size_t len, cap;
} encoder;

// A key of a Lua table. text is NULL for a numeric key; otherwise the table keeps the string alive.
typedef struct {
  const char *text;
  size_t len;
  lua_Number number;
} table_key;

static void put(encoder *e, const char *text, size_t len) {
  if (len > e->cap - e->len) {
    e->cap = e->cap + e->cap / 2 + len;
    e->out = memcpy(lua_newuserdatauv(e->L, e->cap, 0), e->out, e->len);
    lua_replace(e->L, OUTPUT);
  }
  memcpy(e->out + e->len, text, len);
  e->len += len;
}

static void put_text(encoder *e, const char *text) { put(e, text, strlen(text)); }

static void refuse(lua_State *L, int type, const char *why) {
  lua_pushfstring(L, "Cannot serialise %s: %s", lua_typename(L, type), why);
  lua_error(L);
}

static void put_number(encoder *e, lua_Number n) {
  char text[32];
  if (!isfinite(n)) refuse(e->L, LUA_TNUMBER, "must not be NaN or Inf");
  // faster than %g
  if (n != 0 && fabs(n) < 1e14 && n == (long long)n) snprintf(text, sizeof text, "%lld", (long long)n);
  else snprintf(text, sizeof text, "%.14g", n);
  put_text(e, text);
}

static void put_escape(encoder *e, unsigned char c) {
  static const char escaped[] = JSON_ESCAPED, digits[] = "0123456789abcdef";
  const char *known = c ? strchr(escaped, c) : NULL;
  char text[] = {'\\', known ? JSON_LETTERS[known - escaped] : 'u', '0', '0', digits[c >> 4], digits[c & 15]};
  put(e, text, known ? 2 : sizeof text);
}

static void put_string(encoder *e, const char *text, size_t len) {
  size_t from = 0;
  put_text(e, "\"");
  for (size_t i = 0; i < len; i++) {
    unsigned char c = text[i];
    if (c >= ' ' && c != '"' && c != '\\' && c != '/' && c != 127) continue;
    put(e, text + from, i - from);
    put_escape(e, c);
    from = i + 1;
  }
  put(e, text + from, len - from);
  put_text(e, "\"");
}

// Numbers sort before strings.
static int compare_keys(const void *left, const void *right) {
  const table_key *a = left, *b = right;
  if (!a->text && !b->text) return (a->number > b->number) - (a->number < b->number);
  if (!a->text || !b->text) return a->text ? 1 : -1;
  int order = memcmp(a->text, b->text, a->len < b->len ? a->len : b->len);
  return order ? order : (a->len > b->len) - (a->len < b->len);
}

// push_keys pushes a userdata with the sorted keys of the table on top of the stack.
static table_key *push_keys(lua_State *L, lua_Integer count) {
  table_key *keys = lua_newuserdatauv(L, count * sizeof *keys, 0), *key = keys;
  for (lua_pushnil(L); lua_next(L, -3); key++) {
    lua_pop(L, 1);
    int type = lua_type(L, -1);
    if (type == LUA_TSTRING) key->text = lua_tolstring(L, -1, &key->len);
    else if (type == LUA_TNUMBER) *key = (table_key){.number = lua_tonumber(L, -1)};
    else refuse(L, type, "table key must be a number or string");
  }
  qsort(keys, count, sizeof *keys, compare_keys);
  return keys;
}

static void put_value(encoder *e, int depth);

static void put_object(encoder *e, lua_Integer count, int depth) {
  table_key *keys = push_keys(e->L, count);
  put_text(e, "{");
  for (table_key *key = keys; key < keys + count; key++) {
    if (key > keys) put_text(e, ",");
    if (key->text) {
      put_string(e, key->text, key->len);
      lua_pushlstring(e->L, key->text, key->len);
    } else {
      put_text(e, "\"");
      put_number(e, key->number);
      put_text(e, "\"");
      lua_pushnumber(e->L, key->number);
    }
    put_text(e, ":");
    lua_rawget(e->L, -3);
    put_value(e, depth);
  }
  put_text(e, "}");
  lua_pop(e->L, 1);
}

static void put_array(encoder *e, lua_Integer last, int depth) {
  for (lua_Integer i = 1; i <= last; i++) {
    put_text(e, i == 1 ? "[" : ",");
    lua_rawgeti(e->L, -1, i);
    put_value(e, depth);
  }
  put_text(e, "]");
}

static void put_table(encoder *e, int depth) {
  lua_State *L = e->L;
  luaL_checkstack(L, 5, NULL);
  if (depth > JSON_MAX_DEPTH) {
    lua_pushfstring(L, "Cannot serialise, excessive nesting (%d)", depth);
    lua_error(L);
  }
  lua_Integer count = 0, last = 0; // last becomes -1 if any key is not a positive integer
  for (lua_pushnil(L); lua_next(L, -2); count++) {
    lua_pop(L, 1);
    lua_Integer index = last >= 0 && lua_isinteger(L, -1) ? lua_tointeger(L, -1) : 0;
    if (index < 1) last = -1;
    else if (index > last) last = index;
  }
  if (last > 10 && last > 2 * count) refuse(L, LUA_TTABLE, "excessively sparse array");
  if (last > 0) put_array(e, last, depth);
  else put_object(e, count, depth);
}

// put_value encodes the value on top of the stack, and pops it.
static void put_value(encoder *e, int depth) {
  lua_State *L = e->L;
  int type = lua_type(L, -1);
  arion_lua_spend(L, 1);
  if (type == LUA_TSTRING) put_string(e, lua_tostring(L, -1), lua_rawlen(L, -1));
  else if (type == LUA_TNUMBER) put_number(e, lua_tonumber(L, -1));
  else if (type == LUA_TTABLE) put_table(e, depth + 1);
  else if (type == LUA_TBOOLEAN) put_text(e, lua_toboolean(L, -1) ? "true" : "false");
  else if (type == LUA_TNIL || lua_rawequal(L, -1, NULL_VALUE)) put_text(e, "null");
  else refuse(L, type, "type not supported");
  lua_pop(L, 1);
}

int arion_lua_encode_json(lua_State *L) {
  char first[1024];
  encoder e = {.L = L, .out = first, .cap = sizeof first};
  lua_settop(L, OUTPUT);
  lua_pushvalue(L, VALUE);
  put_value(&e, 0);
  lua_pushlstring(L, e.out, e.len);
  return 1;
}
