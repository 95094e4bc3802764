-- Values cross between Go and Lua as MessagePack with Aerospike's additions, see kv/bins. Go checks
-- them both ways.
local host = ...
local wrap, unwrap, metatable, List, Map, map = host.wrap, host.unwrap, host.metatable, host.List, host.Map, map
local byte, char, sub, pack, unpack = string.byte, string.char, string.sub, string.pack, string.unpack
local STRING <const>, GEOJSON <const>, EXTENSION <const>, MARKER <const>, MAX_DEPTH <const> = 3, 23, 0xc7, 0xd4, 64

local decode

local function decode_text(s, i, n)
  local particle, data = byte(s, i), sub(s, i + 1, i + n - 1)
  if particle == STRING then return data, i + n end
  return wrap(particle == GEOJSON and host.Geo or host.Bytes, { particle = particle, data = data }), i + n
end

-- Lists and maps keep the element that tells their order, so that they are stored with it again.
local function decode_list(s, i, n)
  local e = { n = n }
  if n > 0 and byte(s, i) == EXTENSION then e.order, e.n, i = sub(s, i, i + 2), n - 1, i + 3 end
  for at = 1, e.n do e[at], i = decode(s, i) end
  return wrap(List, e), i
end

local function decode_map(s, i, n)
  local m, key = map(), nil
  if n > 0 and byte(s, i) == EXTENSION then unwrap(m).order, n, i = sub(s, i, i + 3), n - 1, i + 4 end
  for _ = 1, n do
    key, i = decode(s, i)
    m[key], i = decode(s, i)
  end
  return m, i
end

-- The number that follows a first byte: a value, or a length.
local formats = {
  [0xc4] = "B", [0xc5] = ">I2", [0xc6] = ">I4", [0xca] = ">f", [0xcb] = ">d",
  [0xcc] = "B", [0xcd] = ">I2", [0xce] = ">I4", [0xcf] = ">i8", [0xd0] = "b", [0xd1] = ">i2", [0xd2] = ">i4", [0xd3] = ">i8",
  [0xd9] = "B", [0xda] = ">I2", [0xdb] = ">I4", [0xdc] = ">I2", [0xdd] = ">I4", [0xde] = ">I2", [0xdf] = ">I4",
}

-- decode returns the value at i, and the position after it.
function decode(s, i)
  local c = byte(s, i)
  if c < 0x80 then return c, i + 1 end
  if c < 0x90 then return decode_map(s, i + 1, c & 0x0f) end
  if c < 0xa0 then return decode_list(s, i + 1, c & 0x0f) end
  if c < 0xc0 then return decode_text(s, i + 1, c & 0x1f) end
  if c == 0xc0 then return nil, i + 1 end
  if c <= 0xc3 then return c == 0xc3, i + 1 end
  if c == MARKER then return nil, i + 3 end -- wildcard or infinity, which only arguments can have
  if c >= 0xe0 then return c - 0x100, i + 1 end
  local n, after = unpack(formats[c], s, i + 1)
  if c >= 0xca and c <= 0xd3 then return n, after end
  return (c >= 0xde and decode_map or c >= 0xdc and decode_list or decode_text)(s, after, n)
end

local function tagged(c, n) return char(c) .. pack(formats[c], n) end

local function integer(n)
  if n >= -32 and n < 0x80 then return char(n & 0xff) end
  if n > 0 then return tagged(n <= 0xff and 0xcc or n <= 0xffff and 0xcd or n <= 0xffffffff and 0xce or 0xcf, n) end
  return tagged(n >= -0x80 and 0xd0 or n >= -0x8000 and 0xd1 or n >= -0x80000000 and 0xd2 or 0xd3, n)
end

local function text(particle, data)
  local n = #data + 1
  return (n < 0x20 and char(0xa0 | n) or tagged(n <= 0xff and 0xd9 or n <= 0xffff and 0xda or 0xdb, n)) .. char(particle) .. data
end

local function head(e, short, long)
  local n = e.order and e.n + 1 or e.n
  return (n < 0x10 and char(short | n) or tagged(n <= 0xffff and long or long + 1, n)) .. (e.order or "")
end

local function encode(v, depth)
  local kind = type(v)
  if kind == "number" then return math.type(v) == "integer" and integer(v) or tagged(0xcb, v) end
  if kind == "string" then return text(STRING, v) end
  if kind == "boolean" then return v and "\xc3" or "\xc2" end
  if kind == "table" then return encode(#v > 0 and list(v) or map(v), depth) end
  local class, e, parts = metatable(v), unwrap(v), {}
  if v == nil then return "\xc0" end
  if class == host.Bytes or class == host.Geo then return text(e.particle, e.data) end
  if class == host.Record then return encode(map(v), depth) end
  if depth >= MAX_DEPTH then error("lists and maps are nested too deeply, or in themselves", 0) end
  if class == List then
    for i = 1, e.n do parts[i] = encode(e[i], depth + 1) end
    return head(e, 0x90, 0xdc) .. table.concat(parts)
  elseif class == Map then
    for at, key in next, e.keys do parts[#parts + 1] = encode(key, depth + 1) .. encode(e.values[at], depth + 1) end
    return head(e, 0x80, 0xde) .. table.concat(parts)
  end
  error("a " .. kind .. " cannot be stored or returned", 0)
end

function host.decode(s) return (decode(s, 1)) end
function host.encode(v) return encode(v, 0) end

local function nbytes(class)
  return function(v) return metatable(v) == class and #encode(v, 0) or error(class.__name .. " expected, got " .. type(v), 2) end
end
list.nbytes, map.nbytes = nbytes(List), nbytes(Map)
