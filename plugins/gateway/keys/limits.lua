-- The limits of one key, for all hosts of one Redis. The clock is Redis's own, so the hosts' clocks need not agree.
-- KEYS: 1 a hash of the two buckets.
-- ARGV: 1 "charge", "return" or "bill", 2 requests a minute, 3 tokens a minute (0: no limit), 4 tokens to bill,
-- 5 requests to charge, 6 further requests to charge in advance if both buckets stay half full.
-- Returning gives back what was charged for a request that was not made.
-- Charging takes as many of the requests as fit. It returns what the others lack, for how many milliseconds, and how
-- many it took. Every verb bills the tokens first, and ends its answer with the levels of both buckets.
local MINUTE_MS = 60000
local time = redis.call('TIME')
local now_ms = time[1] * 1000 + math.floor(time[2] / 1000)

local levels = {}

local function stored_level(bucket, per_minute)
  local stored = redis.call('HMGET', KEYS[1], bucket, bucket .. '_at_ms')
  if not stored[1] then
    return per_minute
  end
  local elapsed_ms = math.max(0, now_ms - tonumber(stored[2]))
  return math.min(per_minute, tonumber(stored[1]) + elapsed_ms * per_minute / MINUTE_MS)
end

local function level_of(bucket, per_minute)
  levels[bucket] = levels[bucket] or stored_level(bucket, per_minute)
  return levels[bucket]
end

local function take(bucket, per_minute, amount)
  local level = level_of(bucket, per_minute) - amount
  levels[bucket] = level
  redis.call('HSET', KEYS[1], bucket, string.format('%.6f', level), bucket .. '_at_ms', string.format('%d', now_ms))
  -- A bucket that is full again need not be remembered.
  local full_in_ms = math.ceil((per_minute - level) * MINUTE_MS / per_minute) + 1000
  if redis.call('PTTL', KEYS[1]) < full_in_ms then
    redis.call('PEXPIRE', KEYS[1], string.format('%d', full_in_ms))
  end
end

local function wait_ms(per_minute, level)
  return math.ceil((1 - level) * MINUTE_MS / per_minute)
end

local requests, tokens = tonumber(ARGV[2]), tonumber(ARGV[3])
local billed, wanted = tonumber(ARGV[4]), tonumber(ARGV[5] or 1)
local advance = tonumber(ARGV[6] or 0)

local function answer(lacking, lacking_ms, taken)
  local requests_level = requests > 0 and level_of('requests', requests) or 0
  local tokens_level = tokens > 0 and level_of('tokens', tokens) or 0
  return {lacking, lacking_ms, taken, string.format('%.6f', requests_level), string.format('%.6f', tokens_level)}
end

if tokens > 0 and billed > 0 then
  take('tokens', tokens, billed)
end

if ARGV[1] == 'return' and requests > 0 then
  take('requests', requests, -1)
end
if ARGV[1] ~= 'charge' then
  return answer('', 0, 0)
end

if tokens > 0 then
  local level = level_of('tokens', tokens)
  if level < 1 then
    return answer('tokens', wait_ms(tokens, level), 0)
  end
  if level < tokens / 2 then
    advance = 0
  end
end
if requests > 0 then
  local level = level_of('requests', requests)
  if level - wanted - advance < requests / 2 then
    advance = 0
  end
  local taken = math.max(0, math.min(wanted + advance, math.floor(level)))
  if taken > 0 then
    take('requests', requests, taken)
  end
  if taken < wanted then
    return answer('requests', wait_ms(requests, level - taken), taken)
  end
end
return answer('', 0, wanted + advance)
