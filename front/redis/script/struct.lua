-- The library struct, which packs values like the fields of a C struct.
local host = ...
local pack, unpack, rep, sub = string.pack, string.unpack, string.rep, string.sub
local struct = {}
host.globals.struct = struct

local sizes = { b = 1, B = 1, h = 2, H = 2, i = 4, I = 4, l = 8, L = 8, T = 8, f = 4, d = 8, x = 1, c = 1, s = 0 }

-- each_item calls visit with the letter, the size, the alignment and the byte order of each item of a layout.
local function each_item(layout, visit)
  local order, most, at = "<", 1, 1
  while at <= #layout do
    local _, last, letter, digits = host.find(layout, "^(.)(%d*)", at)
    local number = tonumber(digits)
    if letter == "<" or letter == ">" then
      order = letter
    elseif letter == "!" then
      most = number or 8
    elseif sizes[letter] and (not number or letter == "c" or (letter == "i" or letter == "I") and number >= 1 and number <= 8) then
      local size = number or sizes[letter]
      visit(letter, size, letter == "c" and 1 or math.max(math.min(size, most), 1), order)
    elseif letter ~= " " then
      error("invalid format option '" .. letter .. digits .. "'", 3)
    end
    at = last + 1
  end
end

local function packed(letter, size, order, value)
  if letter == "s" or letter == "c" then
    value = host.text(value)
    if letter == "s" then return value .. "\0" end
    if #value < size then error("bad argument to 'pack' (string too short)", 0) end
    return size == 0 and value or sub(value, 1, size)
  end
  value = host.checked(value, 2, "pack")
  if letter == "f" or letter == "d" then return pack(order .. letter, value) end
  local bytes = pack(order .. "i8", host.integer(value >= 0x1p63 and value - 0x1p64 or value))
  return order == "<" and sub(bytes, 1, size) or sub(bytes, -size)
end

function struct.pack(layout, ...)
  local values, n, parts, length = { ... }, 0, {}, 0
  each_item(layout, function(letter, size, alignment, order)
    if letter ~= "x" then n = n + 1 end
    parts[#parts + 1] = rep("\0", -length % alignment) .. (letter == "x" and "\0" or packed(letter, size, order, values[n]))
    length = length + #parts[#parts]
  end)
  return table.concat(parts)
end

local function unpacked(letter, size, order, data, at)
  if letter == "s" then return unpack("z", data, at) end
  if letter == "c" then return sub(data, at, at + size - 1), at + size end
  if letter == "f" or letter == "d" then return unpack(order .. letter, data, at) end
  local signed = letter == string.lower(letter)
  local n = unpack(order .. (signed and "i" or "I") .. size, data, at)
  return n + (n < 0 and not signed and 0x1p64 or 0.0), at + size
end

function struct.unpack(layout, data, at)
  local values = {}
  data, at = host.text(data), host.integer(at or 1)
  if at < 1 then error("bad argument #3 to 'unpack' (offset must be 1 or greater)", 2) end
  each_item(layout, function(letter, size, alignment, order)
    at = at + (1 - at) % alignment
    if letter == "c" and size == 0 then
      size = host.integer(host.float(table.remove(values)) or error("format 'c0' needs a previous size", 0))
    end
    if size < 0 or size > #data - at + 1 then error("bad argument #2 to 'unpack' (data string too short)", 0) end
    if letter == "x" then at = at + 1 else values[#values + 1], at = unpacked(letter, size, order, data, at) end
  end)
  values[#values + 1] = at
  return table.unpack(values)
end

function struct.size(layout)
  local length = 0
  each_item(layout, function(letter, size, alignment)
    if size == 0 then error("bad argument #1 to 'size' (option '" .. letter .. "' has no fixed size)", 0) end
    length = length + -length % alignment + size
  end)
  return length
end
