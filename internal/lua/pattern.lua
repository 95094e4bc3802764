-- string.find, match, gmatch and gsub as section 6.4.1 of the manual has them. Matching can take
-- exponential time, so it is done here, where steps are counted. The C library is only asked
-- whether one character is in one class.
local host = ...
local search, c_find, sub, byte, char = host.search, string.find, string.sub, string.byte, string.char
local concat, unpack, type = table.concat, table.unpack, type

local function accepts(item, code)
  local known = item[code]
  if known == nil and code then
    known = c_find(char(code), item.class) ~= nil
    item[code] = known
  end
  return known
end

-- read_class returns the class of characters that begins at i, and the position after it.
local function read_class(p, i)
  local c = sub(p, i, i)
  if c == "%" then
    if i == #p then error("malformed pattern (ends with '%')", 0) end
    return sub(p, i, i + 1), i + 2
  elseif c ~= "[" then
    return (c == "^" or c == "$") and "%" .. c or c, i + 1
  end
  local last = sub(p, i + 1, i + 1) == "^" and i + 2 or i + 1
  repeat
    if last > #p then error("malformed pattern (missing ']')", 0) end
    last = last + (sub(p, last, last) == "%" and 2 or 1)
  until sub(p, last, last) == "]"
  return sub(p, i, last), last + 1
end

-- A pattern is a chain of items. item:match(s, i, captures) returns the position after the match
-- of the rest of the chain, or a false value. captures[-n] is where capture n begins.
local function rest(item, s, i, captures) return item.next:match(s, i, captures) end

local function done(_, _, i) return i end

local function at_end(_, s, i) return i == #s + 1 and i end

local function greedy(item, s, i, captures)
  local n = 0
  while n ~= item.most and accepts(item, byte(s, i + n)) do n = n + 1 end
  for taken = n, item.least, -1 do
    local after = item.next:match(s, i + taken, captures)
    if after then return after end
  end
end

local function frontier(item, s, i, captures)
  return not accepts(item, byte(s, i - 1) or 0) and accepts(item, byte(s, i) or 0) and rest(item, s, i, captures)
end

local function balanced(item, s, i, captures)
  if byte(s, i) ~= item.open then return end
  local depth = 1
  for at = i + 1, #s do
    local c = byte(s, at)
    depth = depth + (c == item.close and -1 or c == item.open and 1 or 0)
    if depth == 0 then return rest(item, s, at + 1, captures) end
  end
end

local function mark(item, s, i, captures)
  captures[item.slot] = i
  return rest(item, s, i, captures)
end

-- may_begin is false if no match of a chain begins with a certain character.
local function may_begin(item, code)
  if item.match == mark then return may_begin(item.next, code) end
  if item.match ~= greedy then return item.match ~= at_end end
  return accepts(item, code) or item.least == 0 and may_begin(item.next, code)
end

