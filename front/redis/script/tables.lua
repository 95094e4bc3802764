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

-- host.sorted_keys makes equal tables encode alike. The order of next differs between interpreters. Each type is sorted
-- separately, because table.sort then needs no comparison in Lua, whose calls would count as steps of the script.
function host.sorted_keys(t)
  local keys, numbers, strings, others = {}, {}, {}, {}
  if rawget(t, false) ~= nil then keys[1] = false end
  if rawget(t, true) ~= nil then keys[#keys + 1] = true end
  for key in next, t do
    local kind = type(key)
    local list = kind == "string" and strings or kind == "number" and numbers or kind ~= "boolean" and others
    if list then list[#list + 1] = key end
  end
  table.sort(numbers)
  table.sort(strings)
  for _, list in ipairs({ numbers, strings, others }) do table.move(list, 1, #list, #keys + 1, keys) end
  return keys
end
