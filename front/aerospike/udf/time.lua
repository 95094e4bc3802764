-- The table os, as far as it is about dates. All are in UTC, whatever the zone of the server.
local host = ...
local DAY <const> = 86400

-- days counts from 1970-01-01 to the first of a month, which may lie outside of 1 to 12.
local function days(year, month)
  year, month = year + (month - 3) // 12, (month - 3) % 12 -- years begin in March, so that a leap day comes last
  return 365 * year + year // 4 - year // 100 + year // 400 + (153 * month + 2) // 5 - 719468
end

local function field(date, name, default)
  local n = date[name] or default or error("field '" .. name .. "' missing in date table", 3)
  return math.tointeger(n) or error("field '" .. name .. "' is not an integer", 3)
end

local function fields(time)
  local day, second = time // DAY, time % DAY
  local year = 1970 + day * 400 // 146097 + 1
  while days(year, 1) > day do year = year - 1 end
  local month = 12
  while days(year, month) > day do month = month - 1 end
  return {
    year = year, month = month, day = day - days(year, month) + 1, hour = second // 3600, min = second // 60 % 60, sec = second % 60,
    wday = (day + 4) % 7 + 1, yday = day - days(year, 1) + 1, isdst = false,
  }
end

os = {}

function os.difftime(later, earlier) return later - earlier + 0.0 end

-- As in Lua's own, fields may be out of their ranges, and are brought into them.
function os.time(date)
  if date == nil then return host.now end
  local day = days(field(date, "year"), field(date, "month")) + field(date, "day") - 1
  local time = day * DAY + field(date, "hour", 12) * 3600 + field(date, "min", 0) * 60 + field(date, "sec", 0)
  for name, value in pairs(fields(time)) do date[name] = value end
  return time
end

local WEEKDAYS <const> = { "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday" }
local MONTHS <const> = {
  "January", "February", "March", "April", "May", "June", "July", "August", "September", "October", "November", "December",
}
local COMPOUND <const> = {
  c = "%a %b %e %H:%M:%S %Y", D = "%m/%d/%y", x = "%m/%d/%y", F = "%Y-%m-%d", T = "%H:%M:%S", X = "%H:%M:%S", R = "%H:%M", r = "%I:%M:%S %p",
}

local function two(n) return ("%02d"):format(n) end

local function format(pattern, t)
  local weekday, month = WEEKDAYS[t.wday], MONTHS[t.month]
  local texts = {
    Y = t.year, y = two(t.year % 100), m = two(t.month), d = two(t.day), e = ("%2d"):format(t.day), j = ("%03d"):format(t.yday),
    H = two(t.hour), I = two((t.hour + 11) % 12 + 1), M = two(t.min), S = two(t.sec), p = t.hour < 12 and "AM" or "PM",
    A = weekday, a = weekday:sub(1, 3), B = month, b = month:sub(1, 3), w = t.wday - 1, u = (t.wday + 5) % 7 + 1,
    z = "+0000", Z = "UTC", n = "\n", t = "\t", ["%"] = "%",
  }
  return (pattern:gsub("%%(.?)", function(c)
    return COMPOUND[c] and format(COMPOUND[c], t) or tostring(texts[c] or error("os.date: the conversion '%" .. c .. "' is not supported", 0))
  end))
end

function os.date(pattern, time)
  local t = fields(math.tointeger(time or host.now) or error("the time is not an integer", 2))
  pattern = (pattern or "%c"):gsub("^!", "")
  return pattern:sub(1, 2) == "*t" and t or format(pattern, t)
end
