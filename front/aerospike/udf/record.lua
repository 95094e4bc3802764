-- The type record and the table aerospike. The layouts of input and output are in record.go.
--
-- A record hides: stored, its bins as they are encoded; names, their order; values, those that the
-- script has read or set; dirty, the names that it has set since the last update; and changes, what
-- is to be written.
local host = ...
local NIL <const>, MAX_NAME <const> = "\xc0", 15
local Record, state = host.class("record", function() error("a script cannot make a record", 2) end)
local record = record
host.Record = Record

function host.read_record(input, i)
  local r, count = { stored = {}, names = {}, values = {}, dirty = {}, changes = {} }, nil
  r.gen, r.ttl, r.last_update_time, r.size, r.set, r.digest, r.key, count, i = string.unpack(">I2I4i8I4s4s4s4I4", input, i)
  for n = 1, count do
    local name, packed, after = string.unpack(">s4s4", input, i)
    r.names[n], r.stored[name], i = name, packed, after
  end
  r.exists, r.device_size, r.memory_size = count > 0, r.size, 0
  return host.wrap(Record, r), i
end

-- A bin is decoded when it is first read, so a script does not pay for those that it leaves alone.
function Record.__index(rec, name)
  local r = state(rec)
  if r.values[name] == nil and r.stored[name] and not r.dirty[name] then r.values[name] = host.decode(r.stored[name]) end
  return r.values[name]
end

function Record.__newindex(rec, name, value)
  if type(name) ~= "string" or #name > MAX_NAME then error("the name of a bin is a string of at most 15 bytes", 2) end
  local r = state(rec)
  if not r.stored[name] then r.names[#r.names + 1], r.stored[name] = name, NIL end
  r.values[name], r.dirty[name] = value, true
end

function Record.__pairs(rec)
  local all = {}
  for _, name in ipairs(state(rec).names) do all[name] = rec[name] end
  return next, all
end

for _, fact in ipairs { "gen", "ttl", "last_update_time", "size", "device_size", "memory_size" } do
  record[fact] = function(rec) return state(rec)[fact] end
end

function record.key(rec) return host.decode(state(rec).key) end
function record.digest(rec) return host.decode(state(rec).digest) end
function record.setname(rec) return state(rec).set ~= "" and state(rec).set or nil end
function record.numbins(rec) return #record.bin_names(rec) end
function record.set_ttl(rec, seconds) state(rec).new_ttl = math.floor(seconds) end
function record.drop_key(rec) state(rec).drop_key = true end

function record.bin_names(rec)
  local r, names = state(rec), {}
  for _, name in ipairs(r.names) do
    if r.stored[name] ~= NIL then names[#names + 1] = name end
  end
  return names
end

local function writable(rec)
  if rec ~= host.subject then error("only the record that a function is applied to can be written", 3) end
  return state(rec)
end

-- save encodes the assigned bins now, so that later changes to a list or map are not written without
-- another assignment and update. Nothing is stored before the function has returned; see host.apply.
local function save(r)
  for name in pairs(r.dirty) do
    r.stored[name], r.changes[name] = host.encode(r.values[name]), true
  end
  r.dirty, r.exists, r.written = {}, true, true
  return 0
end

-- These return 0 if they have done it.
aerospike = { log = print }

function aerospike:exists(rec) return state(rec).exists end
function aerospike:create(rec) return writable(rec).exists and 1 or save(state(rec)) end
function aerospike:update(rec) return writable(rec).exists and save(state(rec)) or -2 end

function aerospike:remove(rec)
  local r = writable(rec)
  if not r.exists then return 1 end
  for _, name in ipairs(r.names) do rec[name] = nil end
  save(r)
  r.exists = false
  return 0
end

function host.apply(input)
  host.subject = host.read_record(input, 1)
  local result, r = host.encode(host.invoke(host.subject)), state(host.subject)
  local flags = (r.written and 1 or 0) | (r.new_ttl and 2 or 0) | (r.drop_key and 4 or 0)
  local output = { string.pack(">s4s4", string.pack(">Bi8", flags, r.new_ttl or 0), result) }
  for _, name in ipairs(r.names) do
    if r.changes[name] then output[#output + 1] = string.pack(">s4s4", name, r.stored[name]) end
  end
  return table.concat(output)
end
