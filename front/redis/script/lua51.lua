-- The standard library of Lua 5.1, on top of the sandbox. It leaves the globals of scripts in host.globals.
--
-- In 5.1 every number is a float. One that stands for a position is cut to an integer, and one that
-- stands for a string has 14 digits and no ".0". translate.go does what a library cannot.
local host = ...
local metatable, c_find, c_gsub = host.metatable, host.find, host.gsub
local error, rawget, select, type, tonumber, tostring = error, rawget, select, type, tonumber, tostring
local format, lower, concat, unpack, tointeger = string.format, string.lower, table.concat, table.unpack, math.tointeger
local find, match, gmatch, gsub = string.find, string.match, string.gmatch, string.gsub

host.empty_after_match = true

-- text and integer convert an argument. What they cannot convert is left for the callee to reject.
local function text(v)
  if type(v) == "number" then return format("%.14g", v) end
  return v
end

-- The sign of 0 / 0 depends on the processor.
local special = { inf = 1 / 0, infinity = 1 / 0, nan = math.abs(0 / 0) }

local function float(v)
  local n = tonumber(v)
  if n then return n * 1.0 end
  if type(v) ~= "string" or #v > 9 then return nil end
  local _, _, sign, word = c_find(lower(v), "^([+-]?)(%a+)$")
  n = special[word or ""]
  return n and sign == "-" and -n or n
end

