-- What cmsgpack.lua wants to know of a table.
local host = ...

-- host.extent returns the number of entries of a table, and the highest key if all are positive integers.
function host.extent(t)
  local count, last = 0, 0
  for key in next, t do
    count = count + 1
    if key == count and last == count - 1 then -- the usual case of an array
      last = count
    else
      last = last and math.type(key) == "integer" and key > 0 and (key > last and key or last)
    end
  end
  return count, last
end

local function before(a, b)
  local kind = type(a)
  if kind ~= type(b) then return kind < type(b) end
  return (kind == "string" or kind == "number") and a < b
end

-- host.sorted_keys makes equal tables encode alike. The order of next differs between interpreters.
function host.sorted_keys(t)
  local keys = {}
  for key in next, t do keys[#keys + 1] = key end
  table.sort(keys, before)
  return keys
end
