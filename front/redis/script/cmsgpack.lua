-- The library cmsgpack, for MessagePack.
local host = ...
local pack, unpack, char, type = string.pack, string.unpack, string.char, type
local byte, tointeger = string.byte, math.tointeger

local MAX_DEPTH = 16 -- deeper tables are packed as nil
local cmsgpack = {}
host.globals.cmsgpack = cmsgpack

local function pack_number(x)
  local n = tointeger(x)
  if not n then return unpack("f", pack("f", x)) == x and pack(">Bf", 0xca, x) or pack(">Bd", 0xcb, x) end
  if n >= 0 then
    if n < 1 << 7 then return char(n) end
    if n < 1 << 8 then return char(0xcc, n) end
    if n < 1 << 16 then return pack(">BI2", 0xcd, n) end
    return n < 1 << 32 and pack(">BI4", 0xce, n) or pack(">BI8", 0xcf, n)
  end
  if n >= -32 then return char(n & 0xff) end
  if n >= -(1 << 7) then return char(0xd0, n & 0xff) end
  if n >= -(1 << 15) then return pack(">Bi2", 0xd1, n) end
  return n >= -(1 << 31) and pack(">Bi4", 0xd2, n) or pack(">Bi8", 0xd3, n)
end

-- header begins a string, an array or a map, whose forms begin with these bytes.
local function header(n, short, most, long)
  if n <= most then return char(short + n) end
  return n < 1 << 16 and pack(">BI2", long, n) or pack(">BI4", long + 1, n)
end

-- write stores the pieces of v in out, from the position at on. It returns the next free position.
local function write(out, at, v, depth)
  local kind = type(v)
  if kind == "number" then
    out[at] = pack_number(v)
  elseif kind == "string" then
    out[at] = (#v > 31 and #v < 256 and char(0xd9, #v) or header(#v, 0xa0, 31, 0xda)) .. v
  elseif kind == "boolean" then
    out[at] = v and "\xc3" or "\xc2"
  elseif kind ~= "table" or depth == MAX_DEPTH then
    out[at] = "\xc0"
  else
    local count, last = host.extent(v)
    out[at] = last == count and header(count, 0x90, 15, 0xdc) or header(count, 0x80, 15, 0xde)
    at, depth = at + 1, depth + 1
    if last == count then
      for i = 1, count do at = write(out, at, v[i], depth) end
    else
      for _, key in ipairs(host.sorted_keys(v)) do at = write(out, write(out, at, key, depth), v[key], depth) end
    end
    return at
  end
  return at + 1
end

function cmsgpack.pack(...)
  local out, values, count = {}, { ... }, select("#", ...)
  if count == 0 then error("bad argument #0 to 'pack' (MessagePack pack needs input.)", 2) end
  for i = 1, count do write(out, #out + 1, values[i], 0) end
  return table.concat(out)
end

-- Each function that reads returns a value and the position after it.

local function take(layout, data, at)
  local ok, value, after = pcall(unpack, layout, data, at)
  if not ok then error("Missing bytes in input.", 0) end
  return value, after
end

local layouts = {
  [0xca] = ">f", [0xcb] = ">d", [0xcc] = ">I1", [0xcd] = ">I2", [0xce] = ">I4", [0xcf] = ">I8", [0xd0] = ">i1", [0xd1] = ">i2",
  [0xd2] = ">i4", [0xd3] = ">i8", [0xd9] = ">s1", [0xda] = ">s2", [0xdb] = ">s4", [0xdc] = ">I2", [0xdd] = ">I4", [0xde] = ">I2", [0xdf] = ">I4",
}

local read

local function read_table(data, at, count, map)
  local t = {}
  for key = 1, count do
    if map then key, at = read(data, at) end
    t[key], at = read(data, at)
  end
  return t, at
end

function read(data, from)
  local first, at = byte(data, from), from + 1
  if not first then error("Missing bytes in input.", 0) end
  if first < 0x80 then return first + 0.0, at end
  if first >= 0xe0 then return first - 256.0, at end
  if first < 0xa0 then return read_table(data, at, first & 15, first < 0x90) end
  if first < 0xc0 then return take("c" .. (first & 31), data, at) end
  if first == 0xc0 then return nil, at end
  if first == 0xc2 or first == 0xc3 then return first == 0xc3, at end
  local value, after = take(layouts[first] or error("Bad data format in input.", 0), data, at)
  if first >= 0xdc then return read_table(data, after, value, first >= 0xde) end
  if first >= 0xd9 then return value, after end
  return value * 1.0 + (first == 0xcf and value < 0 and 0x1p64 or -0.0), after
end

-- unpack_limit returns the offset of what is left, or -1, and then the values.
function cmsgpack.unpack_limit(data, most, offset)
  local values, count, at = {}, 0, host.integer(offset or 0) + 1
  data, most = host.text(data), host.integer(most)
  if type(data) ~= "string" then error("bad argument #1 to 'unpack' (string expected, got " .. type(data) .. ")", 0) end
  if at < 1 or at > #data + 1 or most < 0 then error("Invalid request to unpack with offset " .. at - 1 .. " and limit " .. most, 0) end
  while at <= #data and count < most do
    count = count + 1
    values[count], at = read(data, at)
  end
  return at > #data and -1 or at - 1, table.unpack(values, 1, count)
end

function cmsgpack.unpack_one(data, offset) return cmsgpack.unpack_limit(data, 1, offset) end

function cmsgpack.unpack(data) return select(2, cmsgpack.unpack_limit(data, 1 << 32)) end
