-- Modules, and the function that is called. The layouts of the arguments are in udf.go.
local host = ...
local sources, loaded = {}, {}

function host.add(input)
  local name, source = string.unpack(">s4s4", input)
  sources[name] = source
end

function host.check(name) host.load(sources[name], name .. ".lua") end

function require(name)
  if loaded[name] == nil then
    local source = sources[name] or error("module '" .. name .. "' is not registered", 2)
    loaded[name] = host.load(source, name .. ".lua")(name) or true
  end
  return loaded[name]
end

-- There is no log for scripts: anybody could fill the server's.
trace, debug, info, warn, unpack = print, print, print, print, table.unpack

-- prepare makes host.invoke, which calls the function with a record or stream and the arguments.
function host.prepare(input)
  local module, name, packed, now_ms = string.unpack(">s4s4s4i8", input)
  host.now = now_ms // 1000
  function aerospike.get_current_time() return now_ms end
  math.randomseed(string.unpack(">i8", input, #input - 7))
  -- A global counts only if the module has set it, or a client could call tostring and the like.
  local builtin, exports, arguments = _G[name], require(module), host.unwrap(host.decode(packed))
  local f = _G[name] ~= builtin and _G[name] or type(exports) == "table" and exports[name]
  if type(f) ~= "function" then error("function not found", 0) end
  function host.invoke(subject) return (f(subject, table.unpack(arguments, 1, arguments.n))) end
end
