// What a reusable state keeps between its uses: an image of its heap, and the code that it has compiled.
#pragma once

#include <lua.h>
#include <stddef.h>

typedef struct arion_reuse arion_reuse;

// Returns NULL if all reusable states together would keep more than limit bytes.
arion_reuse *arion_reuse_new(size_t limit);
void arion_reuse_free(arion_reuse *r);

// Replaces realloc, and free if size is 0. old is the size of block.
void *arion_reuse_resize(arion_reuse *r, void *block, size_t old, size_t size);

// Copies the heap. Returns 0 if it has outgrown the arena, or if there is no memory.
int arion_reuse_save(arion_reuse *r);
// Brings the saved heap back, and frees all other blocks of the state.
void arion_reuse_restore(arion_reuse *r, lua_State *L);

// Replaces luaL_loadbufferx for text. It compiles a source only if it has not seen it under that name.
int arion_reuse_load(arion_reuse *r, lua_State *L, const char *source, size_t len, const char *name);
