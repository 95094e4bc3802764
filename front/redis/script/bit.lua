-- The library bit, whose numbers are signed and have 32 bits.
local host = ...
local bit = {}
host.globals.bit = bit

-- bits rounds to the nearest integer, by a sum so large that it has no fraction.
local function bits(v, position, name)
  return string.unpack("<I4", string.pack("<d", host.checked(v, position, name) + 0x1.8p52))
end

local function signed(n) return (((n & 0xffffffff) ~ 0x80000000) - 0x80000000) * 1.0 end

function bit.tobit(x) return signed(bits(x, 1, "tobit")) end
function bit.bnot(x) return signed(~bits(x, 1, "bnot")) end
function bit.bswap(x) return signed(string.unpack("<I4", string.pack(">I4", (bits(x, 1, "bswap"))))) end

for name, operate in pairs({
  band = function(a, b) return a & b end,
  bor = function(a, b) return a | b end,
  bxor = function(a, b) return a ~ b end,
}) do
  bit[name] = function(first, ...)
    local result, others = bits(first, 1, name), { ... }
    for i = 1, select("#", ...) do result = operate(result, bits(others[i], i + 1, name)) end
    return signed(result)
  end
end

for name, shift in pairs({
  lshift = function(x, n) return x << n end,
  rshift = function(x, n) return x >> n end,
  arshift = function(x, n) return math.tointeger(signed(x)) >> n end,
  rol = function(x, n) return x << n | x >> 32 - n end,
  ror = function(x, n) return x >> n | x << 32 - n end,
}) do
  bit[name] = function(x, n) return signed(shift(bits(x, 1, name), bits(n, 2, name) & 31)) end
end

function bit.tohex(x, digits)
  digits = host.integer(digits or 8)
  local all = string.format(digits < 0 and "%08X" or "%08x", (bits(x, 1, "tohex")))
  return string.sub(all, 9 - math.min(math.abs(digits), 8))
end
