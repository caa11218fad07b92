-- One account in the book of hosts that share a Redis and no Postgres. books.py describes charges, claims and grants.
-- KEYS: 1 a hash from holder to its hold and its total of a day, 2 to 4 the spend of the day, the month and all time,
--       5 a hash with the spend of each day of the week, 6 a hash from holder to the team of its hold.
-- ARGV: 1 holder, 2 a day, 3 its total of that day in nano-dollars, 4 seconds that it stays alive. With a claim also:
--       5 the index of its period in KEYS, 6 since, 7 budget, 8 kept, 9 wanted, 10 last, 11 requests_max,
--       12 kept_requests, 13 wanted_requests, 14 waited_s, 15 likely, 16 team.
--       The last is always the part of 3 that must not be added again.
-- A hold is: day, alive_until, money, requests, wait, likely, total.
local KEPT_S = {[2] = 2 * 86400, [3] = 40 * 86400, [5] = 8 * 86400}
local time = redis.call('TIME')
local me, now, now_ms = ARGV[1], tonumber(time[1]), time[1] * 1000 + math.floor(time[2] / 1000)

-- Hosts of earlier releases read the first five numbers of a hold, and write no `likely`.
local function read(text)
  local day, alive_until, money, requests, wait = string.match(text or '0 0 0 0 0', '(%d+) (%d+) (%d+) (%d+) (%d+)')
  return tonumber(day), tonumber(alive_until), tonumber(money), tonumber(requests), tonumber(wait)
end

local function likely_of(text, money)
  return math.min(money, string.match(text, '^%d+ %d+ %d+ %d+ %d+ (%d+) %d+$') or money)
end

local mine = redis.call('HGET', KEYS[1], me) or '0 0 0 0 0 0'
local day, _, held, held_requests = read(mine)
local total, likely = tonumber(string.match(mine, '%d+$')), likely_of(mine, held)
if tonumber(ARGV[2]) > day then
  day, total = tonumber(ARGV[2]), 0
end
total = tonumber(ARGV[2]) == day and math.max(total, ARGV[#ARGV]) or total
local due = tonumber(ARGV[2]) == day and ARGV[3] - total or 0
if due > 0 then
  total = total + due
  for index = 2, 4 do
    redis.call('INCRBY', KEYS[index], string.format('%d', due))
    if KEPT_S[index] then
      redis.call('EXPIRE', KEYS[index], KEPT_S[index])
    end
  end
end
-- The week copies the day's spend, which hosts of earlier releases add to as well.
local today = redis.call('GET', KEYS[2])
if today and redis.call('HSET', KEYS[5], KEYS[2], today) == 1 then
  redis.call('EXPIRE', KEYS[5], KEPT_S[5])
end

local grant, my_wait, must_yield = {}, 0, false
if ARGV[6] then
  local since, budget, kept, wanted, last, requests_max, kept_requests, wanted_requests = unpack(ARGV, 6, 13)
  local spent = ARGV[5] ~= '5' and tonumber(redis.call('GET', KEYS[tonumber(ARGV[5])]) or 0) or 0
  local days = ARGV[5] == '5' and redis.call('HGETALL', KEYS[5]) or {}
  for index = 2, #days, 2 do
    spent = spent + days[index]
  end
  local others, unsettled, other_requests = 0, 0, 0
  if tonumber(ARGV[14]) > 0 then
    my_wait = now_ms - math.floor(ARGV[14] * 1000)
  end
  local holds = redis.call('HGETALL', KEYS[1])
  for index = 1, #holds, 2 do
    local _, alive_until, money, requests, wait = read(holds[index + 1])
    if alive_until < now then
      money = likely_of(holds[index + 1], money)
    end
    if holds[index] ~= me and money == 0 and alive_until < now - 86400 then
      redis.call('HDEL', KEYS[1], holds[index])
      redis.call('HDEL', KEYS[6], holds[index])
    elseif holds[index] ~= me and alive_until >= tonumber(since) then
      others = others + money
      if wait > 0 and alive_until >= now + ARGV[4] - 1 and (my_wait == 0 or wait < my_wait) then
        must_yield = true
      end
      if alive_until < now then
        unsettled = unsettled + money
      else
        other_requests = other_requests + requests
      end
    end
  end
  local room = must_yield and 0 or math.max(0, budget - spent - others)
  local request_room = must_yield and 0 or math.max(0, requests_max - other_requests)
  held = math.max(kept, room > 0 and math.min(wanted, room + last) or 0)
  likely = math.min(held, ARGV[15])
  if held > 0 then
    redis.call('HSET', KEYS[6], me, ARGV[16])
  else
    redis.call('HDEL', KEYS[6], me)
  end
  held_requests = math.max(kept_requests, math.min(wanted_requests, request_room))
  grant = {spent, math.min(unsettled, budget), room, held, request_room, held_requests}
end
local hold = string.format('%d %d %d %d %d %d %d', day, now + ARGV[4], held, held_requests, my_wait, likely, total)
redis.call('HSET', KEYS[1], me, hold)
return grant
