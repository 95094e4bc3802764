// Implements host.decode_json(text, null). All numbers are decoded as floats. The error messages match those
// of cjson.
#include "host.h"

#include <ctype.h>
#include <lauxlib.h>
#include <stdlib.h>
#include <string.h>

// Indexes on the Lua stack.
enum { TEXT = 1, NULL_VALUE };

// Lua terminates every string with a zero byte, and the decoder never reads past that terminator.
typedef struct {
  lua_State *L;
  const char *text, *at, *end;
} decoder;

static int position(decoder *d) { return (int)(d->at - d->text) + 1; }

static int begins(decoder *d, const char *word) { return strncmp(d->at, word, strlen(word)) == 0; }

static const char *token_name(decoder *d) {
  static const char marks[] = "{}[]:,\"";
  static const char *const names[] = {"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END", "T_COLON", "T_COMMA", "T_STRING"};
  const char *mark = *d->at ? strchr(marks, *d->at) : NULL;
  if (mark) return names[mark - marks];
  if (d->at == d->end) return "T_END";
  if (begins(d, "true") || begins(d, "false")) return "T_BOOLEAN";
  if (begins(d, "null")) return "T_NULL";
  if (isdigit((unsigned char)d->at[*d->at == '-'])) return "T_NUMBER";
  return *d->at == '-' ? "invalid number" : "invalid token";
}

static void fail(decoder *d, const char *wanted, const char *found) {
  lua_pushfstring(d->L, "Expected %s but found %s at character %d", wanted, found, position(d));
  lua_error(d->L);
}

// peek skips white space, and returns the next character.
static char peek(decoder *d) {
  while (*d->at == ' ' || *d->at == '\t' || *d->at == '\r' || *d->at == '\n') d->at++;
  return *d->at;
}

// take consumes word if it is the next token, and returns whether it did.
static inline int take(decoder *d, const char *word) {
  if (peek(d) != word[0] || (word[1] && !begins(d, word))) return 0;
  d->at += strlen(word);
  return 1;
}

static void expect(decoder *d, const char *word, const char *wanted) {
  if (!take(d, word)) fail(d, wanted, token_name(d));
}

// code_unit returns the value of a \uXXXX escape, or -1 if the escape is invalid.
static long code_unit(const char *at) {
  long code = 0;
  if (at[0] != '\\' || at[1] != 'u') return -1;
  for (int i = 2; i < 6; i++) {
    unsigned char c = at[i];
    if (!isxdigit(c)) return -1;
    code = code << 4 | (isdigit(c) ? c - '0' : tolower(c) - 'a' + 10);
  }
  return code;
}

static void add_utf8(luaL_Buffer *b, long code) {
  static const unsigned char leads[] = {0, 0xc0, 0xe0, 0xf0};
  int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
  luaL_addchar(b, leads[more] | code >> 6 * more);
  while (more-- > 0) luaL_addchar(b, 0x80 | (code >> 6 * more & 0x3f));
}

static void add_escape(decoder *d, luaL_Buffer *b) {
  static const char letters[] = JSON_LETTERS;
  if (d->at[1] != 'u') {
    const char *letter = d->at[1] ? strchr(letters, d->at[1]) : NULL;
    if (!letter) fail(d, "value", "invalid escape code");
    luaL_addchar(b, JSON_ESCAPED[letter - letters]);
    d->at += 2;
    return;
  }
  long code = code_unit(d->at);
  long low = code >= 0xd800 && code < 0xdc00 ? code_unit(d->at + 6) : -1;
  if (low >= 0xdc00 && low < 0xe000) {
    code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
    d->at += 6;
  }
  if (code < 0 || (code >= 0xd800 && code < 0xe000)) fail(d, "value", "invalid unicode escape code");
  add_utf8(b, code);
  d->at += 6;
}

// push_string decodes a string whose opening quote has been consumed. It must not be inlined, or its buffer
// would enlarge every stack frame of the recursion.
__attribute__((noinline)) static void push_string(decoder *d) {
  luaL_Buffer b;
  luaL_buffinit(d->L, &b);
  while (*d->at != '"') {
    const char *from = d->at;
    while (d->at < d->end && *d->at != '"' && *d->at != '\\') d->at++;
    if (d->at == d->end) fail(d, "value", "unexpected end of string");
    luaL_addlstring(&b, from, d->at - from);
    if (*d->at == '\\') add_escape(d, &b);
  }
  d->at++;
  luaL_pushresult(&b);
}

// Like cjson, push_number also accepts hexadecimal numbers, inf and nan.
static void push_number(decoder *d) {
  char *after;
  lua_Number n = strtod(d->at, &after);
  if (after == d->at || *d->at == '.' || isspace((unsigned char)*d->at)) fail(d, "value", token_name(d));
  lua_pushnumber(d->L, n);
  d->at = after;
}

static void push_value(decoder *d, int depth);

// push_table decodes an object or array whose opening bracket has been consumed.
static void push_table(decoder *d, int object, int depth) {
  const char *close = object ? "}" : "]";
  lua_Integer count = 0;
  luaL_checkstack(d->L, 8, NULL);
  if (depth > JSON_MAX_DEPTH) {
    lua_pushfstring(d->L, "Found too many nested data structures (%d) at character %d", depth, position(d) - 1);
    lua_error(d->L);
  }
  lua_newtable(d->L);
  if (take(d, close)) return;
  do {
    if (object) {
      expect(d, "\"", "object key string");
      push_string(d);
      expect(d, ":", "colon");
    } else {
      lua_pushinteger(d->L, ++count);
    }
    push_value(d, depth);
    lua_rawset(d->L, -3);
  } while (take(d, ","));
  expect(d, close, object ? "comma or object end" : "comma or array end");
}

static void push_value(decoder *d, int depth) {
  arion_lua_spend(d->L, 1);
  if (take(d, "\"")) push_string(d);
  else if (take(d, "{")) push_table(d, 1, depth + 1);
  else if (take(d, "[")) push_table(d, 0, depth + 1);
  else if (take(d, "true")) lua_pushboolean(d->L, 1);
  else if (take(d, "false")) lua_pushboolean(d->L, 0);
  else if (take(d, "null")) lua_pushvalue(d->L, NULL_VALUE);
  else push_number(d);
}

int arion_lua_decode_json(lua_State *L) {
  size_t len;
  const char *text = luaL_checklstring(L, TEXT, &len);
  decoder d = {.L = L, .text = text, .at = text, .end = text + len};
  lua_settop(L, NULL_VALUE);
  push_value(&d, 0);
  peek(&d);
  if (d.at != d.end) fail(&d, "the end", token_name(&d));
  return 1;
}
