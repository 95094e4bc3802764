-- The types bytes and geojson. Both hide a string, data, and its particle type.
local host = ...
local BLOB <const>, GEOJSON <const> = 4, 23
local Bytes, blob, Geo

Geo = host.class("geojson", function(text) return host.wrap(Geo, { particle = GEOJSON, data = text:sub(1) }) end)
function Geo.__tostring(g) return host.unwrap(g).data end

local function new(data) return host.wrap(Bytes, { particle = BLOB, data = data }) end

Bytes, blob = host.class("bytes", function() return new("") end) -- the argument is a capacity
local bytes = bytes

function bytes.size(b) return #blob(b).data end
function bytes.get_type(b) return blob(b).particle end
function bytes.get_string(b, at, n) return blob(b).data:sub(at, at + n - 1) end
function bytes.get_bytes(b, at, n) return new(bytes.get_string(b, at, n)) end

function bytes.set_type(b, particle)
  blob(b).particle = particle
  return true
end

function bytes.set_size(b, n)
  blob(b).data = blob(b).data:sub(1, n) .. ("\0"):rep(n - #b)
  return true
end

-- put overwrites from a position on. A gap before it is filled with zeros.
local function put(b, at, text)
  if at < 1 then return false end
  local data = blob(b).data
  blob(b).data = data:sub(1, at - 1) .. ("\0"):rep(at - 1 - #data) .. text .. data:sub(at + #text)
  return true
end

local function setters(name, set)
  bytes["set_" .. name] = set
  bytes["append_" .. name] = function(b, ...) return set(b, #b + 1, ...) end
end

setters("string", put)
setters("bytes", function(b, at, from, n) return put(b, at, blob(from).data:sub(1, n)) end)

local function integers(name, order, size)
  local unsigned = order .. "I" .. size
  setters(name, function(b, at, n) return put(b, at, unsigned:pack(n & (1 << 8 * size) - 1)) end)
  bytes["get_" .. name] = function(b, at)
    if at >= 1 and at + size - 1 <= #b then return ((size == 1 and unsigned or unsigned:lower()):unpack(blob(b).data, at)) end
  end
end

integers("byte", ">", 1)
for name, size in pairs { int16 = 2, int32 = 4, int64 = 8 } do
  integers(name, ">", size)
  integers(name .. "_be", ">", size)
  integers(name .. "_le", "<", size)
end

-- Integers of variable length have seven bits in a byte, the lowest first. Their size is returned.
setters("var_int", function(b, at, n)
  local text = ""
  while n >> 7 ~= 0 do text, n = text .. string.char(n & 0x7f | 0x80), n >> 7 end
  return put(b, at, text .. string.char(n)) and #text + 1 or 0
end)

function bytes.get_var_int(b, at)
  local n, size = 0, 0
  repeat
    local c = b[at + size] or 0
    n, size = n | (c & 0x7f) << 7 * size, size + 1
  until c < 0x80
  return n, size
end

function Bytes.__tostring(b)
  local texts = {}
  for i = 1, #b do texts[i] = ("%02X"):format(b[i]) end
  return table.concat(texts, " ")
end

Bytes.__len, Bytes.__index, Bytes.__newindex, bytes.tostring = bytes.size, bytes.get_byte, bytes.set_byte, Bytes.__tostring
host.Bytes, host.Geo = Bytes, Geo
