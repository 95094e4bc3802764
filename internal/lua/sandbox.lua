-- Takes away what leads out of the state, and replaces what could run for long inside C,
-- where no steps are counted. Patterns are in pattern.lua.
local host = ...
local load, pcall, rawget, rawset, select, type = load, pcall, rawget, rawset, select, type
local rep, sort, set_metatable, metatable = string.rep, table.sort, debug.setmetatable, debug.getmetatable
local yield = coroutine.yield

host.unwrap, host.metatable, host.set_metatable = debug.getuservalue, metatable, set_metatable
host.coroutine, host.getinfo = coroutine, debug.getinfo

function host.load(source, name, globals)
  local chunk, problem = load(source, "@" .. name, globals or _ENV)
  return chunk or error(problem, 0)
end

_G.load, dofile, loadfile, debug, coroutine, warn, string.dump = nil
function print() end
function collectgarbage() return 0 end

-- Lua's own would run the handler inside the hook that has found a limit reached, uncounted.
function xpcall(f, handler, ...)
  local function finish(ok, ...)
    if ok then return true, ... end
    return false, (select(2, pcall(handler, (...))))
  end
  return finish(pcall(f, ...))
end

-- A script never gets hold of the real metatable of a table, or it could add __gc (finalizers
-- are not counted) or __mode (collecting weak tables can take quadratic time). The real one
-- has only these events, and looks __index and __newindex up when they are needed.
local events = {
  "__add", "__sub", "__mul", "__div", "__mod", "__pow", "__unm", "__idiv", "__band", "__bor", "__bxor", "__shl", "__shr",
  "__bnot", "__concat", "__len", "__eq", "__lt", "__le", "__call", "__close", "__tostring", "__name", "__pairs",
}

local function index(t, key)
  local handler = rawget(metatable(t).__metatable, "__index")
  if type(handler) == "function" then return handler(t, key) end
  if handler ~= nil then return handler[key] end
end

local function newindex(t, key, value)
  local handler = rawget(metatable(t).__metatable, "__newindex") or rawset
  if type(handler) == "function" then handler(t, key, value) else handler[key] = value end
end

function setmetatable(t, given)
  if type(t) ~= "table" or given ~= nil and type(given) ~= "table" then
    error("bad argument to 'setmetatable' (table expected)", 2)
  end
  if given == nil then return set_metatable(t, nil) end
  local real = { __metatable = given, __index = index, __newindex = newindex }
  for i = 1, #events do real[events[i]] = rawget(given, events[i]) end
  local call = real.__call -- Lua follows a chain of callable tables without a step
  if call then real.__call = function(...) return call(...) end end
  -- Debian's Lua 5.4.4 goes on with a freed stack if a __concat has made the stack grow. After a yield
  -- it finishes the operation in other code, which does not have this fault.
  local concat = real.__concat
  if concat then real.__concat = function(a, b) return yield((concat(a, b))) end end
  return set_metatable(t, real)
end

-- For the same reason the metatable of strings is out of reach.
metatable("").__metatable = { __index = string }

function string.rep(s, n, separator)
  if s == "" and (separator or "") == "" then return "" end
  return rep(s, n, separator)
end

local function ascending(a, b) return a < b end

function table.sort(t, less) return sort(t, less or ascending) end

-- integer converts a position as the C library does: 2.0 and "2" are taken, 1.5 is an error.
local function integer(n) return (n + 0) | 0 end

-- The length of a table can be huge although it is small, so these loop in Lua.
local function move(from, first, last, at, to)
  to = to or from
  if at > first then
    for i = last - first, 0, -1 do to[at + i] = from[first + i] end
  else
    for i = 0, last - first do to[at + i] = from[first + i] end
  end
  return to
end

function table.move(from, first, last, at, to) return move(from, integer(first), integer(last), integer(at), to) end

function table.insert(t, ...)
  local n, at, value = #t, ...
  if select("#", ...) == 1 then
    t[n + 1] = at
    return
  end
  if select("#", ...) ~= 2 then error("wrong number of arguments to 'insert'", 2) end
  at = integer(at)
  if at < 1 or at > n + 1 then error("bad argument #2 to 'insert' (position out of bounds)", 2) end
  move(t, at, n, at + 1)[at] = value
end

function table.remove(t, at)
  local n = #t
  at = at and integer(at) or n
  if at ~= n and (at < 1 or at > n + 1) then error("bad argument #2 to 'remove' (position out of bounds)", 2) end
  local value = t[at]
  move(t, at + 1, n, at)[at > n and at or n] = nil
  return value
end
