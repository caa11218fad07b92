-- Takes money out of the holds of killed processes. settle.lua describes a hold.
-- KEYS: 1 the holds of an account. ARGV: 1 the start of its period, 2 a JSON object from holder to the most to take,
-- or null for all of every holder. Returns holders and what was taken of each, in turn.
local now, parts, taken = tonumber(redis.call('TIME')[1]), cjson.decode(ARGV[2]), {}
local holds = redis.call('HGETALL', KEYS[1])
for index = 1, #holds, 2 do
  local holder, hold = holds[index], {}
  for number in string.gmatch(holds[index + 1], '%d+') do
    table.insert(hold, number)
  end
  local money = math.min(hold[3], #hold == 7 and hold[6] or hold[3])
  local part = math.min(money, parts == cjson.null and money or parts[holder] or 0)
  if part > 0 and tonumber(hold[2]) < now and tonumber(hold[2]) >= tonumber(ARGV[1]) then
    hold[3] = string.format('%d', money - part)
    redis.call('HSET', KEYS[1], holder, table.concat(hold, ' '))
    table.insert(taken, holder)
    table.insert(taken, part)
  end
end
return taken
