-- The types list and map. As in Aerospike they are userdata, whose methods are in global tables.
local host = ...
local wrap, unwrap, metatable, move = host.wrap, host.unwrap, host.metatable, table.move

-- host.class makes a type with a global table of functions, which can be called to make a value.
-- It returns the metatable, and a function that unwraps an argument of the type.
function host.class(name, construct)
  local class = { __name = name, __metatable = {} }
  _G[name] = setmetatable({}, { __call = function(_, ...) return construct(...) end })
  return class, function(v)
    if metatable(v) ~= class then error(name .. " expected, got " .. type(v), 3) end
    return (unwrap(v))
  end
end

local function shown(v) return type(v) == "string" and '"' .. v .. '"' or tostring(v) end

-- A list hides its elements and their number n, since they can be nil.
local List, elements

local function slice(from, first, last)
  return wrap(List, move(from, first, last, 1, { n = math.max(last - first + 1, 0) }))
end

List, elements = host.class("list", function(t) return slice(t or {}, 1, t and #t or 0) end)
local list = list

local function position(i)
  i = math.tointeger(i)
  return i and i >= 1 and i or error("positions in a list are integers from 1", 3)
end

function List.__index(l, i)
  if type(i) == "number" then return unwrap(l)[i] end
end

function List.__newindex(l, i, v)
  local e = unwrap(l)
  e[position(i)], e.n = v, math.max(e.n, position(i))
end

function List.__tostring(l)
  local texts = {}
  for i = 1, #l do texts[i] = shown(l[i]) end
  return "[" .. table.concat(texts, ", ") .. "]"
end

function list.new() return list() end
function list.size(l) return elements(l).n end
function list.clone(l) return slice(elements(l), 1, #l) end
function list.take(l, n) return slice(elements(l), 1, math.min(n | 0, #l)) end
function list.drop(l, n) return slice(elements(l), position(n + 1), #l) end
function list.prepend(l, v) list.insert(l, 1, v) end
List.__len, list.create, list.tostring = list.size, list.new, List.__tostring

function list.append(l, v)
  local e = elements(l)
  e[e.n + 1], e.n = v, e.n + 1
end

function list.insert(l, i, v)
  local e, at = elements(l), position(i)
  move(e, at, e.n, at + 1)
  e[at], e.n = v, math.max(e.n + 1, at)
end

function list.remove(l, i)
  local e, at = elements(l), position(i)
  if at <= e.n then move(e, at + 1, e.n + 1, at).n = e.n - 1 end
end

-- trim removes the elements from i on.
function list.trim(l, i)
  local e = elements(l)
  for at = e.n, position(i), -1 do e[at], e.n = nil, at - 1 end
end

function list.concat(l, other)
  local e, more = elements(l), elements(other)
  move(more, 1, more.n, e.n + 1, e).n = e.n + more.n
end

function list.merge(l, other)
  local merged = list.clone(l)
  list.concat(merged, other)
  return merged
end

function list.iterator(l)
  local e, i = elements(l), 0
  return function()
    i = i + 1
    return e[i]
  end
end

-- A map hides its keys and values, both by an id, and their number n. Whether an entry exists is told
-- by keys, because its value can be nil. The id is needed since Lua compares userdata by identity.
local Map, entries

Map, entries = host.class("map", function(t)
  local m = wrap(Map, { keys = {}, values = {}, n = 0 })
  for k, v in pairs(t or {}) do m[k] = v end
  return m
end)
local map = map

-- Equal keys have equal ids. Those that are strings sort as their keys do: text before bytes.
local function id(key)
  if type(key) == "string" then return "a" .. key end
  if type(key) == "number" then return key end
  if metatable(key) == host.Bytes then return "b" .. unwrap(key).data end
end

local function before(a, b)
  if type(a) == type(b) then return a < b end
  return type(a) == "number"
end

function Map.__index(m, key) return unwrap(m).values[id(key)] end

function Map.__newindex(m, key, value)
  local e, at = unwrap(m), id(key) or error("keys of a map are integers, strings or bytes, not " .. type(key), 2)
  if e.keys[at] == nil then e.n = e.n + 1 end
  e.keys[at], e.values[at] = type(key) == "number" and math.tointeger(key) or key, value
end

function Map.__tostring(m)
  local texts = {}
  for k, v in pairs(m) do texts[#texts + 1] = shown(k) .. ":" .. shown(v) end
  return "{" .. table.concat(texts, ", ") .. "}"
end

function map.new() return map() end
function map.size(m) return entries(m).n end
function map.clone(m) return map(m) end

function map.remove(m, key)
  local e, at = entries(m), id(key)
  if e.keys[at] ~= nil then e.keys[at], e.values[at], e.n = nil, nil, e.n - 1 end
end

-- pairs goes through a map in the order of its keys.
function map.pairs(m)
  local e, ids, i = entries(m), {}, 0
  for at in next, e.keys do ids[#ids + 1] = at end
  table.sort(ids, before)
  return function()
    repeat i = i + 1 until i > #ids or e.keys[ids[i]] ~= nil
    return e.keys[ids[i]], e.values[ids[i]]
  end
end
Map.__len, Map.__pairs, map.iterator, map.create, map.tostring = map.size, map.pairs, map.pairs, map.new, Map.__tostring

function map.keys(m)
  local step = map.pairs(m)
  return function() return (step()) end
end

function map.values(m)
  local step = map.pairs(m)
  return function() return select(2, step()) end
end

-- merge asks resolve for the value of a key that both have; without it the second wins.
function map.merge(m, other, resolve)
  local merged = map(m)
  for k, v in map.pairs(other) do
    if resolve and m[k] ~= nil then merged[k] = resolve(m[k], v) else merged[k] = v end
  end
  return merged
end

-- diff has the entries whose keys only one of two maps has.
function map.diff(m, other)
  local only = map(m)
  for k, v in map.pairs(other) do
    if m[k] == nil then only[k] = v else map.remove(only, k) end
  end
  return only
end

host.List, host.Map = List, Map
