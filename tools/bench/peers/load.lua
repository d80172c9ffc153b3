-- Calls a method on random entities, and prints the result as one line of JSON.
--
--   wrk -t1 --script=load.lua URL -- PREFIX ENTITIES ITEMS SERIAL METHOD
--
-- If ITEMS is not 0, each call also replaces a random item with 100 new bytes. If SERIAL is 1, the script times each
-- call, because wrk's own percentiles include samples for calls that it never made. The method `transfer`
-- pays a cent to another random entity.
local ffi = require("ffi")
ffi.cdef("struct timespec { long s, ns; }; int clock_gettime(int, struct timespec *);")
local CLOCK_MONOTONIC = 1
local clock = ffi.new("struct timespec")
local thread, prefix, entities, items, method, began_ms

-- done() runs in another interpreter, and can read only globals.
sent, times_ms = 0, {}

local function now_ms()
  ffi.C.clock_gettime(CLOCK_MONOTONIC, clock)
  return tonumber(clock.s) * 1e3 + tonumber(clock.ns) / 1e6
end

function setup(only_thread)
  thread = only_thread
end

function init(args)
  prefix, entities, items, method = args[1], tonumber(args[2]), tonumber(args[3]), args[5]
  math.randomseed(now_ms())
  wrk.headers["Content-Type"] = "application/json"
  if args[4] == "1" then
    response = function()
      times_ms[#times_ms + 1] = now_ms() - began_ms
    end
  end
end

function request()
  sent = sent + 1
  local body = "{}"
  local entity = math.random(entities) - 1
  if method == "transfer" then
    local payee = (entity + math.random(entities - 1)) % entities
    body = string.format('{"to":"%s%d","cents":1}', prefix:match("/(.*)"), payee)
  elseif items > 0 then
    body = string.format('{"at":%d,"text":"%050d%050d"}', math.random(items) - 1, sent, math.random(1e9))
  end
  local text = wrk.format("POST", string.format("/v1/call/%s%d/%s", prefix, entity, method), nil, body)
  began_ms = now_ms()
  return text
end

function done(summary)
  local times, errors = thread:get("times_ms"), summary.errors
  table.sort(times)
  print(string.format(
    '{"sent":%d,"replies":%d,"errors":%d,"rate":%f,"median_ms":%f}',
    thread:get("sent"),
    summary.requests,
    errors.status + errors.connect + errors.read + errors.write,
    summary.requests / summary.duration * 1e6,
    times[math.ceil(#times / 2)] or 0
  ))
end