-- item.passes has the characters that it takes without trying the rest of the chain.
local function lazy(item, s, i, captures)
  local passes = item.passes
  for at = i, #s do
    local code = byte(s, at)
    if not passes[code] then
      local after = item.next:match(s, at, captures)
      if after or not accepts(item, code) then return after end
      if passes[code] == nil then passes[code] = not may_begin(item.next, code) end
    end
  end
  return rest(item, s, #s + 1, captures)
end

local function captured(s, captures, n)
  return captures[n] and sub(s, captures[-n], captures[n] - 1) or captures[-n]
end

local function again(item, s, i, captures)
  local text = captured(s, captures, item.slot)
  return type(text) == "string" and sub(s, i, i + #text - 1) == text and rest(item, s, i + #text, captures)
end

local function read_repetition(p, i)
  local class, after = read_class(p, i)
  local c = sub(p, after, after)
  if c == "-" then return { match = lazy, class = class, passes = {} }, after + 1 end
  if c ~= "*" and c ~= "+" and c ~= "?" then return { match = greedy, class = class, least = 1, most = 1 }, after end
  return { match = greedy, class = class, least = c == "+" and 1 or 0, most = c == "?" and 1 }, after + 1
end

local function read_item(pattern, p, i)
  local c, two, open = sub(p, i, i), sub(p, i, i + 1), pattern.open
  if c == "(" then
    pattern.count = pattern.count + 1
    if two ~= "()" then open[#open + 1] = pattern.count end
    return { match = mark, slot = -pattern.count }, two == "()" and i + 2 or i + 1
  elseif c == ")" then
    local slot = open[#open] or error("invalid pattern capture", 0)
    open[#open] = nil
    return { match = mark, slot = slot }, i + 1
  elseif two == "$" then
    return { match = at_end }, i + 1
  elseif two == "%b" then
    if i + 3 > #p then error("malformed pattern (missing arguments to '%b')", 0) end
    return { match = balanced, open = byte(p, i + 2), close = byte(p, i + 3) }, i + 4
  elseif two == "%f" then
    if sub(p, i + 2, i + 2) ~= "[" then error("missing '[' after '%f' in pattern", 0) end
    local class, after = read_class(p, i + 2)
    return { match = frontier, class = class }, after
  elseif c_find(two, "^%%%d") then
    local slot = byte(two, 2) - byte("0")
    if slot < 1 or slot > pattern.count then error("invalid capture index " .. two .. " in pattern", 0) end
    return { match = again, slot = slot }, i + 2
  end
  return read_repetition(p, i)
end

local function compile(p, may_anchor)
  local pattern = { count = 0, open = {}, anchored = may_anchor and sub(p, 1, 1) == "^" }
  local last, i = pattern, pattern.anchored and 2 or 1
  while i <= #p do
    last.next, i = read_item(pattern, p, i)
    last = last.next
  end
  if #pattern.open > 0 then error("unfinished capture", 0) end
  last.next = { match = done }
  return pattern
end

-- scan finds the first match from i on that does not end where the previous one has. It returns
-- its first position, the one after it, and its captures, which are the match if there are none.
local function scan(pattern, s, i, previous)
  local captures = {}
  for first = i, #s + 1 do
    local after = pattern.next:match(s, first, captures)
    if after and after ~= previous then
      local values = { sub(s, first, after - 1) }
      for n = 1, pattern.count do values[n] = captured(s, captures, n) end
      return first, after, values
    end
    if pattern.anchored then return end
  end
end

-- barred is where the match after this one may not end. A chunk that sets host.empty_after_match gets
-- the rule of Lua 5.1, by which an empty match may follow one that is not empty.
local function barred(first, after) return (first == after or not host.empty_after_match) and after end

-- integer converts an argument as the C library does: 2.0 and "2" are taken, 1.5 is an error.
local function integer(n) return (n + 0) | 0 end

local function arguments(s, p, i)
  -- Numbers become strings, and all else is refused. A string is not passed to sub, which would copy it.
  if type(s) ~= "string" then s = sub(s, 1) end
  p, i = sub(p, 1), integer(i or 1)
  if i < 0 then i = #s + i + 1 end
  return s, p, i < 1 and 1 or i
end

function string.find(s, p, i, plain)
  s, p, i = arguments(s, p, i)
  if plain or not c_find(p, "[%^$*+?.([%%-]") then
    local first = search(s, p, i)
    if not first then return nil end
    return first, first + #p - 1
  end
  local pattern = compile(p, true)
  local first, after, values = scan(pattern, s, i)
  if not first then return nil end
  return first, after - 1, unpack(values, 1, pattern.count)
end

function string.match(s, p, i)
  s, p, i = arguments(s, p, i)
  local first, _, values = scan(compile(p, true), s, i)
  if not first then return nil end
  return unpack(values)
end

function string.gmatch(s, p, i)
  s, p, i = arguments(s, p, i)
  local pattern, previous = compile(p, false), nil
  return function()
    local first, after, values = scan(pattern, s, i, previous)
    if not first then return nil end
    i, previous = after, barred(first, after)
    return unpack(values)
  end
end

local c_gsub = string.gsub
host.find, host.gsub = c_find, c_gsub

local function replacement(by, whole, values)
  if type(by) == "function" then return by(unpack(values)) or whole end
  if type(by) == "table" then return by[values[1]] or whole end
  return (c_gsub(by, "%%(.?)", function(c)
    return c == "%" and c or c == "0" and whole or values[tonumber(c)] or error("invalid use of '%' in replacement string", 0)
  end))
end

function string.gsub(s, p, by, most)
  s, p = arguments(s, p)
  most = most and integer(most)
  local pattern, parts, count, i, previous = compile(p, true), {}, 0, 1, nil
  while not most or count < most do
    local first, after, values = scan(pattern, s, i, previous)
    if not first then break end
    parts[#parts + 1] = sub(s, i, first - 1)
    parts[#parts + 1] = replacement(by, sub(s, first, after - 1), values)
    count, i, previous = count + 1, after, barred(first, after)
    if pattern.anchored then break end
  end
  return concat(parts) .. sub(s, i), count
end