local function integer(v)
  local n = float(v)
  if not n then return v end
  return tointeger(n < 0 and -(-n // 1) or n // 1) or math.mininteger
end

host.text, host.float, host.integer = text, float, integer

local G = {
  _VERSION = "Lua 5.1", collectgarbage = collectgarbage, gcinfo = collectgarbage, error = error, getmetatable = getmetatable,
  next = next, pairs = pairs, rawequal = rawequal, rawset = rawset, type = type,
}
host.globals = G

function G.assert(ok, ...)
  if ok then return ok, ... end
  error(text((...)) or "assertion failed!", 2)
end

local function raw_step(t, i)
  local value = rawget(t, i + 1)
  if value ~= nil then return i + 1, value end
end

-- In 5.1 ipairs ignores __index.
function G.ipairs(t)
  if type(t) ~= "table" then error("bad argument #1 to 'ipairs' (table expected, got " .. type(t) .. ")", 2) end
  if metatable(t) then return raw_step, t, 0 end
  return ipairs(t)
end

-- translate.go makes the implicit arg of a function by this.
G.__pack = table.pack

function G.xpcall(f, handler) return xpcall(f, handler) end

function G.tostring(v) return tostring(text(v)) end

function G.tonumber(v, base)
  if base == nil or base == 10 then return float(v) end
  if integer(base) == 16 then v = c_gsub(text(v), "^(%s*)0[xX]", "%1") end
  return float(tonumber(text(v), integer(base)))
end

function G.select(n, ...) return select(integer(n), ...) end

function G.unpack(t, first, last) return unpack(t, integer(first), integer(last)) end

function G.setmetatable(t, given)
  local real = metatable(setmetatable(t, given))
  if real then real.__concat, real.__band, real.__len = nil, nil, nil end -- see __join
  return t
end

-- a .. b is translated into a & __join << b. Lua 5.1 lacks these operators, and they rank next to "..".
-- __join is handed b, and at once a. The interpreter itself never calls a __concat: some builds of Lua 5.4.4
-- go on with a freed stack if that call has made the stack grow.
local right

local function handler_of(v)
  local real = type(v) == "table" and metatable(v)
  return real and type(real.__metatable) == "table" and rawget(real.__metatable, "__concat")
end

local awaits_left = host.wrap({
  __band = function(left)
    local a, b = text(left), text(right)
    if type(a) == "string" and type(b) == "string" then return a .. b end
    local handler = handler_of(a) or handler_of(b)
    if handler then return handler(left, right) end
    if type(a) == "string" then a = b end
    error("attempt to concatenate a " .. type(a) .. " value", 2)
  end,
})

G.__join = host.wrap({
  __metatable = false,
  __shl = function(_, b)
    right = b
    return awaits_left
  end,
})

-- __float ^ v is v, but never an integer. That operator ranks above all others.
G.__float = host.wrap({
  __metatable = false,
  __pow = function(_, v)
    if type(v) == "number" then return v * 1.0 end
    return v
  end,
})

-- Lua 5.4 would take "7" for an integer, which wraps around.
for event, operate in pairs({
  __add = function(a, b) return a + b end,
  __sub = function(a, b) return a - b end,
  __mul = function(a, b) return a * b end,
  __div = function(a, b) return a / b end,
  __mod = function(a, b) return a % b end,
  __pow = function(a, b) return a ^ b end,
  __unm = function(a) return -a end,
}) do
  metatable("")[event] = function(a, b)
    local x, y = float(a), float(b)
    if x and y then return operate(x, y) end
    if x then a = b end
    error("attempt to perform arithmetic on a " .. type(a) .. " value", 2)
  end
end

local S = {}
G.string, metatable("").__index, metatable("").__metatable = S, S, false

for _, name in ipairs({ "len", "lower", "upper", "reverse", "rep", "sub", "byte" }) do
  local f = string[name]
  S[name] = function(s, i, j) return f(text(s), integer(i), name ~= "rep" and integer(j) or nil) end
end

function S.char(...)
  local codes = { ... }
  for i = 1, #codes do codes[i] = integer(codes[i]) end
  return string.char(unpack(codes))
end

local escapes = { ['"'] = '\\"', ["\\"] = "\\\\", ["\n"] = "\\\n", ["\r"] = "\\r", ["\0"] = "\\000" }

local conversions = { s = text, q = text, c = integer, d = integer, i = integer, o = integer, u = integer, x = integer, X = integer }

function S.format(layout, ...)
  local values, n = { ... }, 0
  layout = c_gsub(text(layout), "(%%[-+ #%d.]*)(.?)", function(flags, letter)
    if letter == "%" then return end
    n = n + 1
    local convert = conversions[letter]
    if convert == text and type(text(values[n])) ~= "string" then
      error("bad argument #" .. n + 1 .. " to 'format' (string expected, got " .. type(values[n]) .. ")", 4)
    end
    if convert then values[n] = convert(values[n]) end
    if letter == "q" then
      values[n] = '"' .. c_gsub(values[n], '["\\\n\r\0]', escapes) .. '"'
      return "%s"
    end
    if letter == "u" then return flags .. "d" end
  end)
  return format(layout, unpack(values, 1, n))
end

local former_classes = { z = "\0", Z = "[^\0]", g = "g", G = "G" }

local function pattern(p) return (c_gsub(text(p), "%%(.)", former_classes)) end

-- start keeps a position from lying behind the end of a string.
local function start(s, i) return i and math.min(integer(i), string.len(text(s)) + 1) end

function S.find(s, p, i, plain) return find(text(s), plain and text(p) or pattern(p), start(s, i), plain) end

function S.match(s, p, i) return match(text(s), pattern(p), start(s, i)) end

function S.gmatch(s, p) return gmatch(text(s), pattern(p)) end

S.gfind = S.gmatch

function S.gsub(s, p, by, most)
  local replace
  if type(by) == "function" then
    function replace(...) return text((by(...))) end
  elseif type(by) == "table" then
    function replace(key) return text(by[key]) end
  else -- a needless % is dropped
    replace = c_gsub(text(by), "%%(.)", function(c) return not c_find(c, "[%d%%]") and c end)
  end
  return gsub(text(s), pattern(p), replace, integer(most))
end

local T = { sort = table.sort }
G.table = T

function T.getn(t) return rawlen(t) end

function T.maxn(t)
  local most = 0
  for key in next, t do
    if type(key) == "number" and key > most then most = key end
  end
  return most
end

function T.concat(t, separator, first, last)
  local parts = {}
  first, last = integer(first or 1), integer(last or #t)
  for i = first, last do
    local part = text(t[i])
    if type(part) ~= "string" then error(format("invalid value (%s) at index %d in table for 'concat'", type(part), i), 2) end
    parts[i - first + 1] = part
  end
  return concat(parts, text(separator))
end

function T.insert(t, ...)
  local count, at, value = select("#", ...), ...
  if type(t) ~= "table" then error("bad argument #1 to 'insert' (table expected, got " .. type(t) .. ")", 2) end
  if count == 1 then
    t[#t + 1] = at
  elseif count == 2 then
    at = integer(at)
    for i = #t, at, -1 do t[i + 1] = t[i] end
    t[at] = value
  else
    error("wrong number of arguments to 'insert'", 2)
  end
end

function T.remove(t, at)
  at = integer(at or #t)
  if at >= 1 and at <= #t then return table.remove(t, at) end
end

local function each(iterate)
  return function(t, f)
    for key, value in iterate(t) do
      local result = f(key, value)
      if result ~= nil then return result end
    end
  end
end

T.foreach, T.foreachi = each(pairs), each(G.ipairs)

local M = { huge = math.huge, pi = math.pi, atan2 = math.atan }
G.math = M

for _, name in ipairs({ "acos", "asin", "cos", "deg", "exp", "rad", "sin", "sqrt", "tan" }) do M[name] = math[name] end

-- checked converts an argument of a function whose caller is to blame.
local function checked(v, position, name)
  return float(v) or error(format("bad argument #%d to '%s' (number expected, got %s)", position, name, type(v)), 3)
end

host.checked = checked

for _, name in ipairs({ "abs", "atan", "ceil", "floor", "log" }) do
  local f = math[name]
  M[name] = function(x) return f(checked(x, 1, name)) * 1.0 end
end

for _, name in ipairs({ "max", "min" }) do
  local f = math[name]
  M[name] = function(first, ...)
    local best, others = checked(first, 1, name), { ... }
    for i = 1, select("#", ...) do best = f(best, checked(others[i], i + 1, name)) end
    return best
  end
end

function M.fmod(a, b) return math.fmod(checked(a, 1, "fmod"), checked(b, 2, "fmod")) end
function M.pow(a, b) return checked(a, 1, "pow") ^ checked(b, 2, "pow") end
function M.modf(x) return math.modf(checked(x, 1, "modf")) end
function M.log10(x) return math.log(x, 10) end
function M.ldexp(m, e) return m * 2.0 ^ integer(e) end
function M.cosh(x) return (math.exp(x) + math.exp(-x)) / 2 end
function M.sinh(x) return (math.exp(x) - math.exp(-x)) / 2 end
function M.tanh(x) return 1 - 2 / (math.exp(2 * x) + 1) end
M.mod = M.fmod

function M.frexp(x)
  local m, e = checked(x, 1, "frexp"), 0.0
  if m == 0 or m - m ~= 0 then return m, e end
  while math.abs(m) >= 1 do m, e = m / 2, e + 1 end
  while math.abs(m) < 0.5 do m, e = m * 2, e - 1 end
  return m, e
end

-- The generator is POSIX's lrand48, so that a seed gives the numbers that it gives in Redis.
local LARGEST, state = 0x7fffffff, 0

function host.seed(bits) state = bits end

function M.randomseed(seed) state = integer(checked(seed, 1, "randomseed")) << 16 | 0x330e end

function M.random(low, high)
  state = state * 0x5deece66d + 11 & (1 << 48) - 1
  local fraction, last = (state >> 17) % LARGEST / LARGEST, high and 2 or 1
  if low == nil then return fraction end
  if high == nil then low, high = 1, low end
  low, high = integer(checked(low, 1, "random")), integer(checked(high, last, "random"))
  if low > high then error("bad argument #" .. last .. " to 'random' (interval is empty)", 2) end
  return fraction * (high + 1.0 - low) // 1 + low
end
