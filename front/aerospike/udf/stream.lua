-- Aggregation. The function describes a pipeline; a server runs it up to and including the first
-- reduce, and the client runs it from that reduce on, over the results of all servers.
--
-- A stage has take, which returns what it passes on for a value, or nil; and total, which is passed
-- on at the end.
local host = ...
local stream, stages, reduced, output = {}, {}, false, {}

local function add(take, total)
  if not reduced then stages[#stages + 1] = { take = take, total = total } end
  return stream
end

function stream:map(f) return add(function(_, v) return f(v) end) end

function stream:filter(f)
  return add(function(_, v)
    if f(v) then return v end
  end)
end

function stream:aggregate(initial, f)
  return add(function(stage, v) stage.total = f(stage.total, v) end, initial)
end

function stream:reduce(f)
  add(function(stage, v)
    if stage.total == nil then stage.total = v else stage.total = f(stage.total, v) end
  end)
  reduced = true
  return stream
end

function stream:groupby(key_of)
  local function group(groups, v)
    local key = key_of(v)
    groups[key] = groups[key] or list()
    list.append(groups[key], v)
    return groups
  end
  return self:aggregate(map(), group):reduce(function(a, b) return map.merge(a, b, list.merge) end)
end

local function push(first, v)
  for i = first, #stages do
    if v == nil then return end
    v = stages[i]:take(v)
  end
  if v ~= nil then output[#output + 1] = string.pack(">s4", host.encode(v)) end
end

local function drain()
  local all = table.concat(output)
  output = {}
  return all
end

function host.begin()
  if host.invoke(stream) ~= stream then error("the function of an aggregation must return its stream", 0) end
  return reduced and "reduces" or ""
end

function host.feed(input)
  push(1, (host.read_record(input, 1)))
  return drain()
end

function host.finish()
  for i, stage in ipairs(stages) do push(i + 1, stage.total) end
  return drain()
end

-- For reduce.
function math.sum(a, b) return a + b end
function math.product(a, b) return a * b end
