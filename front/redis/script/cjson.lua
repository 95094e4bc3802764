-- The library cjson, with the settings that Redis begins with.
local host = ...
local c_find, c_gsub, text = host.find, host.gsub, host.text
local byte, format, sub, concat, type = string.byte, string.format, string.sub, table.concat, type

local MAX_DEPTH = 1000
local null = host.wrap({ __metatable = false, __tostring = function() return "userdata: (nil)" end })
local cjson = { null = null }
host.globals.cjson = cjson

local escapes = { ['"'] = '\\"', ["\\"] = "\\\\", ["/"] = "\\/", ["\b"] = "\\b", ["\f"] = "\\f", ["\n"] = "\\n", ["\r"] = "\\r", ["\t"] = "\\t" }

local function escape(c) return escapes[c] or format("\\u%04x", byte(c)) end

local function quote(s) return '"' .. c_gsub(s, '[\0-\31"\\/\127]', escape) .. '"' end

local function cannot(v, why) error("Cannot serialise " .. type(v) .. ": " .. why, 0) end

local encode

local function encode_table(t, depth)
  if depth > MAX_DEPTH then error("Cannot serialise, excessive nesting (" .. depth .. ")", 0) end
  local parts, count, last = {}, host.extent(t)
  if last and last > 0 then
    if last > 10 and last > 2 * count then cannot(t, "excessively sparse array") end
    for i = 1, last do parts[i] = encode(rawget(t, i), depth) end
    return "[" .. concat(parts, ",") .. "]"
  end
  for i, key in ipairs(host.sorted_keys(t)) do
    if type(text(key)) ~= "string" then cannot(key, "table key must be a number or string") end
    parts[i] = quote(text(key)) .. ":" .. encode(t[key], depth)
  end
  return "{" .. concat(parts, ",") .. "}"
end

function encode(v, depth)
  local kind = type(v)
  if kind == "string" then return quote(v) end
  if kind == "number" then return v - v == 0 and text(v) or cannot(v, "must not be NaN or Inf") end
  if kind == "table" then return encode_table(v, depth + 1) end
  if kind == "boolean" then return tostring(v) end
  return (v == nil or v == null) and "null" or cannot(v, "type not supported")
end

function cjson.encode(...)
  if select("#", ...) ~= 1 then error("bad argument #1 to 'encode' (expected 1 argument)", 2) end
  return encode((...), 0)
end

-- Each function that reads takes the document and a position, and returns a value and the position after it.

-- peek returns the next character that is not white space, and its position.
local function peek(s, at)
  local _, last = c_find(s, "^[ \t\r\n]*", at)
  return sub(s, last + 1, last + 1), last + 1
end

local tokens = {
  [""] = "T_END", ["{"] = "T_OBJ_BEGIN", ["}"] = "T_OBJ_END", ["["] = "T_ARR_BEGIN", ["]"] = "T_ARR_END",
  [":"] = "T_COLON", [","] = "T_COMMA", ['"'] = "T_STRING",
}

local function unexpected(wanted, s, at, found)
  found = found or tokens[sub(s, at, at)] or c_find(s, "^%-?%d", at) and "T_NUMBER" or "invalid token"
  error(format("Expected %s but found %s at character %d", wanted, found, at), 0)
end

local unescapes = { ['"'] = '"', ["\\"] = "\\", ["/"] = "/", b = "\b", f = "\f", n = "\n", r = "\r", t = "\t" }

local function code_unit(s, at)
  local _, _, digits = c_find(s, "^\\u(%x%x%x%x)", at)
  return digits and tonumber(digits, 16) or -1
end

local function read_escape(s, at)
  local letter = sub(s, at + 1, at + 1)
  if letter ~= "u" then return unescapes[letter] or unexpected("value", s, at, "invalid escape code"), at + 2 end
  local high, low = code_unit(s, at), code_unit(s, at + 6)
  if high >> 10 == 0xd800 >> 10 and low >> 10 == 0xdc00 >> 10 then
    return utf8.char(0x10000 + ((high & 0x3ff) << 10 | low & 0x3ff)), at + 12
  end
  if high < 0 or high >> 11 == 0xd800 >> 11 then unexpected("value", s, at, "invalid unicode escape code") end
  return utf8.char(high), at + 6
end

local function read_string(s, at)
  local parts = {}
  at = at + 1
  while true do
    local stop = c_find(s, '["\\]', at) or unexpected("value", s, #s + 1, "unexpected end of string")
    parts[#parts + 1] = sub(s, at, stop - 1)
    if sub(s, stop, stop) == '"' then return concat(parts), stop + 1 end
    parts[#parts + 1], at = read_escape(s, stop)
  end
end

local read

local function read_key(s, from)
  local c, at = peek(s, from)
  if c ~= '"' then unexpected("object key string", s, at) end
  local key, after = read_string(s, at)
  c, at = peek(s, after)
  if c ~= ":" then unexpected("colon", s, at) end
  return key, at + 1
end

local function read_table(s, from, object, depth)
  if depth > MAX_DEPTH then error(format("Found too many nested data structures (%d) at character %d", depth, from), 0) end
  local t, close, c, at = {}, object and "}" or "]", peek(s, from + 1)
  if c == close then return t, at + 1 end
  repeat
    local key = #t + 1
    if object then key, at = read_key(s, at) end
    t[key], at = read(s, at, depth)
    c, at = peek(s, at)
    if c ~= "," and c ~= close then unexpected(object and "comma or object end" or "comma or array end", s, at) end
    at = at + 1
  until c == close
  return t, at
end

local words = { ["true"] = true, ["false"] = false, null = null }

function read(s, from, depth)
  local c, at = peek(s, from)
  if c == '"' then return read_string(s, at) end
  if c == "{" or c == "[" then return read_table(s, at, c == "{", depth + 1) end
  local _, last, word = c_find(s, "^([%w.+-]*)", at)
  local value = words[word]
  if value == nil then value = c ~= "." and host.float(word) or unexpected("value", s, at) end
  return value, last + 1
end

function cjson.decode(s)
  s = text(s)
  if type(s) ~= "string" then error("bad argument #1 to 'decode' (string expected, got " .. type(s) .. ")", 2) end
  local value, after = read(s, 1, 0)
  local c, at = peek(s, after)
  if c ~= "" then unexpected("the end", s, at) end
  return value
end
